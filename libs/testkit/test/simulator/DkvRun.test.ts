/** Runs of members that repair themselves. `npm run sim` checks their rules in thousands of seeds. */
import { assert, describe, it } from "@effect/vitest"
import { DkvRun, Options, Run } from "../../src/simulator/index.ts"

describe("a run of members that repair themselves", () => {
  it("is one seed in twenty, and the same each time", () => {
    const seeds = Array.from({ length: 200 }, (_, at) => at + 1).filter(DkvRun.isFor)
    assert.lengthOf(seeds, 10)
    const [first, second] = [Run.run(160), Run.run(160)]
    assert.isUndefined(first.failure)
    assert.strictEqual(first.hash, second.hash)
    assert.strictEqual(first.events.get("runs of members that repair themselves"), 1)
    assert.isAbove(first.acknowledged, 100)
  }, 60_000)

  it("leaves out the given faults", () => {
    const { events, faults } = Run.run(160, { without: Options.parts })
    assert.strictEqual(faults.size, 0)
    assert.strictEqual(events.get("members fenced"), 0)
  }, 60_000)
})
