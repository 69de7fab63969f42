/** The check of `npm run soak -- recovery`. */
import { assert, it } from "@effect/vitest"
import * as StepLog from "../src/soak/StepLog.ts"

/** Each attempt is a step, its value and its process. Process 1 was killed. */
const faultsOf = (attempts: ReadonlyArray<string>, result: ReadonlyArray<number>) =>
  StepLog.check(attempts.map((line) => `a ${line}\n`).join(""), new Map([["a", result]]), new Set([1])).faults

it("the last attempt of a killed process may be repeated", () =>
  assert.isEmpty(faultsOf(["0 5 1", "1 6 1", "1 7 2"], [5, 7])))

it("an earlier step must not, nor one of a process that was not killed", () => {
  assert.deepStrictEqual(faultsOf(["0 5 1", "1 6 1", "0 7 2", "1 8 2"], [7, 8]), ["a: step 0 has followed step 1"])
  assert.deepStrictEqual(faultsOf(["0 5 3", "0 6 2"], [6]), ["a: step 0 has followed step 0"])
})

it("the result has the last value of each step", () =>
  assert.deepStrictEqual(faultsOf(["0 5 1", "0 6 2"], [5]), ["a: its result is [5], and its steps gave [6]"]))
