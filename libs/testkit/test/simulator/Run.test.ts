/**
 * The simulator with some seeds of the default mix, and tests that it is reliable. `npm run sim` runs many more seeds.
 */
import { assert, describe, it } from "@effect/vitest"
import { Options, Prng, Rules, Run } from "../../src/simulator/index.ts"

const seeds = 20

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

  it(
    `finds no failure in ${seeds} seeds and some more, which have every kind of fault, check every rule and heal only the core`,
    () => {
      const struck = new Set<string>()
      const looked = new Set<string>()
      let frames = { lost: 0, doubled: 0, overtaking: 0 }
      let deadCount = 0
      const run = (seed: number) => {
        const dead = new Set<string>()
        // A trace slows a run down, so it ends when enough members have stayed dead.
        const report = Run.run(seed, deadCount > 3 ? {} : { trace: traceDead(seed, dead) })
        deadCount += dead.size
        assert.strictEqual(report.failure, undefined, `npm run sim -- --seed ${seed}`)
        assert.include(
          ["Whole", "PerKey", "Leases", "Locks", "Watches", "Rights", "Ranges"],
          report.proven,
          `npm run sim -- --seed ${seed}`
        )
        for (const kind of report.faults.keys()) struck.add(kind)
        for (const [rule, looks] of report.looks) if (looks > 0) looked.add(rule)
        const { doubled, lost, overtaking } = report.frames
        frames = {
          lost: frames.lost + lost,
          doubled: frames.doubled + doubled,
          overtaking: frames.overtaking + overtaking
        }
      }
      for (let seed = 1; seed <= seeds; seed++) run(seed)
      // Further seeds for the kinds of fault that did not strike yet.
      for (const kind of Options.faultKinds) {
        for (let seed = seeds + 1; !struck.has(kind) && seed <= 1000; seed++) {
          if (Options.draw(new Prng.Prng(seed)).meanMillis[kind] !== Infinity) run(seed)
        }
      }
      // Every twentieth seed has members that repair themselves, with faults of their own.
      const isMissed = () => Options.memberFaultKinds.some((kind) => !struck.has(kind))
      for (let seed = 20 * Math.ceil((seeds + 1) / 20); isMissed() && seed <= 1000; seed += 20) run(seed)
      for (let seed = seeds + 1; looked.size < Rules.names.length && seed <= 100; seed++) run(seed)
      assert.deepStrictEqual([...struck].sort(), [...Options.faultKinds, ...Options.memberFaultKinds].sort())
      assert.deepStrictEqual(Rules.names.filter((rule) => !looked.has(rule)), [])
      for (const [kind, count] of Object.entries(frames)) assert.isAbove(count, 0, kind)
      assert.isAbove(deadCount, 3)
    },
    600_000
  )
})
