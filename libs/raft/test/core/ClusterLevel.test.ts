/** The level of a cluster rises when all members know the next one, and never before. */
import { assert, describe, it } from "vitest"
import * as ClusterLevel from "../../src/core/ClusterLevel.ts"
import { idOf } from "../support/Cluster.ts"
import { join, Script } from "../support/Script.ts"

const three = (levelMax: number = 2) => new Script({ voters: [1, 2, 3], spares: [4], settings: { levelMax } })

const levelOf = (script: Script, number: number) => ClusterLevel.of(script.core(number).configuration)

const announce = (script: Script, to: number, from: number, level: number | undefined) =>
  script.step(to, { _tag: "Announced", peer: idOf(from), level })

describe("the level of a cluster", () => {
  it("is the lowest one at first, and rises when all members have announced the next one", () => {
    const script = three()
    script.elect(1)
    announce(script, 1, 2, 2)
    script.pass(500)
    assert.strictEqual(levelOf(script, 1), 1)
    assert.deepStrictEqual(ClusterLevel.heldBackBy(script.core(1)), [idOf(3)])
    announce(script, 1, 3, 2)
    script.pass(500)
    for (const number of [1, 2, 3]) assert.strictEqual(levelOf(script, number), 2)
  })

  it("rises in one step to the highest level that all members know", () => {
    const script = three(ClusterLevel.known)
    script.elect(1)
    announce(script, 1, 2, ClusterLevel.known)
    announce(script, 1, 3, ClusterLevel.known + 1)
    assert.strictEqual(levelOf(script, 1), ClusterLevel.known)
    script.pass(500)
    assert.strictEqual(levelOf(script, 3), ClusterLevel.known)
    assert.deepStrictEqual(ClusterLevel.heldBackBy(script.core(1)), [])
  })

  it("rises only as far as the oldest program knows, and further once that is upgraded", () => {
    const script = three(3)
    script.elect(1)
    announce(script, 1, 2, 3)
    announce(script, 1, 3, 2)
    script.pass(500)
    assert.strictEqual(levelOf(script, 3), 2)
    assert.deepStrictEqual(ClusterLevel.heldBackBy(script.core(1)), [idOf(3)])
    announce(script, 1, 3, 0)
    script.pass(500)
    assert.strictEqual(levelOf(script, 3), 2)
    announce(script, 1, 3, 3)
    script.pass(500)
    assert.strictEqual(levelOf(script, 3), 3)
  })

  it("stays while a member runs an older program, keeps the level or is not connected", () => {
    for (const level of [1, 0, undefined]) {
      const script = three()
      script.elect(1)
      announce(script, 1, 3, 2)
      announce(script, 1, 3, level)
      announce(script, 1, 2, 2)
      script.pass(500)
      assert.strictEqual(levelOf(script, 1), 1, `${level}`)
    }
  })

  it("stays while a learner is not ready, and rises with it", () => {
    const script = three()
    script.elect(1)
    script.change(1, join(4))
    announce(script, 1, 2, 2)
    announce(script, 1, 3, 2)
    script.pass(500)
    assert.strictEqual(levelOf(script, 1), 1)
    announce(script, 1, 4, 2)
    script.pass(500)
    assert.strictEqual(levelOf(script, 4), 2)
  })

  it("stays if the leader itself keeps it", () => {
    const script = three(0)
    script.elect(1)
    announce(script, 1, 2, 2)
    announce(script, 1, 3, 2)
    script.pass(500)
    assert.strictEqual(levelOf(script, 1), 1)
    assert.deepStrictEqual(ClusterLevel.heldBackBy(script.core(1)), [idOf(1)])
  })

  it("is known to a new leader from the connections that it had before it led", () => {
    const script = three()
    announce(script, 2, 1, 2)
    announce(script, 2, 3, 2)
    script.elect(2)
    script.pass(500)
    assert.strictEqual(levelOf(script, 2), 2)
  })

  it("lets a change of members wait while it rises, and does not refuse it", () => {
    const script = three()
    script.elect(1)
    announce(script, 1, 2, 2)
    announce(script, 1, 3, 2)
    assert.isTrue(ClusterLevel.isRising(script.core(1)))
    const [first, second] = [script.change(1, join(4)), script.change(1, join(4))]
    assert.deepStrictEqual([script.outcome(1, first), script.outcome(1, second)], [undefined, "Pending"])
    script.pass(500)
    assert.strictEqual(script.outcome(1, first), "done")
    assert.strictEqual(levelOf(script, 4), 2)
  })

  it("refuses a waiting change if the leader loses its office", () => {
    const script = three()
    script.elect(1)
    announce(script, 1, 2, 2)
    announce(script, 1, 3, 2)
    const id = script.change(1, join(4))
    script.send(2, 1, { _tag: "Heartbeat", term: 9, commit: 1, round: 1 })
    assert.strictEqual(script.outcome(1, id), "NoLeader")
  })
})
