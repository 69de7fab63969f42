/** The simulator is reliable. The target `seeds-store` checks that its seeds have each fault and check each rule. */
import { assert, describe, it } from "@effect/vitest"
import { Options, Run } from "../../src/simulator/index.ts"

/** Follows the trace of a run. Fails if a member outside of the core is healed, and adds such members to `dead`. */
const traceDead = (seed: number, dead: Set<string>) => (line: string): void => {
  const [, name, ...words] = line.trim().split(/ +/)
  const said = words.join(" ")
  if (said === "stays dead") dead.add(name!)
  if (said.startsWith("core grows by")) dead.delete(words.at(-1)!)
  if (dead.has(name!)) assert.notMatch(said, / in term /, `seed ${seed}: ${line}`)
}

describe("the simulator", () => {
  it("repeats a run with the same seed, event for event", () => {
    for (const seed of [3, 14]) {
      const traces = [0, 1].map(() => {
        const lines: Array<string> = []
        const { hash, steps } = Run.run(seed, { trace: (line) => void lines.push(line) })
        return { hash, steps, lines }
      })
      assert.deepStrictEqual(traces[0], traces[1])
      assert.isAbove(traces[0]!.lines.length, 100)
    }
  })

  it("traces each message, sync, commit and applied batch", () => {
    const lines: Array<string> = []
    Run.run(14, { trace: (line) => void lines.push(line) })
    for (
      const event of [
        /m\d+ > m\d+ Append term=\d+ previousIndex=\d+ previousTerm=\d+ commit=\d+ entries=\d+\.\.\d+$/,
        /m\d+ > m\d+ VoteReply term=\d+ preVote=false granted=true$/,
        /m\d+ has on its disk entries \d+\.\.\d+ of term \d+$/,
        /m\d+ has on its disk term \d+, vote for m\d+$/,
        /m\d+ knows that \d+ is committed$/,
        /m\d+ applies \d+/
      ]
    ) assert.isTrue(lines.some((line) => event.test(line)), String(event))
  })

  it("has another run with another seed", () => {
    const hashes = [2, 3].map((seed) => Run.run(seed, { without: Options.faultKinds }).hash)
    assert.strictEqual(new Set(hashes).size, hashes.length)
  })

  it("heals only the core, and proves each history", () => {
    let deadCount = 0
    for (let seed = 1; deadCount <= 3 && seed <= 20; seed++) {
      const dead = new Set<string>()
      const { failure, proven } = Run.run(seed, { trace: traceDead(seed, dead) })
      deadCount += dead.size
      assert.isUndefined(failure, `npm run sim -- --seed ${seed}`)
      assert.include(["Whole", "PerKey", "Leases", "Locks", "Watches", "Rights", "Ranges"], proven)
    }
    assert.isAbove(deadCount, 3)
  }, 600_000)
})
