/** Complete members with damaged data, under virtual time. */
import { AcknowledgedEntriesLost, Configuration, LogStore, type RaftNode, StateMachine } from "@dkv/raft"
import { Disk, SegmentLog } from "@dkv/storage"
import { Control, MemoryNetwork, PeerPortMemory } from "@dkv/transport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Option, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as ControlMessage from "../../src/control/ControlMessage.ts"
import { MemberRecord } from "../../src/identity/MemberRecord.ts"
import * as Peers from "../../src/control/Peers.ts"
import { listen } from "@dkv/fixtures/Clients"
import { type FaultyDisk, makeFaultyDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const names = ["dkv-0", "dkv-1", "dkv-2"]
const bytes = (text: string) => new TextEncoder().encode(text)

const lost = new AcknowledgedEntriesLost("it has lost entries")

const write = (member: Running, key: string, value: string) =>
  Effect.flatMap(
    services(member),
    ({ kv }) => kv.write([{ _tag: "Put", key: bytes(key), value: bytes(value) }], { timeoutMillis: 5000 })
  )

const read = (member: Running, key: string, consistency: "linearizable" | "stale" = "linearizable") =>
  Effect.gen(function*() {
    const { kv } = yield* services(member)
    const [result] = yield* kv.read([{ key: bytes(key), end: new Uint8Array(0), limit: 1, reverse: false }], {
      consistency,
      timeoutMillis: 5000
    })
    return result?._tag === "Range" ? result.kvs.map((kv) => new TextDecoder().decode(kv.value)) : []
  })

/** Starts a cluster of `names`, each on a disk that can be damaged, and writes something. */
const founded = Effect.fnUntraced(function*(names: ReadonlyArray<string>) {
  const { loopback, network, start } = yield* makeWorld
  const list = listOf(names)
  const disks = yield* Effect.forEach(names, () => makeFaultyDisk)
  const members = yield* Effect.forEach(names, (name, at) => start(name, list, { disk: disks[at]! }))
  for (const member of members) yield* until(isUp(member))
  for (let number = 0; number < 20; number++) yield* passing(write(members[0]!, `k${number}`, `v${number}`))
  yield* TestClock.adjust("1 second")
  const again = Effect.fnUntraced(function*(at: number) {
    members[at] = yield* start(names[at]!, list, { disk: disks[at]! })
    return members[at]
  })
  const port = PeerPortMemory.layer({ address: "asker:2380" })
  const asker = yield* Layer.build(Layer.provide(Control.Control.layer, port)).pipe(
    Effect.provideService(MemoryNetwork.MemoryNetwork, network)
  )
  /** Requests the first entries, and returns the reason of the refusal. */
  const fetch = Effect.fnUntraced(function*(address: string) {
    const clusterId = Option.getOrThrow(Option.getOrThrow(disks[0]!.record()).clusterId)
    const request = { _tag: "Fetch", version: ControlMessage.version, clusterId, from: 1, to: 20 } as const
    const asked = Peers.ask(address, request, 1000).pipe(Effect.provideContext(asker))
    const answer = yield* passing(Effect.orDie(asked))
    return answer._tag === "Refused" ? answer.message : answer._tag
  })
  return { again, disks, fetch, loopback, members }
})

const idOf = (disk: FaultyDisk) => Option.getOrThrow(disk.record()).memberId

const fencedOf = (member: Running) => Effect.flatMap(services(member), ({ dkv }) => dkv.fenced)

/** Whether the member is a voter in a cluster of `count` and not fenced. */
const isBack = Effect.fnUntraced(function*(member: Running, count: number) {
  if (!(yield* isUp(member))) return false
  const { dkv } = yield* services(member)
  const { configuration } = yield* dkv.status
  return Option.isNone(yield* dkv.fenced) && Configuration.isVoter(configuration, dkv.memberId) &&
    configuration.members.length === count && configuration.outgoing.length === 0
})

const segment = "/data/log/00000000000000000001.log"

const rot = ({ memory }: FaultyDisk, at: number, length: number) => {
  for (let offset = at; offset < at + length; offset++) memory.rot(segment, offset, 0x55)
}

/** Damages one byte of the entry that contains `key`. */
const rotEntry = ({ memory }: FaultyDisk, key: string) => {
  const at = Buffer.from(memory.content(segment)).indexOf(key)
  assert.isAtLeast(at, 0, `${key} is in the log`)
  memory.rot(segment, at, 1)
}

/** Cuts the log off before the entry that contains `key`. */
const cutLog = ({ disk, memory }: FaultyDisk, key: string) =>
  Effect.gen(function*() {
    const at = Buffer.from(memory.content(segment)).indexOf(key)
    assert.isAtLeast(at, 0, `${key} is in the log`)
    const file = yield* disk.open(segment, { access: "write" })
    yield* file.truncate(at)
    yield* file.sync
    yield* file.close
  }).pipe(Effect.orDie)

const loseLog = ({ disk }: FaultyDisk) => Effect.orDie(disk.remove("/data/log"))

describe("a member with damaged data", () => {
  it.effect("returns by itself under a new id, and its old data is in damaged/", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      yield* stop(members[2]!)
      rot(disks[2]!, 0, 20)
      const member = yield* again(2)
      yield* until(isBack(member, 3))
      assert.notStrictEqual(idOf(disks[2]!), before)
      const { configuration } = yield* Effect.flatMap(services(members[0]!), ({ dkv }) => dkv.status)
      assert.isUndefined(Configuration.find(configuration, before))
      assert.deepStrictEqual(yield* passing(read(member, "k19")), ["v19"])
      assert.deepStrictEqual(yield* disks[2]!.disk.list("/data/damaged"), [before])
      const record = Option.getOrThrow(disks[2]!.record())
      assert.strictEqual(Option.getOrThrow(record.damaged).memberId, before)
      assert.include(Option.getOrThrow(record.damaged).reason, `${segment} at `)
      assert.isTrue(Option.isNone(record.rebuild))
    }))

  it.effect("returns by itself if its log is missing", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      yield* stop(members[0]!)
      yield* loseLog(disks[0]!)
      const member = yield* again(0)
      yield* until(isBack(member, 3))
      assert.deepStrictEqual(yield* passing(read(member, "k0")), ["v0"])
    }))

  it.effect("does not vote and returns by itself if its log ends before its state", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      for (const member of members) yield* stop(member)
      yield* cutLog(disks[2]!, "k10")
      const member = yield* again(2)
      yield* again(1)
      yield* until(isUp(member))
      yield* TestClock.adjust("1 minute")
      assert.match(Option.getOrThrow(yield* fencedOf(member)), /the log ends at (?:entry|term) \d+/)
      const made = (yield* services(member)).node.readBarrier()
      assert.strictEqual((yield* Effect.flip(made)).reason, "Stopped")
      const { dkv } = yield* services(members[1]!)
      assert.isTrue(Option.isNone((yield* dkv.status).leader), "it gives no vote")
      yield* again(0)
      yield* until(isBack(member, 3))
      assert.notStrictEqual(idOf(disks[2]!), before)
      assert.deepStrictEqual(yield* passing(read(member, "k19")), ["v19"])
      assert.isAbove(yield* passing(made), 0, "what was made while it was fenced asks the member that runs now")
    }))

  it.effect("keeps its id if only its state cannot be opened, and not if its log is damaged too", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      for (const both of [false, true]) {
        const before = idOf(disks[0]!)
        yield* stop(members[0]!)
        disks[0]!.damageState("all")
        if (both) rot(disks[0]!, 600, 100)
        const member = yield* again(0)
        yield* until(isBack(member, 3))
        assert.strictEqual(idOf(disks[0]!) === before, !both)
        assert.deepStrictEqual(yield* passing(read(member, "k5")), ["v5"])
      }
    }))

  it.effect("notifies its clients when it leads after its return", () =>
    Effect.gen(function*() {
      const { disks, loopback, members } = yield* founded(names)
      const notices = yield* listen(loopback, "dkv-1:3000")
      disks[1]!.damageState("reads", lost)
      yield* passing(Effect.flip(read(members[1]!, "k3", "stale")))
      yield* until(Effect.map(fencedOf(members[1]!), Option.isSome))
      yield* until(isBack(members[1]!, 3))
      const { dkv, node } = yield* services(members[1]!)
      const lead = Effect.gen(function*() {
        if ((yield* dkv.status).role === "Leader") return true
        yield* Effect.ignore(passing(node.transferLeadership(Option.some(dkv.memberId))))
        return false
      })
      yield* until(lead)
      yield* until(Effect.sync(() => notices.at(-1) === "Leading"))
    }).pipe(Effect.scoped))

  it.effect("refuses calls if the damage is found while it runs, and serves the same callers after its return", () =>
    Effect.gen(function*() {
      const { disks, members } = yield* founded(names)
      const before = idOf(disks[1]!)
      disks[1]!.damageState("reads", lost)
      const refusal = yield* passing(Effect.flip(read(members[1]!, "k3", "stale")))
      assert.strictEqual(refusal.reason, "Stopped")
      yield* until(Effect.map(fencedOf(members[1]!), Option.isSome))
      const { dkv, kv, node } = yield* services(members[1]!)
      assert.include(Option.getOrThrow(yield* dkv.fenced), "it has lost entries")
      const refused = yield* Effect.flip(
        kv.write([{ _tag: "Put", key: bytes("k"), value: bytes("v") }], { timeoutMillis: 5000 })
      )
      assert.strictEqual(refused.reason, "Stopped")
      assert.match(refused.message, /dkv-1 is fenced: .*it has lost entries/)
      assert.strictEqual((yield* Effect.flip(node.readBarrier())).reason, "Stopped")
      assert.strictEqual((yield* Effect.flip(node.transferLeadership(Option.none()))).reason, "Stopped")
      assert.isTrue(Option.isNone((yield* dkv.status).leader))
      yield* until(isBack(members[1]!, 3))
      assert.notStrictEqual(dkv.memberId, before)
      assert.deepStrictEqual(yield* passing(read(members[1]!, "k3")), ["v3"])
    }))

  it.effect("continues the numbers of its events after its return, for the same observers", () =>
    Effect.gen(function*() {
      const { disks, members } = yield* founded(names)
      const { node } = yield* services(members[1]!)
      const seen: Array<RaftNode.Event> = []
      yield* Effect.forkChild(Stream.runForEach(node.events, (event) => Effect.sync(() => seen.push(event))), {
        startImmediately: true
      })
      for (let round = 1; round <= 2; round++) {
        disks[1]!.damageState("reads", lost)
        yield* passing(Effect.flip(read(members[1]!, "k3", "stale")))
        yield* until(Effect.map(fencedOf(members[1]!), Option.isSome))
        yield* until(isBack(members[1]!, 3))
        assert.isAtLeast(seen.filter((event) => event._tag === "Role" && event.role === "Follower").length, round)
      }
      assert.deepStrictEqual(seen.map(({ number }) => number - seen[0]!.number), seen.map((_, at) => at))
    }))

  it.effect("changes nothing, keeps running and says what to do if it is the only member", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(["dkv-0"])
      const before = idOf(disks[0]!)
      yield* stop(members[0]!)
      rot(disks[0]!, 300, 600)
      const damaged = disks[0]!.memory.content(segment)
      const member = yield* again(0)
      yield* until(isUp(member))
      yield* TestClock.adjust("10 minutes")
      const { dkv } = yield* services(member)
      assert.match(
        Option.getOrThrow(yield* dkv.fenced),
        /0001\.log at \d+: .*it is the only member.*backup, or run dkv recover/
      )
      assert.strictEqual(idOf(disks[0]!), before)
      assert.deepStrictEqual(disks[0]!.memory.content(segment), damaged)
      assert.deepStrictEqual(yield* disks[0]!.disk.list("/data"), ["log", "member.json"])
    }))

  it.effect("finds the members that joined it, although it was started alone and only its state names them", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const disk = yield* makeFaultyDisk
      const founder = yield* start("dkv-0", listOf(["dkv-0"]), { disk })
      yield* until(isUp(founder))
      const { client } = yield* services(founder)
      for (const [at, name] of ["dkv-1", "dkv-2"].entries()) {
        const joining = yield* start(name, listOf([name]), { initialClusterState: "existing" })
        yield* passing(Effect.sleep("1 second"))
        yield* passing(client.joinMember({ name, peerAddress: `${name}:2380` }))
        yield* until(isBack(joining, at + 2))
      }
      yield* passing(write(founder, "k", "v"))
      yield* stop(founder)
      const before = idOf(disk)
      rot(disk, 0, 20)
      const again = yield* start("dkv-0", listOf(["dkv-0"]), { disk })
      yield* until(isBack(again, 3))
      assert.notStrictEqual(idOf(disk), before)
      assert.deepStrictEqual(yield* passing(read(again, "k")), ["v"])
    }))

  it.effect("changes nothing while there is no quorum that can add it, and returns once there is one", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      for (const member of members) yield* stop(member)
      rot(disks[2]!, 0, 20)
      const before = idOf(disks[2]!)
      const member = yield* again(2)
      yield* again(1)
      yield* until(isUp(member))
      yield* TestClock.adjust("2 minutes")
      assert.isTrue(Option.isSome(yield* fencedOf(member)))
      assert.strictEqual(idOf(disks[2]!), before)
      assert.deepStrictEqual(yield* disks[2]!.disk.list("/data"), ["log", "member.json"])
      assert.isTrue(Option.isNone(Option.getOrThrow(disks[2]!.record()).rebuild))
      assert.include(Option.getOrThrow(yield* fencedOf(member)), "waiting for a leader")
      yield* again(0)
      yield* until(isBack(member, 3))
      assert.deepStrictEqual(yield* passing(read(member, "k7")), ["v7"])
    }))

  it.effect("that was removed waits until it is added again, and then returns without its old data", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const { dkv } = yield* services(members[2]!)
      const { client, node } = yield* services(members[0]!)
      const stopped = yield* Effect.forkChild(Effect.flip(dkv.stopped), { startImmediately: true })
      yield* passing(node.changeMembership({ _tag: "Leave", id: dkv.memberId, force: false }))
      yield* until(Effect.sync(() => stopped.pollUnsafe() !== undefined))
      yield* stop(members[2]!)
      yield* passing(write(members[0]!, "k0", "new"))
      const member = yield* again(2)
      yield* until(isUp(member))
      yield* TestClock.adjust("1 minute")
      assert.match(Option.getOrThrow(yield* fencedOf(member)), /removed.*waits until it is added.*member-join dkv-2/)
      assert.strictEqual(idOf(disks[2]!), dkv.memberId)
      yield* passing(client.joinMember({ name: "dkv-2", peerAddress: "dkv-2:2380" }))
      yield* until(isBack(member, 3))
      assert.notStrictEqual(idOf(disks[2]!), dkv.memberId)
      assert.deepStrictEqual(yield* passing(read(member, "k0")), ["new"])
    }))

  it.effect("that was removed while it was down returns under a new id if it is added right after its start", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      const { client } = yield* services(members[0]!)
      yield* stop(members[2]!)
      yield* until(Effect.map(Effect.exit(passing(client.leaveMember("dkv-2"))), Exit.isSuccess))
      const member = yield* again(2)
      yield* until(isUp(member))
      const { id } = yield* passing(client.joinMember({ name: "dkv-2", peerAddress: "dkv-2:2380" }))
      assert.notStrictEqual(id, before)
      yield* until(Effect.sync(() => idOf(disks[2]!) === id))
      yield* until(isBack(member, 3))
    }))

  it.effect("stays out, with the reason, if it was removed meanwhile", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const { memberId } = Option.getOrThrow(disks[2]!.record())
      yield* stop(members[2]!)
      const { node } = yield* services(members[0]!)
      const leave = node.changeMembership({ _tag: "Leave", id: memberId, force: false })
      yield* until(Effect.map(Effect.exit(passing(leave)), Exit.isSuccess))
      rot(disks[2]!, 0, 20)
      const member = yield* again(2)
      yield* until(isUp(member))
      yield* TestClock.adjust("1 minute")
      assert.match(
        Option.getOrThrow(yield* fencedOf(member)),
        /waits until it is added to the cluster.*member-join dkv-2/
      )
      assert.strictEqual(idOf(disks[2]!), memberId)
    }))

  it.effect("does not return to its old id after it has asked for its place under a new one, even if its data can be read again", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      yield* stop(members[2]!)
      const rebuild = { memberId: "00000000000000ab", reason: "rot that has gone" }
      const records = yield* Effect.provide(MemberRecord, disks[2]!.parts.record!)
      yield* records.save({ ...Option.getOrThrow(disks[2]!.record()), rebuild: Option.some(rebuild) })
      const member = yield* again(2)
      yield* until(isBack(member, 3))
      assert.strictEqual(idOf(disks[2]!), rebuild.memberId)
      const { configuration } = yield* Effect.flatMap(services(member), ({ dkv }) => dkv.status)
      assert.isUndefined(Configuration.find(configuration, before))
    }))

  it.effect("is fenced again after a restart if it has lost acknowledged entries, although its disk does not show it", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      for (const other of [0, 1]) yield* stop(members[other]!)
      disks[2]!.damageState("reads", lost)
      yield* passing(Effect.flip(read(members[2]!, "k3", "stale")))
      yield* until(Effect.map(fencedOf(members[2]!), Option.isSome))
      yield* stop(members[2]!)
      const member = yield* again(2)
      yield* until(isUp(member))
      assert.include(Option.getOrThrow(yield* fencedOf(member)), "it has lost entries")
      yield* again(0)
      yield* again(1)
      yield* until(isBack(member, 3))
      assert.notStrictEqual(idOf(disks[2]!), before)
      assert.isTrue(Option.isNone(Option.getOrThrow(disks[2]!.record()).rebuild))
      assert.deepStrictEqual(yield* passing(read(member, "k3")), ["v3"])
    }))

  it.effect("is rebuilt if its repaired log is still damaged", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      yield* stop(members[2]!)
      yield* loseLog(disks[2]!)
      let attempts = 0
      const parts = {
        ...disks[2]!.parts,
        mend: () =>
          Effect.sync(() => {
            attempts++
            return { _tag: "Mended", how: "so it was said" } as const
          })
      }
      disks[2] = { ...disks[2]!, parts }
      yield* until(isBack(yield* again(2), 3))
      assert.strictEqual(attempts, 1)
      assert.notStrictEqual(idOf(disks[2]!), before)
    }))

  it.effect(
    "continues after a stop at any write of its recovery, and is never in the cluster twice",
    () =>
      Effect.gen(function*() {
        const { again, disks, members } = yield* founded(names)
        const { memory } = disks[2]!
        const ids = new Set([idOf(disks[2]!)])
        for (let step = 1;; step++) {
          const before = idOf(disks[2]!)
          yield* stop(members[2]!)
          yield* loseLog(disks[2]!)
          let member = yield* again(2)
          memory.crashAt(memory.steps() + step)
          const start = memory.steps()
          const isOver = Effect.gen(function*() {
            if (memory.steps() >= start + step) return true
            return (yield* isBack(member, 3)) && idOf(disks[2]!) !== before
          })
          yield* until(isOver, 120)
          const wasCut = memory.steps() >= start + step
          memory.crash()
          yield* stop(member)
          yield* memory.restart
          // The new id is never saved together with the old data.
          if (idOf(disks[2]!) !== before) {
            assert.deepStrictEqual(yield* disks[2]!.disk.list("/data/damaged"), [before], `step ${step}`)
          }
          member = yield* again(2)
          yield* until(isBack(member, 3), 120)
          const after = idOf(disks[2]!)
          assert.isFalse(ids.has(after), `step ${step}`)
          ids.add(after)
          assert.deepStrictEqual(yield* passing(read(member, "k11")), ["v11"])
          if (!wasCut || step > 60) return assert.isAbove(step, 20)
        }
      })
  )
})

describe("a damaged state", () => {
  it.effect("that a read finds leaves the member its vote and its id, and the leader sends a new state", () =>
    Effect.gen(function*() {
      const { disks, members } = yield* founded(names)
      for (const at of [0, 1, 2]) {
        const before = idOf(disks[at]!)
        disks[at]!.damageState("reads")
        const refusal = yield* passing(Effect.flip(read(members[at]!, "k3", "stale")))
        assert.strictEqual(refusal.reason, "Stopped")
        assert.include(refusal.message, "a row is damaged")
        yield* passing(write(members[at]!, "meanwhile", "yes"))
        yield* until(Effect.map(Effect.exit(passing(read(members[at]!, "k3", "stale"))), Exit.isSuccess))
        assert.isTrue(yield* isBack(members[at]!, 3))
        assert.strictEqual(idOf(disks[at]!), before)
        assert.deepStrictEqual(yield* passing(read(members[at]!, "meanwhile")), ["yes"])
      }
    }))

  it.effect("of the only member is rebuilt from the log, at the start and while it runs", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(["dkv-0"])
      yield* stop(members[0]!)
      disks[0]!.damageState("all")
      const member = yield* again(0)
      yield* until(isBack(member, 1))
      assert.deepStrictEqual(yield* passing(read(member, "k7")), ["v7"])
      disks[0]!.damageState("reads")
      yield* passing(Effect.flip(read(member, "k7")))
      yield* until(isBack(member, 1))
      assert.deepStrictEqual(yield* passing(read(member, "k7")), ["v7"])
    }))

  it.effect("of the only member that cannot be changed any more is written anew if the log is too short", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const disk = yield* makeFaultyDisk
      const log: NonNullable<FaultyDisk["parts"]["log"]> = ({ hasLog }) =>
        SegmentLog.layer({ directory: "/data/log", segmentBytes: 1000, mustExist: hasLog }).pipe(
          Layer.provide(Layer.succeed(Disk.Disk, disk.disk))
        )
      const member = yield* start("dkv-0", listOf(["dkv-0"]), {
        disk: { ...disk, parts: { ...disk.parts, log } },
        ...{ logMaxBytes: 1, logRetainEntries: 0 }
      })
      yield* until(isUp(member))
      for (let number = 0; number < 20; number++) yield* passing(write(member, `k${number}`, "v".repeat(100)))
      const { dkv } = yield* services(member)
      yield* until(Effect.map(dkv.status, ({ previousIndex }) => previousIndex > 0))
      const before = idOf(disk)
      disk.damageState("changes")
      yield* passing(Effect.exit(write(member, "while it is damaged", "lost or not")))
      yield* until(isBack(member, 1))
      yield* passing(write(member, "after", "yes"))
      assert.deepStrictEqual(yield* passing(read(member, "k7")), ["v".repeat(100)])
      assert.deepStrictEqual(yield* passing(read(member, "after")), ["yes"])
      assert.strictEqual(idOf(disk), before)
    }))
})

describe("a damaged log", () => {
  it.effect("is repaired without other members if the state has all damaged entries", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(["dkv-0"])
      const before = idOf(disks[0]!)
      yield* stop(members[0]!)
      yield* stop(yield* again(0))
      const member = yield* again(0)
      yield* until(isBack(member, 1))
      yield* passing(write(member, "later", "yes"))
      yield* TestClock.adjust("1 second")
      yield* stop(member)
      rot(disks[0]!, 600, 100)
      const mended = yield* again(0)
      yield* until(isBack(mended, 1))
      assert.strictEqual(idOf(disks[0]!), before)
      assert.deepStrictEqual(yield* passing(read(mended, "later")), ["yes"])
      assert.isAbove((yield* Effect.flatMap(services(mended), ({ dkv }) => dkv.status)).previousIndex, 0)
    }))

  it.effect("is repaired with entries of the others, and the member keeps its id", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      yield* stop(members[2]!)
      disks[2]!.memory.rot(segment, 900, 1)
      const member = yield* again(2)
      yield* until(isBack(member, 3))
      assert.strictEqual(idOf(disks[2]!), before)
      for (let number = 0; number < 20; number++) {
        assert.deepStrictEqual(yield* passing(read(member, `k${number}`)), [`v${number}`])
      }
      assert.isFalse((yield* disks[2]!.disk.list("/data")).includes("damaged"))
    }))

  it.effect("is no longer used for votes once a request of another member has found the damage", () =>
    Effect.gen(function*() {
      const { disks, fetch, members } = yield* founded(names)
      rotEntry(disks[0]!, "k10")
      assert.match(yield* fetch("dkv-0:2380"), /dkv-0 cannot read its log: .* is damaged/)
      yield* until(Effect.map(fetch("dkv-0:2380"), (answer) => !answer.includes("cannot read its log")))
      yield* until(isBack(members[0]!, 3))
      assert.deepStrictEqual(yield* passing(read(members[0]!, "k10")), ["v10"])
    }))
})

describe("a failure that is no damage", () => {
  it.effect("stops the member at once for all its callers", () =>
    Effect.gen(function*() {
      const { disks, members } = yield* founded(names)
      const { client, dkv, node } = yield* services(members[0]!)
      yield* until(Effect.gen(function*() {
        if ((yield* dkv.status).role === "Leader") return true
        yield* Effect.ignore(passing(node.transferLeadership(Option.some(dkv.memberId))))
        return false
      }))
      disks[0]!.damageState("reads", new StateMachine.StateMachineError({ reason: "Io", message: "the disk is gone" }))
      yield* passing(Effect.flip(read(members[0]!, "k3", "stale")))
      const reason = yield* passing(Effect.flip(dkv.stopped))
      assert.include(reason.message, "the disk is gone")
      const status = yield* dkv.status
      assert.deepStrictEqual([status.role, status.leader], ["Learner", Option.none()])
      const refused = yield* passing(Effect.flip(write(members[0]!, "late", "no")))
      assert.match(refused.message, /dkv-0 has stopped: .*the disk is gone/)
      assert.strictEqual((yield* passing(Effect.flip(client.get("k3")))).reason, "Unavailable")
      const [, other] = members
      yield* until(Effect.map(
        Effect.flatMap(services(other!), ({ dkv }) => dkv.status),
        ({ leader }) => Option.isSome(leader) && leader.value !== dkv.memberId
      ))
      assert.deepStrictEqual(yield* passing(read(other!, "k3")), ["v3"])
    }))

  it.effect("does not stop a member if it only occurs in a read for another member", () =>
    Effect.gen(function*() {
      const { disks, fetch, members } = yield* founded(names)
      const { dkv } = yield* services(members[0]!)
      const stopped = yield* Effect.forkChild(Effect.flip(dkv.stopped), { startImmediately: true })
      disks[0]!.memory.fail("read", 1)
      assert.match(yield* fetch("dkv-0:2380"), /dkv-0 cannot read its log: /)
      yield* TestClock.adjust("10 seconds")
      assert.isTrue(yield* isBack(members[0]!, 3))
      assert.isUndefined(stopped.pollUnsafe())
    }))

  it.effect("stops a member whose log cannot be opened while its damaged state is replaced, and it keeps its id", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(names)
      const before = idOf(disks[2]!)
      yield* stop(members[2]!)
      disks[2]!.damageState("all")
      const { parts } = disks[2]!
      const full = new LogStore.LogStoreError({ reason: "Full", message: "no space left" })
      let opened = 0
      const log: NonNullable<typeof parts.log> = (record) =>
        Layer.suspend(() => ++opened === 2 ? Layer.effect(LogStore.LogStore, Effect.fail(full)) : parts.log!(record))
      disks[2] = { ...disks[2]!, parts: { ...parts, log } }
      const member = yield* again(2)
      yield* until(isUp(member))
      const { dkv } = yield* services(member)
      assert.include((yield* passing(Effect.flip(dkv.stopped))).message, "no space left")
      assert.strictEqual(idOf(disks[2]!), before)
    }))

  it.effect("stops a member that cannot open its data", () =>
    Effect.gen(function*() {
      const { again, disks, members } = yield* founded(["dkv-0"])
      yield* stop(members[0]!)
      disks[0]!.memory.fail("open", 100)
      const member = yield* again(0)
      yield* until(isUp(member))
      assert.isTrue(Exit.isFailure(member.fiber.pollUnsafe()!))
    }))
})
