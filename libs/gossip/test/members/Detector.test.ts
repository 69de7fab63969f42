import { assert, describe, it } from "@effect/vitest"
import { Effect, Random, Result } from "effect"
import { Claims } from "../../src/members/Claims.ts"
import { Detector } from "../../src/members/Detector.ts"
import * as Limits from "../../src/members/Limits.ts"
import * as Message from "../../src/members/Message.ts"
import { Rumors } from "../../src/members/Rumors.ts"

/** Detectors that know each other. A packet arrives within its round. There are no channels. */
const cluster = (count: number) => {
  const chance = Effect.runSync(Random.withSeed(Random.Random.useSync((service) => service), 1))
  const sent: Array<{ from: number; to: number; messages: ReadonlyArray<Message.Message> }> = []
  const changes: Array<string> = []
  const all = Array.from({ length: count }, (_, from) =>
    new Detector({
      self: { name: `${from}`, address: `${from}:1` },
      random: () => chance.nextDoubleUnsafe(),
      nowMillis: () => 0,
      notices: new Rumors(),
      transmit: (address, packet) =>
        sent.push({ from, to: parseInt(address), messages: Result.getOrThrow(Message.decode(packet)) }),
      onChange: ({ state }) => changes.push(state),
      exchange: () => {},
      warn: () => {}
    }))
  const run = (rounds: number, isCut = (_from: number, _to: number) => false) => {
    for (let round = 0; round < rounds; round++) {
      for (const each of all) each.tick()
      for (const { from, messages, to } of sent) {
        if (!isCut(from, to)) { for (const message of messages) all[to]?.receive(all[from]!.roster.self, message) }
      }
      sent.length = 0
    }
  }
  for (const each of all) for (const other of all) each.learn(other.roster.self)
  run(10)
  changes.length = 0
  return { all, a: all[0]!, b: all[1]!, changes, run, sent }
}

describe("the failure detector", () => {
  it("does not suspect a member that relays can reach", () => {
    const { changes, run } = cluster(4)
    run(100, (from, to) => from + to === 1)
    assert.deepEqual(changes, [])
  })

  it("slows down only on the member whose relays are silent as well, and recovers", () => {
    const { a, all, run } = cluster(6)
    run(20, (_from, to) => to === 0)
    assert.isAbove(a.prober.slowdown, 2)
    run(300)
    assert.deepEqual(all.map(({ prober }) => prober.slowdown), [1, 1, 1, 1, 1, 1])
    a.learn({ ...a.roster.self, name: "9", address: "9:1" })
    for (let round = 0; round < 20; round++) {
      run(1)
      assert.equal(a.prober.slowdown, 1)
    }
  })

  it("shortens a suspicion with each different accuser", () => {
    const rounds = (...accusers: Array<number>) => {
      const { a, b } = cluster(5)
      for (const accuser of accusers) a.learn({ ...b.roster.self, state: "suspect" }, accuser)
      let count = 0
      for (; a.roster.get("1")?.state === "suspect"; count++) a.roster.tick()
      return count
    }
    assert.deepEqual(
      [rounds(1), rounds(1, 1, 1), rounds(1, 2), rounds(1, 2, 3), rounds(1, 2, 3, 4)],
      [108, 108, 52, 18, 18]
    )
  })

  it("tells a suspect of the suspicion when the rumor has ended", () => {
    const { a, b, changes, run } = cluster(2)
    a.learn({ ...b.roster.self, state: "suspect" })
    a.roster.rumors.remove("1")
    run(5)
    assert.deepEqual(changes, ["suspect", "alive"])
  })

  it("does not answer a ping for the former owner of its address", () => {
    const { a, b, sent } = cluster(2)
    a.receive(b.roster.self, { kind: "ping", id: 1, name: "former" })
    assert.deepEqual(sent, [])
  })

  it.each(Message.states)("recovers from a false report that a member is %s, and the rumors end", (state) => {
    const { a, all, b, changes, run } = cluster(6)
    for (const lie of [
      {},
      { incarnation: Limits.incarnationMax - 1 },
      { incarnation: Limits.incarnationMax },
      { incarnation: 99, generation: 7 },
      { incarnation: 99, address: "9:1" }
    ]) {
      a.learn({ ...b.roster.self, state, ...lie })
      run(30)
      for (const { roster } of all) assert.deepEqual([roster.get("1"), roster.rumors.size], [b.roster.self, 0])
    }
    assert.notInclude(changes, "dead")
  })

  it("does not give a name away after a false report that its holder has left", () => {
    const { a, b } = cluster(2)
    const rival = { ...b.roster.self, address: "9:1", generation: 7 }
    a.learn({ ...b.roster.self, state: "left" })
    new Claims(a.roster, a.prober, { warn: () => {}, exchange: () => {} }).onAnswer(rival, rival)
    assert.equal(a.roster.get("1")?.address, b.roster.self.address)
  })

  it("does not revive a dead member for a late rumor", () => {
    const { a, b, run } = cluster(2)
    run(40, () => true)
    a.learn({ ...b.roster.self, incarnation: 10, state: "dead" })
    a.learn({ ...b.roster.self, incarnation: 2 })
    assert.equal(a.roster.get("1")?.state, "dead")
  })

  it("forgets the dead, does not learn them from others, and still finds them when they return", () => {
    const { a, b, run } = cluster(2)
    run(Limits.forgetRounds + 40, () => true)
    a.learn({ ...b.roster.self, state: "dead" })
    assert.lengthOf(a.roster.all(), 1)
    run(Limits.reconnectRounds)
    assert.deepEqual([a.roster.count, b.roster.count], [2, 2])
  })

  it("limits its list", () => {
    const { a, b } = cluster(2)
    for (let count = 0; count < Limits.membersMax + 5; count++) a.learn({ ...b.roster.self, name: `new-${count}` })
    assert.lengthOf(a.roster.peers(), Limits.membersMax)
  })
})
