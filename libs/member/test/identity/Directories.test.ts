/**
 * A data directory is used for the wrong member. Number 33 of the historic bugs in `tools/e2e/test/known/Bugs.md`
 * (dragonboat's deployment id, etcd's "cluster ID mismatch").
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Option } from "effect"
import { type Disk, makeDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const names = ["dkv-0", "dkv-1", "dkv-2"]
const bytes = (text: string) => new TextEncoder().encode(text)

const write = (member: Running, key: string) =>
  Effect.gen(function*() {
    const { kv } = yield* services(member)
    return yield* kv.write([{ _tag: "Put", key: bytes(key), value: bytes(key) }], { timeoutMillis: 10_000 })
  })

const keys = (member: Running) =>
  Effect.gen(function*() {
    const { kv } = yield* services(member)
    const [result] = yield* kv.read([{ key: Uint8Array.of(0), end: Uint8Array.of(0), limit: 0, reverse: false }], {
      consistency: "linearizable",
      timeoutMillis: 10_000
    })
    return result?._tag === "Range" ? result.kvs.map((kv) => new TextDecoder().decode(kv.key)) : []
  })

/** Starts a separate cluster, writes `key` in it, and stops it. Returns the disks of its members. */
const cluster = Effect.fnUntraced(function*(key: string) {
  const { start } = yield* makeWorld
  const disks = names.map(makeDisk)
  const members = yield* Effect.forEach(names, (name, at) => start(name, listOf(names), { disk: disks[at]! }))
  for (const member of members) yield* until(isUp(member))
  yield* passing(write(members[0]!, key))
  for (const member of members) yield* stop(member)
  return disks
})

const clusterOf = (disk: Disk) => Option.getOrThrow(Option.getOrThrow(disk.record()).clusterId)

describe("a data directory in the wrong place", () => {
  it.effect("#33: a member that is started with the directory of another one is refused, and the message has both names", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const disk = makeDisk()
      yield* start("dkv-0", listOf(["dkv-0"]), { disk }).pipe(
        Effect.tap((member) => until(isUp(member))),
        Effect.flatMap(stop)
      )
      const wrong = yield* start("dkv-1", listOf(["dkv-1"]), { disk })
      yield* until(isUp(wrong))
      const exit = yield* Fiber.await(wrong.fiber)
      assert.isTrue(Exit.isFailure(exit))
      assert.match(String(exit), /the data belongs to member dkv-0, but this one is called dkv-1/)
    }))

  it.effect("#33: a member that is started with a directory of another cluster stops, and the others ignore its log and its votes", () =>
    Effect.gen(function*() {
      const ours = yield* cluster("ours")
      const theirs = yield* cluster("theirs")
      assert.notStrictEqual(clusterOf(ours[0]!), clusterOf(theirs[0]!))
      const { start } = yield* makeWorld
      const disks = [ours[0]!, ours[1]!, theirs[2]!]
      const members = yield* Effect.forEach(names, (name, at) => start(name, listOf(names), { disk: disks[at]! }))
      for (const member of members) yield* until(isUp(member))
      yield* passing(write(members[0]!, "more"))
      const { dkv } = yield* services(members[2]!)
      assert.strictEqual(dkv.clusterId, clusterOf(theirs[2]!))
      const stopped = yield* passing(Effect.flip(dkv.stopped))
      assert.include(stopped.message, `has the data of cluster ${clusterOf(theirs[2]!)}`)
      assert.include(stopped.message, `belong to cluster ${clusterOf(ours[0]!)}`)
      for (const member of members.slice(0, 2)) {
        assert.deepStrictEqual(yield* passing(keys(member)), ["more", "ours"])
      }
      assert.isTrue(Exit.isFailure(yield* passing(Effect.exit(keys(members[2]!)))))
      // With its own directory, it belongs to its cluster again.
      yield* stop(members[2]!)
      const back = yield* start("dkv-2", listOf(names), { disk: ours[2]! })
      yield* until(isUp(back))
      assert.deepStrictEqual(yield* passing(keys(back)), ["more", "ours"])
    }))

  it.effect("does not stop a member while some of the others do not answer, because these may be its own cluster", () =>
    Effect.gen(function*() {
      const ours = yield* cluster("ours")
      const theirs = yield* cluster("theirs")
      const { start } = yield* makeWorld
      const alone = yield* start("dkv-0", listOf(names), { disk: ours[0]! })
      const misplaced = yield* start("dkv-2", listOf(names), { disk: theirs[2]! })
      for (const member of [alone, misplaced]) yield* until(isUp(member))
      yield* passing(Effect.sleep("30 seconds"))
      const { dkv } = yield* services(misplaced)
      assert.isUndefined((yield* Effect.forkChild(dkv.stopped, { startImmediately: true })).pollUnsafe())
    }))
})
