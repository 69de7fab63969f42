/** The limit of an application's own store. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import * as DiskLimit from "@dkv/shards/storage/space/DiskLimit"
import { Layout } from "@dkv/shards/storage/Layout"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const gibibyte = 1024 ** 3

const open = Effect.gen(function*() {
  const { client } = yield* Runners.make
  yield* Runners.until(client.status, ({ level = 1, spaceBytes }) => level >= 3 && spaceBytes !== undefined)
  /** A replica looks at its disk. Returns the limit after that. Sizes are in GiB. */
  const look = Effect.fnUntraced(function*(name: string, free: number, used = 0) {
    const disk = { name, diskBytes: 0, diskFreeBytes: free * gibibyte, spaceBytes: used * gibibyte }
    const status = Effect.map(client.status, (found) => ({ ...found, ...disk }))
    yield* DiskLimit.adjust({ client: { ...client, status }, layout: new Layout("actors/") })
    yield* Effect.sleep(1000)
    return (yield* client.clusterSettings()).spaceBytesMax! / gibibyte
  })
  return { client, look }
})

test(
  "the limit is a third of the disk, but does not fall below what the store needs",
  Effect.fnUntraced(function*() {
    const { client, look } = yield* open
    assert.deepStrictEqual([yield* look("a", 300), yield* look("a", 290), yield* look("a", 30, 4)], [100, 100, 10])
    assert.deepStrictEqual([yield* look("a", 9, 4), yield* look("a", 9, 5), yield* look("a", 4, 3.5)], [5, 5, 3.75])
    assert.strictEqual((yield* client.clusterSettings()).historyRevisions, 100_000)
  })
)

test(
  "the limit follows the disk as soon as the member has measured it",
  Effect.fnUntraced(function*() {
    const { client } = yield* open
    const disk: { diskFreeBytes?: number } = {}
    const status = Effect.map(client.status, (found) => ({ ...found, name: "a", diskBytes: 0, ...disk }))
    yield* Effect.forkScoped(DiskLimit.run({ client: { ...client, status }, layout: new Layout("actors/") }))
    yield* Effect.sleep(10_000)
    disk.diskFreeBytes = 3 * gibibyte
    yield* Effect.sleep(5000)
    assert.strictEqual((yield* client.clusterSettings()).spaceBytesMax, gibibyte)
  })
)

test(
  "the settings of an operator stay, until the key of the disks is emptied",
  Effect.fnUntraced(function*() {
    const { client, look } = yield* open
    yield* look("a", 300)
    yield* client.clusterSettings({ historyRevisions: 0 })
    yield* look("a", 600)
    yield* client.clusterSettings({ spaceBytesMax: 8 * gibibyte })
    assert.deepStrictEqual([yield* look("a", 900), (yield* client.clusterSettings()).historyRevisions], [8, 0])
    yield* client.clusterSettings({ spaceBytesMax: 20 * gibibyte })
    yield* client.put("actors/disks", "")
    assert.strictEqual(yield* look("a", 900), 300)
  })
)

test(
  "the disk that a majority has counts, once each replica has noted its own",
  Effect.fnUntraced(function*() {
    const { look } = yield* open
    assert.deepStrictEqual([yield* look("a", 300), yield* look("b", 60), yield* look("c", 90)], [8, 8, 30])
    assert.strictEqual(yield* look("b", 0.01), 30, "one full disk does not lower the limit")
    assert.strictEqual(yield* look("c", 30), 10)
  }, Effect.provideService(Runners.Setup, { members: ["a", "b", "c"] }))
)

test(
  "the history gets its limit although the first process ends just after its note",
  Effect.fnUntraced(function*() {
    const { client, look } = yield* open
    const status = Effect.map(client.status, (found) => ({ ...found, diskFreeBytes: 300 * gibibyte }))
    const transact = ((request) => Effect.andThen(client.transact(request), Effect.interrupt)) as typeof client.transact
    yield* Effect.exit(DiskLimit.adjust({ client: { ...client, status, transact }, layout: new Layout("actors/") }))
    yield* look("a", 300)
    assert.strictEqual((yield* client.clusterSettings()).historyRevisions, 100_000)
  })
)
