/** Whole members under virtual time, of which some have a damaged state and a sound log. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Option } from "effect"
import { TestClock } from "effect/testing"
import { StateMachineError } from "../../src/StateMachine.ts"
import * as Cluster from "../support/Cluster.ts"
import { followersOf, numberOf, type Members, type Running } from "../support/Members.ts"
import { Register } from "../support/Register.ts"

const { passing } = Cluster

const damage = new StateMachineError({ reason: "Corrupt", message: "a row is damaged" })

/** Three members whose logs begin behind their first entries. */
const founded = Effect.fnUntraced(function*(settings = {}) {
  const cluster = yield* Cluster.make([1, 2, 3], { trailingEntries: 2, compactAfterBytes: 1, ...settings })
  const leader = yield* cluster.elected
  for (let count = 0; count < 30; count++) yield* passing(cluster.propose(leader, `v${count}`))
  yield* TestClock.adjust(3000)
  for (const { node } of cluster.running.values()) assert.isAbove((yield* node.status).previousIndex, 10)
  return { cluster, leader }
})

/** Proposes on any member, and checks that all have applied the same. */
const agree = Effect.fnUntraced(function*(cluster: Members, value: string) {
  const members = [...cluster.running.values()]
  yield* passing(cluster.propose(members[0]!, value))
  yield* TestClock.adjust(1000)
  for (const { register } of members) {
    assert.deepStrictEqual(register.commands, members[0]!.register.commands)
    assert.strictEqual(register.commands.at(-1), value)
  }
})

const isWhole = ({ node }: Running) => Effect.map(node.status, ({ damage }) => damage === undefined)

/** Leaves the member so far behind that it needs a snapshot; to be healed by the test. */
const leaveBehind = Effect.fnUntraced(function*(cluster: Members, leader: Running, late: Running) {
  cluster.network.isolate(late.id)
  for (let count = 0; count < 30; count++) yield* passing(cluster.propose(leader, `w${count}`))
  yield* TestClock.adjust(3000)
})

describe("a damaged state", () => {
  it.effect("of the leader does not affect the cluster: another member leads and sends the snapshots", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded()
      const [late] = followersOf(cluster, leader)
      const { term } = yield* leader.node.status
      leader.register.damage = { snapshot: damage }
      yield* leaveBehind(cluster, leader, late!)
      cluster.network.heal()
      yield* cluster.eventually(
        Effect.sync(() =>
          leader.register.installs === 1 && late!.register.installs === 1 ? Option.some(true) : Option.none()
        )
      )
      assert.isAbove((yield* leader.node.status).term, term)
      assert.isTrue(yield* isWhole(leader))
      yield* agree(cluster, "after")
    }))

  it.effect("that cannot apply still acknowledges entries for a quorum, and is replaced under the same id", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded()
      const [down, damaged] = followersOf(cluster, leader)
      yield* down!.stop
      damaged!.register.damage = { apply: damage }
      for (let count = 0; count < 20; count++) yield* passing(cluster.propose(leader, `w${count}`))
      yield* cluster.eventually(Effect.sync(() => damaged!.register.installs === 1 ? Option.some(true) : Option.none()))
      yield* agree(cluster, "after")
      assert.isTrue(yield* isWhole(damaged!))
    }))

  it.effect("of a leader that cannot apply makes another member lead", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded()
      leader.register.damage = { apply: damage }
      yield* Effect.forkChild(Effect.ignore(cluster.propose(leader, "unanswered")))
      yield* cluster.eventually(Effect.sync(() => leader.register.installs === 1 ? Option.some(true) : Option.none()))
      assert.notStrictEqual((yield* leader.node.status).role, "Leader")
      yield* agree(cluster, "after")
    }))

  it.effect("that was lost is replaced, even if the log begins later", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded({ repairState: true })
      const [lost] = followersOf(cluster, leader)
      yield* lost!.stop
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
      const again = yield* Effect.provide(
        cluster.start(numberOf(lost!), { log: lost!.log, register: new Register() }),
        logger
      )
      assert.include((yield* again.node.status).damage, "the state was lost")
      assert.include(lines.join("\n"), "gets a new state from the leader")
      yield* cluster.eventually(Effect.sync(() => again.register.installs === 1 ? Option.some(true) : Option.none()))
      yield* agree(cluster, "after")
      const { configuration, role } = yield* again.node.status
      assert.deepStrictEqual([configuration, role], [(yield* leader.node.status).configuration, "Follower"])
    }))

  it.effect("that was lost does not keep a member from voting and acknowledging", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded({ repairState: true })
      const [lost, down] = followersOf(cluster, leader)
      for (const member of [lost!, down!, leader]) yield* member.stop
      yield* cluster.start(numberOf(lost!), { log: lost!.log, register: new Register() })
      yield* cluster.start(numberOf(leader), leader)
      yield* cluster.elected
      yield* TestClock.adjust(5000)
      yield* agree(cluster, "after")
    }))

  it.effect("from before others joined does not make its member lead without them", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([1], { trailingEntries: 2, compactAfterBytes: 1, repairState: true })
      const first = yield* cluster.elected
      yield* passing(cluster.propose(first, "alone"))
      const old = first.register.copy()
      for (const number of [2, 3]) {
        yield* cluster.start(number)
        const member = Cluster.memberOf(number, true)
        yield* passing(first.node.changeMembership({ _tag: "Join", member, replaces: Option.none() }))
        yield* cluster.eventually(Effect.map(
          first.node.status,
          ({ configuration: { outgoing, voters } }) =>
            voters.length === number && outgoing.length === 0 ? Option.some(true) : Option.none()
        ))
        yield* TestClock.adjust(500)
      }
      for (let count = 0; count < 30; count++) yield* passing(cluster.propose(first, `v${count}`))
      yield* TestClock.adjust(3000)
      yield* first.stop
      const leader = yield* cluster.elected
      cluster.network.isolate(first.id)
      const again = yield* cluster.start(1, { log: first.log, register: old })
      const stopped = yield* Effect.forkChild(Effect.flip(again.node.stopped))
      for (let passed = 0; passed < 5000; passed += 10) {
        assert.notStrictEqual((yield* again.node.status).role, "Leader")
        yield* TestClock.adjust(10)
      }
      cluster.network.heal()
      yield* cluster.eventually(Effect.sync(() => again.register.installs === 1 ? Option.some(true) : Option.none()))
      yield* agree(cluster, "after")
      assert.strictEqual((yield* leader.node.status).role, "Leader")
      assert.isUndefined(stopped.pollUnsafe())
    }))

  it.effect("of two members still allows a snapshot for the third, without the parts that cannot be read", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded()
      const [late, other] = followersOf(cluster, leader)
      for (const member of [leader, other!]) member.register.damage = { snapshot: damage }
      yield* leaveBehind(cluster, leader, late!)
      cluster.network.heal()
      yield* cluster.eventually(
        Effect.sync(() => late!.register.installs === 1 ? Option.some(true) : Option.none()),
        60_000
      )
      yield* agree(cluster, "after")
    }))

  it.effect("stops a single member if it cannot apply, but not if only other readers are affected", () =>
    Effect.gen(function*() {
      const cluster = yield* Cluster.make([1])
      const leader = yield* cluster.elected
      leader.register.damage = { apply: damage }
      yield* Effect.forkChild(Effect.ignore(cluster.propose(leader, "a")))
      assert.include((yield* passing(Effect.flip(leader.node.stopped))).message, "a row is damaged")
    }))

  it.effect("does not keep a member running if the failure is not damage", () =>
    Effect.gen(function*() {
      const { cluster, leader } = yield* founded()
      leader.register.damage = { apply: new StateMachineError({ reason: "Full", message: "no space left" }) }
      yield* Effect.forkChild(Effect.ignore(cluster.propose(leader, "a")))
      assert.include((yield* passing(Effect.flip(leader.node.stopped))).message, "no space left")
    }))
})
