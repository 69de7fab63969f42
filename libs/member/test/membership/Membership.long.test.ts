import { MembershipError } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Control } from "@dkv/transport"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Logger, Option } from "effect"
import { TestClock } from "effect/testing"
import type { MemberIdentity } from "../../src/identity/MemberIdentity.ts"
import * as LeaderLog from "../../src/run/LeaderLog.ts"
import * as Relocation from "../../src/membership/Relocation.ts"
import { FakeCluster, settled } from "../FakeCluster.ts"
import { makeDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

/**
 * Runs `upkeep` for five minutes on a member whose wall clock stands still, as if it were set back again and again.
 * Returns what it logs.
 */
const logged = Effect.fnUntraced(function*(
  nodeOf: (node: RaftNode.RaftNode["Service"]) => Partial<RaftNode.RaftNode["Service"]>,
  upkeep: (self: MemberIdentity, node: RaftNode.RaftNode["Service"]) => Effect.Effect<void, never, Control.Control>
) {
  const cluster = new FakeCluster(["dkv-0"])
  const member = yield* cluster.start("dkv-0")
  yield* TestClock.adjust(1)
  const node = cluster.node((yield* settled(member)).memberId)
  const clock = yield* Clock.Clock
  const still: Clock.Clock = Object.assign(Object.create(clock), {
    currentTimeMillis: Effect.succeed(0),
    currentTimeMillisUnsafe: () => 0
  })
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  yield* Effect.forkChild(
    upkeep(member.self, { ...node, ...nodeOf(node) }).pipe(
      Effect.provideService(Clock.Clock, still),
      Effect.provideService(Control.Control, member.control),
      Effect.provide(logger)
    )
  )
  yield* TestClock.adjust("5 minutes")
  return lines
})

const names = ["dkv-0", "dkv-1", "dkv-2"]
const list = listOf(names)

const configurationOf = (member: Running) =>
  Effect.gen(function*() {
    const { dkv } = yield* services(member)
    return (yield* dkv.status).configuration
  })

const entryOf = (member: Running, name: string) =>
  Effect.map(configurationOf(member), ({ members }) => members.find((each) => each.name === name))

describe("addresses", () => {
  it.effect("a member that is started with new addresses announces them to all", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const disk = makeDisk()
      const others = yield* Effect.forEach(["dkv-0", "dkv-1"], (name) => start(name, list))
      const third = yield* start("dkv-2", list, { disk })
      for (const member of [...others, third]) yield* until(isUp(member))
      yield* stop(third)
      const again = yield* start("dkv-2", list, { disk, clientAddress: "elsewhere:1" })
      yield* until(isUp(again))
      for (const member of [...others, again]) {
        yield* until(Effect.map(entryOf(member, "dkv-2"), (entry) => entry?.clientAddress === "elsewhere:1"))
      }
    }))
})

describe("a new peer address at which its member does not run", () => {
  it.effect.each(["dkv-0", "dkv-1"])(
    "does not cost two voters their quorum for good (%s)",
    (name) =>
      Effect.gen(function*() {
        const { start } = yield* makeWorld
        const both = yield* Effect.forEach(["dkv-0", "dkv-1"], (each) => start(each, list.slice(0, 2)))
        for (const member of both) yield* until(isUp(member))
        const { client, node } = yield* services(both[0]!)
        yield* passing(client.put("before", "1"))
        const { clientAddress, id } = (yield* entryOf(both[0]!, name))!
        // The answer may be lost with the old connection.
        yield* passing(
          Effect.result(node.changeMembership({ _tag: "Update", id, peerAddress: "new:1", clientAddress }))
        )
        yield* passing(Effect.sleep("10 seconds"))
        yield* passing(client.put("after", "2"))
        assert.deepStrictEqual(yield* passing(client.getString("after")), Option.some("2"))
      })
  )
})

describe("an announced address", () => {
  it.effect("is announced again if a new leader undoes the entry with it before it is committed", () =>
    Effect.gen(function*() {
      let looks = 0
      let attempts = 0
      yield* logged((node) => ({
        status: Effect.map(node.status, (status) => {
          // The first attempt reaches the log, is seen there three times, and is undone.
          if (attempts === 1 && ++looks <= 3) return { ...status, commitIndex: status.lastIndex - 1 }
          const members = status.configuration.members.map((member) => ({ ...member, clientAddress: "old:1" }))
          return attempts < 2 ? { ...status, configuration: { ...status.configuration, members } } : status
        }),
        changeMembership: () =>
          ++attempts === 1
            ? Effect.fail(new MembershipError({ reason: "NotReady", message: "the leader has changed" }))
            : Effect.map(node.status, ({ configuration }) => configuration)
      }), Relocation.announce)
      assert.strictEqual(attempts, 2)
    }))
})

describe("a lasting problem is logged even if the wall clock stands still:", () => {
  it.effect("addresses that are always refused, from time to time", () =>
    Effect.gen(function*() {
      const conflict = new MembershipError({ reason: "Conflict", message: "the address is taken" })
      const lines = yield* logged((node) => ({
        status: Effect.map(node.status, (status) => ({
          ...status,
          configuration: {
            ...status.configuration,
            members: status.configuration.members.map((member) => ({ ...member, clientAddress: "old:1" }))
          }
        })),
        changeMembership: () => Effect.fail(conflict)
      }), Relocation.announce)
      assert.isAtLeast(lines.length, 4)
      assert.isAtMost(lines.length, 6)
      for (const line of lines) {
        assert.strictEqual(
          line,
          "dkv-0 cannot announce its addresses (peers dkv-0:2380, clients dkv-0:3000): the address is taken"
        )
      }
    }))

  it.effect("a missing leader, once", () =>
    Effect.gen(function*() {
      const lines = yield* logged(
        (node) => ({ status: Effect.map(node.status, (status) => ({ ...status, leader: Option.none() })) }),
        (_, node) => LeaderLog.run(node, 1000)
      )
      assert.deepStrictEqual(lines, [
        "no leader in term 1: too few of the 1 voters reach each other, or this member does not reach the leader. " +
        "Start those that are down, and check the network. If some have new addresses, list these in --initial-cluster"
      ])
    }))
})

describe("a cluster founded with --force-new-cluster", () => {
  it.effect("adds each listed member when it starts, promotes it to voter, and removes it from the pending ones", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const disk = makeDisk()
      const first = yield* start("dkv-0", list, { forceNewCluster: true, disk })
      yield* until(isUp(first))
      assert.deepStrictEqual((yield* configurationOf(first)).members.map((member) => member.name), ["dkv-0"])
      const second = yield* start("dkv-1", list)
      yield* until(Effect.map(configurationOf(first), ({ voters }) => voters.length === 2))
      const third = yield* start("dkv-2", list)
      yield* until(Effect.map(configurationOf(first), ({ voters }) => voters.length === 3))
      for (const member of [second, third]) yield* until(isUp(member))
      yield* until(Effect.sync(() => Option.getOrThrow(disk.record()).pending.length === 0))
    }))

  it.effect("does not add a member again that has left", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const first = yield* start("dkv-0", listOf(["dkv-0", "dkv-1"]), { forceNewCluster: true })
      yield* until(isUp(first))
      const second = yield* start("dkv-1", listOf(["dkv-0", "dkv-1"]))
      yield* until(Effect.map(configurationOf(first), ({ voters }) => voters.length === 2))
      yield* passing(Effect.sleep("1 second"))
      const { node } = yield* services(first)
      const left = Option.fromNullishOr(yield* entryOf(first, "dkv-1"))
      yield* until(isUp(second))
      yield* passing(node.changeMembership({ _tag: "Leave", id: Option.getOrThrow(left).id, force: false }))
      yield* stop(second)
      const again = yield* start("dkv-1", listOf(["dkv-0", "dkv-1"]))
      yield* passing(Effect.sleep("2 minutes"), 200)
      assert.isUndefined(yield* entryOf(first, "dkv-1"))
      assert.isFalse(yield* isUp(again))
    }))
})

describe("a new member", () => {
  it.effect("that is added by its id becomes a voter and serves the existing data", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const members = yield* Effect.forEach(names, (name) => start(name, list))
      for (const member of members) yield* until(isUp(member))
      const { kv, node } = yield* services(members[0]!)
      const bytes = new TextEncoder().encode("k")
      yield* passing(kv.write([{ _tag: "Put", key: bytes, value: bytes }], { timeoutMillis: 5000 }))
      const disk = makeDisk()
      const fourth = yield* start("dkv-3", [...list, { name: "dkv-3", peerAddress: "dkv-3:2380" }], {
        initialClusterState: "existing",
        disk
      })
      yield* passing(Effect.sleep("5 seconds"))
      assert.isFalse(yield* isUp(fourth))
      const { memberId } = Option.getOrThrow(disk.record())
      yield* passing(node.changeMembership({
        _tag: "Join",
        member: {
          id: memberId,
          name: "dkv-3",
          peerAddress: "dkv-3:2380",
          clientAddress: "",
          autoPromote: true,
          witness: false,
          priority: 0
        },
        replaces: Option.none()
      }))
      yield* until(isUp(fourth))
      yield* until(Effect.map(configurationOf(members[0]!), ({ voters }) => voters.includes(memberId)))
      const joined = yield* services(fourth)
      const [result] = yield* passing(
        joined.kv.read([{ key: bytes, end: new Uint8Array(0), limit: 1, reverse: false }], {
          consistency: "linearizable",
          timeoutMillis: 5000
        })
      )
      assert.strictEqual(result?._tag === "Range" && result.kvs.length, 1)
      yield* until(Effect.map(entryOf(members[0]!, "dkv-3"), (entry) => entry?.clientAddress === "dkv-3:3000"))
    }))
})

describe("a member that the cluster does not have", () => {
  const four = listOf([...names, "dkv-3"])
  const three = Effect.gen(function*() {
    const { start } = yield* makeWorld
    const disk = makeDisk()
    const members = yield* Effect.forEach(names, (name, at) => start(name, list, at === 2 ? { disk } : {}))
    for (const member of members) yield* until(isUp(member))
    const first = members[0]!
    yield* until(Effect.map(configurationOf(first), ({ level }) => level !== undefined))
    const hasVoters = (count: number) =>
      Effect.map(configurationOf(first), ({ outgoing, voters }) => voters.length === count && outgoing.length === 0)
    return { start, first, third: members[2]!, disk, hasVoters }
  })

  it.effect("is a voter within 5 s if it lists the cluster", () =>
    Effect.gen(function*() {
      const { hasVoters, start } = yield* three
      yield* start("dkv-3", four)
      yield* until(hasVoters(4), 5)
    }))

  it.effect("with the state `existing`, is let in once a running member lists it", () =>
    Effect.gen(function*() {
      const { disk, first, hasVoters, start, third } = yield* three
      yield* start("dkv-3", four, { initialClusterState: "existing" })
      yield* passing(Effect.sleep("20 seconds"))
      assert.isUndefined(yield* entryOf(first, "dkv-3"))
      yield* stop(third)
      yield* start("dkv-2", four, { disk })
      yield* until(hasVoters(4), 5)
    }))

  it.effect("stays out after a removal, also without its data and with --join, until member-join", () =>
    Effect.gen(function*() {
      const { first, hasVoters, start } = yield* three
      let fourth = yield* start("dkv-3", four)
      yield* until(hasVoters(4))
      const { client } = yield* services(first)
      yield* passing(client.leaveMember("dkv-3"))
      for (const options of [{ join: ["dkv-0:2380"] }, {}]) {
        yield* stop(fourth)
        fourth = yield* start("dkv-3", four, options)
        yield* passing(Effect.sleep("20 seconds"))
        assert.isUndefined(yield* entryOf(first, "dkv-3"))
      }
      yield* passing(client.joinMember({ name: "dkv-3", peerAddress: "dkv-3:2380" }))
      yield* until(hasVoters(4))
      assert.isUndefined((yield* configurationOf(first)).removed)
    }))
})

describe("a removed member that had founded its cluster alone", () => {
  const removed = Effect.gen(function*() {
    const { start } = yield* makeWorld
    const disk = makeDisk()
    const first = yield* start("a", listOf(["a"]), { disk })
    const others = yield* Effect.forEach(["b", "c"], (name) => start(name, listOf([name]), { join: ["a:2380"] }))
    yield* passing(Effect.sleep("15 seconds"))
    const { client } = yield* services(others[0]!)
    yield* passing(client.leaveMember("a"))
    yield* passing(Effect.sleep("10 seconds"))
    yield* stop(first)
    yield* until(isUp(yield* start("a", listOf(["a"]), { disk })))
    const addresses = Effect.map(
      Effect.orDie(passing(client.members())),
      ({ members }) => members.filter(({ role }) => role === "voter").map(({ peerAddress }) => peerAddress)
    )
    return { addresses, client, start }
  })

  it.effect("returns, although its command line names no other member", () =>
    Effect.gen(function*() {
      const { addresses, client } = yield* removed
      yield* passing(client.joinMember({ name: "a", peerAddress: "a:2380" }))
      yield* until(Effect.map(addresses, (all) => all.includes("a:2380")))
    }))

  it.effect("does not take the place of a new member with its name that is down", () =>
    Effect.gen(function*() {
      const { addresses, client, start } = yield* removed
      const entry = { name: "a", peerAddress: "new:2380" }
      const successor = yield* start("a", [entry], { ...entry, clientAddress: "new:3000", join: ["b:2380"] })
      yield* passing(Effect.sleep("1 second"))
      yield* passing(client.joinMember(entry))
      yield* until(Effect.map(addresses, (all) => all.includes("new:2380")))
      yield* stop(successor)
      yield* passing(Effect.sleep("20 seconds"))
      assert.notInclude(yield* addresses, "a:2380")
    }))
})
