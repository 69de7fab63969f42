/** Take-overs with the data of one survivor, with complete members and with crashes. */
import { assert, describe, it } from "@effect/vitest"
import { LogStore } from "@dkv/raft"
import { Effect, Exit, Fiber, Layer, Option } from "effect"
import { TestClock } from "effect/testing"
import { MemberRecord } from "../../src/identity/MemberRecord.ts"
import * as TakeOver from "../../src/repair/TakeOver.ts"
import { type FaultyDisk, makeFaultyDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const names = ["dkv-0", "dkv-1", "dkv-2"]
const bytes = (text: string) => new TextEncoder().encode(text)

/** Three stopped members, with one key written. */
const lost = Effect.gen(function*() {
  const { start } = yield* makeWorld
  const disks = yield* Effect.forEach(names, () => makeFaultyDisk)
  const members = yield* Effect.forEach(names, (name, at) => start(name, listOf(names), { disk: disks[at]! }))
  for (const member of members) yield* until(isUp(member))
  const { kv } = yield* services(members[0]!)
  yield* passing(kv.write([{ _tag: "Put", key: bytes("k"), value: bytes("v") }], { timeoutMillis: 5000 }))
  yield* TestClock.adjust("1 second")
  for (const member of members) yield* stop(member)
  return { disks, start: (at: number) => start(names[at]!, listOf(names), { disk: disks[at]! }), startOther: start }
})

/** dkv-1 was recovered with this list, and a new member has joined it. */
const replaced = Effect.fnUntraced(function*(listed: ReadonlyArray<string>) {
  const { disks, start, startOther } = yield* lost
  yield* takeOver(disks[1]!)
  const survivor = yield* startOther("dkv-1", listOf(listed), { disk: disks[1]! })
  yield* until(isUp(survivor))
  yield* until(isUp(yield* startOther("new", listOf(["dkv-1", "new"]), { join: ["dkv-1:2380"] })))
  const old = yield* Effect.forEach([0, 2], start)
  /** Why an old member stops. */
  const endOf = ({ ready }: Running) => Effect.flip(Effect.flatMap(ready, ({ dkv }) => dkv.stopped))
  return { disks, endOf, old, start, survivor }
})

const partsOf = ({ parts }: FaultyDisk) => ({
  log: parts.log!,
  state: parts.state!,
  mend: parts.mend!,
  setLogAside: parts.setLogAside!,
  setStateAside: parts.setStateAside!
})

const inspect = (disk: FaultyDisk) => Effect.provide(TakeOver.inspect(partsOf(disk)), disk.parts.record!)

const takeOver = (disk: FaultyDisk) =>
  Effect.flatMap(
    TakeOver.inspect(partsOf(disk)),
    (survivor) => TakeOver.run(partsOf(disk), survivor)
  ).pipe(Effect.provide(disk.parts.record!))

const recordOf = (disk: FaultyDisk) => Option.getOrThrow(disk.record())

describe("a take-over", () => {
  it.effect("gives a cluster of one with a new id and the old data", () =>
    Effect.gen(function*() {
      const { disks, start } = yield* lost
      const before = recordOf(disks[1]!)
      const clusterId = yield* takeOver(disks[1]!)
      const after = recordOf(disks[1]!)
      assert.strictEqual(after.memberId, before.memberId)
      assert.deepStrictEqual(after.clusterId, Option.some(clusterId))
      assert.notDeepEqual(after.clusterId, before.clusterId)
      assert.deepStrictEqual(after.formerClusters, Option.toArray(before.clusterId))
      const member = yield* start(1)
      yield* until(isUp(member))
      const { dkv, kv } = yield* services(member)
      const range = { key: bytes("k"), end: new Uint8Array(0), limit: 1, reverse: false }
      const [found] = yield* passing(kv.read([range], { consistency: "linearizable", timeoutMillis: 5000 }))
      assert.strictEqual(found?._tag === "Range" ? found.kvs.length : 0, 1)
      const { configuration } = yield* dkv.status
      assert.deepStrictEqual(configuration.voters, [dkv.memberId])
    }))

  it.effect("begins above an earlier one, also if it is made twice before a start", () =>
    Effect.gen(function*() {
      const now = Date.UTC(2027, 0, 1)
      yield* TestClock.setTime(now)
      const { disks, start } = yield* lost
      const revisions: Array<number> = []
      for (const [at, times] of [[0, 3], [1, 1], [0, 1], [2, 2]] as const) {
        for (let time = 0; time < times; time++) yield* Effect.andThen(TestClock.adjust(10), takeOver(disks[at]!))
        const member = yield* start(at)
        yield* until(isUp(member))
        revisions.push((yield* passing((yield* services(member)).client.put("k", "w"))).revision)
        yield* stop(member)
      }
      assert.deepStrictEqual(revisions, [...new Set(revisions)].sort((one, other) => one - other))
      assert.closeTo(revisions.at(-1)!, 1000 * now, 1e9)
    }))

  it.effect(
    "leaves the old cluster or the new one after a crash at any step, and the next start completes it",
    () =>
      Effect.gen(function*() {
        const outcomes = new Set<string>()
        for (let step = 1;; step++) {
          const { disks, start } = yield* lost
          const disk = disks[0]!
          const before = recordOf(disk)
          disk.memory.crashAt(disk.memory.steps() + step)
          const outcome = yield* Effect.exit(takeOver(disk))
          disk.memory.crash()
          yield* disk.memory.restart
          const decided = recordOf(disk)
          const isNew = Option.isSome(decided.takeOver) || decided.formerClusters.length > 0
          outcomes.add(Option.isSome(decided.takeOver) ? "decided" : isNew ? "new" : "old")
          const member = yield* start(0)
          yield* until(isUp(member))
          yield* TestClock.adjust("20 seconds")
          const { dkv } = yield* services(member)
          const { configuration, role } = yield* dkv.status
          assert.strictEqual(role === "Leader", isNew, `step ${step}`)
          assert.strictEqual(configuration.members.length, isNew ? 1 : 3, `step ${step}`)
          assert.strictEqual(dkv.clusterId === Option.getOrThrow(before.clusterId), !isNew, `step ${step}`)
          yield* stop(member)
          if (Exit.isSuccess(outcome)) break
        }
        assert.deepStrictEqual([...outcomes].sort(), ["decided", "new", "old"])
      })
  )

  for (const damage of ["log at one place", "whole log", "state"] as const) {
    it.effect(`starts from the sound part if this is damaged: ${damage}`, () =>
      Effect.gen(function*() {
        const { disks, start } = yield* lost
        const disk = disks[1]!
        const segment = "/data/log/00000000000000000001.log"
        if (damage === "state") disk.damageState("all")
        else {
          for (let at = 0; at < (damage === "whole log" ? 30 : 1); at++) {
            disk.memory.rot(segment, damage === "whole log" ? at : 500, 0x55)
          }
        }
        const files = yield* disk.disk.list("/data")
        const survivor = yield* inspect(disk)
        assert.strictEqual(survivor.damaged?.part, damage === "state" ? "state" : "log")
        assert.deepStrictEqual(yield* disk.disk.list("/data"), files, "looking puts nothing away")
        yield* takeOver(disk)
        const member = yield* start(1)
        yield* until(isUp(member))
        const { dkv, kv } = yield* services(member)
        const range = { key: bytes("k"), end: new Uint8Array(0), limit: 1, reverse: false }
        const [found] = yield* passing(kv.read([range], { consistency: "linearizable", timeoutMillis: 5000 }))
        assert.strictEqual(found?._tag === "Range" ? found.kvs.length : 0, 1)
        yield* passing(kv.write([{ _tag: "Put", key: bytes("k2"), value: bytes("v") }], { timeoutMillis: 5000 }))
        assert.deepStrictEqual((yield* dkv.status).configuration.voters, [dkv.memberId])
      }))
  }

  it.effect("keeps the damaged log if a crash comes after it was moved away", () =>
    Effect.gen(function*() {
      const { disks } = yield* lost
      const disk = disks[1]!
      for (let at = 0; at < 30; at++) disk.memory.rot("/data/log/00000000000000000001.log", at, 0x55)
      const damaged = disk.memory.content("/data/log/00000000000000000001.log")
      const parts = partsOf(disk)
      const crashing = {
        ...parts,
        setLogAside: (owner: string) => Effect.andThen(parts.setLogAside(owner), Effect.die("a crash"))
      }
      const survivor = yield* inspect(disk)
      assert.isTrue(Exit.isFailure(
        yield* Effect.exit(Effect.provide(TakeOver.run(crashing, survivor), disk.parts.record!))
      ))
      yield* Effect.provide(TakeOver.settle(parts), disk.parts.record!)
      const kept = `/data/damaged/${survivor.memberId}/log/00000000000000000001.log`
      assert.deepStrictEqual(disk.memory.content(kept), damaged)
    }))

  it.effect("does not give up a damaged log because the disk was too full to repair it", () =>
    Effect.gen(function*() {
      const { disks } = yield* lost
      const disk = disks[1]!
      disk.memory.rot("/data/log/00000000000000000001.log", 500, 0x55)
      const parts = partsOf(disk)
      const full = new LogStore.LogStoreError({ reason: "Full", message: "no space left" })
      const survivor = yield* inspect(disk)
      const outcome = yield* Effect.exit(
        Effect.provide(TakeOver.run({ ...parts, mend: () => Effect.fail(full) }, survivor), disk.parts.record!)
      )
      assert.include(String(outcome), "no space left")
      assert.notInclude(yield* disk.disk.list("/data"), "damaged")
      yield* Effect.provide(TakeOver.settle(parts), disk.parts.record!)
      assert.notInclude(yield* disk.disk.list("/data"), "damaged")
    }))

  it.effect("stops members that are started with their old data, with the reason", () =>
    Effect.gen(function*() {
      const { disks, start } = yield* lost
      yield* takeOver(disks[1]!)
      yield* until(isUp(yield* start(1)))
      const old = yield* start(0)
      yield* until(isUp(old))
      const { dkv } = yield* services(old)
      const why = yield* passing(Effect.flip(dkv.stopped))
      assert.match(why.message, /dkv-0 .* was dropped: dkv-1 has taken its cluster over.*remove its data directory/)
    }))

  it.effect("stops the survivor if the lost members return and elect a leader while it is alone", () =>
    Effect.gen(function*() {
      const { disks, start } = yield* lost
      yield* takeOver(disks[1]!)
      const survivor = yield* start(1)
      yield* until(isUp(survivor))
      const { dkv } = yield* services(survivor)
      yield* Effect.forEach([0, 2], start)
      const why = yield* passing(Effect.flip(dkv.stopped))
      assert.match(why.message, /dkv-1 is listed with members of cluster \w+, which continues the same data/)
      assert.strictEqual(recordOf(disks[1]!).rivalCluster, Option.getOrThrow(recordOf(disks[0]!).clusterId))
    }))

  it.effect("stops the lost members for good if they return after another member has joined the survivor", () =>
    Effect.gen(function*() {
      const { disks, endOf, old, start, survivor } = yield* replaced(names)
      for (const member of old) assert.include((yield* passing(endOf(member))).message, "was replaced")
      yield* passing((yield* services(survivor)).client.put("k", "later"))
      for (const member of [survivor, ...old]) yield* stop(member)

      const again = yield* start(0)
      assert.include(String(yield* passing(Effect.flip(Fiber.join(again.fiber)))), "was replaced")
      yield* Effect.andThen(stop(again), takeOver(disks[0]!))
      const { client } = yield* passing(services(yield* start(0)))
      assert.deepStrictEqual(yield* passing(client.getString("k")), Option.some("v"))
    }))

  it.effect("of a copy that does not list the other members leaves their cluster running", () =>
    Effect.gen(function*() {
      const { endOf, old } = yield* replaced(["dkv-1"])
      assert.isTrue(Option.isNone(yield* passing(Effect.timeoutOption(endOf(old[0]!), "30 seconds"))))
    }))

  it.effect("of two survivors leaves one cluster", () =>
    Effect.gen(function*() {
      const { disks, start } = yield* lost
      for (const at of [0, 1]) yield* takeOver(disks[at]!)
      const second = yield* start(1)
      yield* until(isUp(second))
      const { dkv } = yield* services(second)
      const first = yield* start(0)
      yield* until(isUp(first))
      assert.include((yield* passing(Effect.flip(dkv.stopped))).message, "continues the same data")
      yield* TestClock.adjust("10 seconds")
      yield* passing((yield* services(first)).client.put("k", "later"))
    }))

  it.effect("does not stop members that find a quorum of the old cluster, with or without a leader", () =>
    Effect.gen(function*() {
      const { disks, start } = yield* lost
      yield* takeOver(disks[1]!)
      yield* until(isUp(yield* start(1)))
      for (let round = 0; round < 4; round++) {
        const members = yield* Effect.forEach([0, 2], start)
        for (const member of members) yield* until(isUp(member))
        const all = yield* Effect.forEach(members, services)
        const stops = yield* Effect.forEach(
          all,
          ({ dkv }) => Effect.forkChild(Effect.flip(dkv.stopped), { startImmediately: true })
        )
        yield* until(Effect.map(
          Effect.forEach(all, ({ dkv }) => dkv.status),
          (found) => found.some(({ role }) => role === "Leader")
        ))
        yield* TestClock.adjust("10 seconds")
        for (const stopped of stops) assert.isUndefined(stopped.pollUnsafe())
        for (const member of members) yield* stop(member)
      }
    }))

  it.effect("is refused for an empty directory, for a damaged log and state, and for data that was being rebuilt", () =>
    Effect.gen(function*() {
      const empty = yield* Effect.flip(inspect(yield* makeFaultyDisk))
      assert.match(empty.message, /no member of a cluster here/)
      const { disks } = yield* lost
      disks[0]!.memory.rot("/data/log/00000000000000000001.log", 3, 1)
      disks[0]!.damageState("all")
      assert.match((yield* Effect.flip(inspect(disks[0]!))).message, /dkv-0 is damaged: .*0001\.log at 0.*backup/)
      const records = yield* Effect.provide(MemberRecord, disks[1]!.parts.record!)
      const rebuild = Option.some({ memberId: "00000000000000aa", reason: "rot" })
      yield* records.save({ ...recordOf(disks[1]!), rebuild })
      assert.match((yield* Effect.flip(inspect(disks[1]!))).message, /being rebuilt/)
    }))

  it.effect("is refused for a member that left", () =>
    Effect.gen(function*() {
      const { disks, start } = yield* lost
      const members = yield* Effect.forEach([0, 1, 2], start)
      for (const member of members) yield* until(isUp(member))
      yield* TestClock.adjust("5 seconds")
      const { memberId } = recordOf(disks[2]!)
      const { node } = yield* services(members[0]!)
      const leave = { _tag: "Leave", id: memberId, force: false } as const
      // A change can be refused while the one before it is being completed, and is then repeated.
      yield* until(Effect.map(Effect.exit(passing(node.changeMembership(leave))), Exit.isSuccess))
      yield* TestClock.adjust("1 second")
      for (const member of members) yield* stop(member)
      assert.match((yield* Effect.flip(inspect(disks[2]!))).message, /dkv-2 is not in the cluster any more/)
    }))

  it.effect("is refused for a witness, before its state is opened", () =>
    Effect.gen(function*() {
      const { disks } = yield* lost
      const { parts } = disks[0]!
      const records = yield* Effect.provide(MemberRecord, parts.record!)
      yield* records.save({ ...recordOf(disks[0]!), witness: true })
      const opened = Layer.effectContext(Effect.die("opened"))
      const refusal = TakeOver.inspect({ log: () => opened, state: opened }).pipe(
        Effect.provide(parts.record!),
        Effect.flip
      )
      assert.match((yield* refusal).message, /dkv-0 is a witness, which has no data/)
    }))
})
