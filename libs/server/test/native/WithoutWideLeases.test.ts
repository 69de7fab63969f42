import { assert, it } from "@effect/vitest"
import * as WithoutWideLeases from "../../src/native/WithoutWideLeases.ts"

it("a client before version 3 gets the reason NoSpace for the alarm Corrupt", () => {
  const refusal = { _tag: "Invalid", reason: "Corrupt", message: "the alarm Corrupt is raised" } as const
  assert.deepStrictEqual(WithoutWideLeases.result(refusal), { ...refusal, reason: "NoSpace" })
})
