import { assert, it } from "@effect/vitest"
import { Identity } from "../../src/auth/Identity.ts"
import { callerOf } from "../../src/native/RpcCallers.ts"

it("an admin call of a connection that has ended is from nobody, and not from the program", () => {
  const ann = new Identity("ann", () => undefined, "")
  const callers = new Map([[1, ann], [2, undefined]])
  assert.deepStrictEqual([1, 2, 3].map((connection) => callerOf(callers, connection)), ["ann", undefined, ""])
})
