import { assert, it } from "@effect/vitest"
import * as Caller from "../../src/auth/Caller.ts"
import { Identity } from "../../src/auth/Identity.ts"
import { callerOf } from "../../src/native/RpcCallers.ts"

it("an admin call of a connection that has ended has no login, and is not from the program", () => {
  const callers = new Map([[1, new Identity("ann", () => undefined, "")], [2, Caller.program]])
  const users = [1, 2, 3].map((connection) => Caller.userOf(callerOf(callers, connection)))
  assert.deepStrictEqual(users, ["ann", undefined, ""])
})
