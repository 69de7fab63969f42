/** A few runs of whole gossip clusters. `npm run sim -- --gossip` runs many. */
import { assert, describe, it } from "@effect/vitest"
import { Findings, GossipRun, TreeMeasures } from "@dkv/testkit/gossip-run"

describe("simulated gossip clusters", () => {
  it("keep every rule under accidents and all kinds of lies", () => {
    const reports = [2, 4, 5].map((seed) => GossipRun.run(seed))
    for (const { failure, seed } of reports) assert.isUndefined(failure, `seed ${seed}`)
    assert.includeMembers(reports.flatMap(({ rules }) => Object.keys(rules)), Object.values(Findings.rules))
    assert.includeMembers(reports.flatMap(({ faults }) => Object.keys(faults)), [...Findings.lies])
  })

  it("give the same trace for the same seed", () => {
    const traced = () => {
      const lines: Array<string> = []
      return { report: GossipRun.run(2, (line) => lines.push(line)), lines }
    }
    assert.deepStrictEqual(traced(), traced())
  })

  it("spread a write within 10 rounds", () => {
    assert.isBelow(Math.max(...TreeMeasures.spreadMillis({ nodes: 8, writes: 5 })), 2000)
  })

  it("send less than three times the differing values after a split", () => {
    const { provenBytes, sentBytes, signedBytes } = TreeMeasures.reunion({ common: 2000, writes: 20 })
    assert.isAbove(sentBytes, signedBytes)
    assert.isBelow(sentBytes, 3 * provenBytes)
  })
})
