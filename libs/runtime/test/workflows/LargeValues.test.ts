/** The rules by which a writer and a sweep of large values keep out of each other's way. */
import { Client } from "@dkv/client"
import { Dkv } from "@dkv/member"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import * as Commits from "@dkv/shards/storage/Commits"
import { Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Sweep from "@dkv/workflows/removal/ValueSweep"
import * as Uploads from "@dkv/workflows/large/Uploads"
import * as Values from "@dkv/workflows/large/Values"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"

const layout = new Layout("actors/")
const run = { entityType: "Workflow/Report", entityId: "a", shardId: { group: "default", id: 1 } }
const text = "x".repeat(1_500_000)
const row = layout.keyed(run, "deferred", "Scan")

/** `commit` stores a record with the reference, after `before`. */
const test = (
  name: string,
  body: (given: {
    readonly store: Store
    readonly reference: Values.Reference
    readonly commit: (before?: Effect.Effect<unknown, unknown>) => Effect.Effect<boolean, unknown>
    readonly parts: Effect.Effect<number, unknown>
  }) => Effect.Effect<unknown, unknown>
): void =>
  it.live(name, () =>
    Client.Client.use((client) => {
      const store = { client, layout }
      const commits = Commits.make(store, ShardLocks.none)
      const reference = Values.pack(text)!
      const put = commits.attempt(({ writes }) => void writes.set(row, Records.encode({ large: reference })))
      return body({
        store,
        reference,
        commit: (before = Effect.void) =>
          Uploads.before({ commits, store }, run, [reference], Effect.andThen(before, put)),
        parts: client.count({ prefix: layout.allParts })
      })
    }).pipe(Effect.provide(Dkv.layerMemory())))

test("a sweep leaves a value while it has a pin or a record", ({ commit, parts, store }) =>
  Effect.gen(function*() {
    const holders: Sweep.Holders = new Map()
    const sweep = Effect.andThen(Sweep.sweep(store, undefined, holders), parts)
    yield* commit(sweep)
    expect([yield* sweep, yield* sweep]).toEqual([6, 6])
    yield* store.client.delete(row)
    expect([yield* sweep, yield* store.client.count({ prefix: layout.allLarge })]).toEqual([0, 0])
  }))

test("a writer that has lost its pin commits no reference", ({ commit, parts, store }) =>
  Effect.gen(function*() {
    const endLease = Effect.gen(function*() {
      const { kvs } = yield* store.client.page({ prefix: layout.allLarge })
      yield* store.client.revokeLease(kvs.find(({ lease }) => lease !== 0)!.lease)
      yield* Sweep.sweep(store)
    })
    expect(String(yield* Effect.flip(commit(endLease)))).toContain("a large value was not stored")
    expect([yield* parts, yield* store.client.count({ prefix: row })]).toEqual([0, 0])
  }))

test("a slow sweep leaves a value that a writer has used again since its search", ({ commit, parts, store }) =>
  Effect.gen(function*() {
    yield* commit()
    yield* store.client.delete(row)
    const transact: Store["client"]["transact"] = (...given) =>
      Effect.andThen(Effect.orDie(commit()), store.client.transact(...given))
    yield* Sweep.sweep({ layout, client: { ...store.client, transact } })
    expect(yield* parts).toBe(6)
  }))

test("a caller gets a result that was swept just now, until the next compaction", ({ reference, store }) =>
  Effect.gen(function*() {
    const { revision } = yield* Effect.scoped(Uploads.upload(store, run, reference))
    yield* Sweep.sweep(store)
    const [early, late] = [{ ...reference, revision }, { ...reference, revision }]
    yield* Values.load(store, run, [early])
    expect(Values.valueOf(early) === text).toBe(true)
    yield* store.client.compact()
    expect(String(yield* Effect.exit(Values.load(store, run, [late])))).toContain("is no longer in the store")
  }))

test("it is refused while the runners have an older layout", ({ commit, parts, store }) =>
  Effect.gen(function*() {
    yield* store.client.put(layout.settings, JSON.stringify({ layout: 1, shardsPerGroup: 1, secret: "" }))
    expect(String(yield* Effect.flip(commit()))).toContain("finish their upgrade first")
    expect(yield* parts).toBe(0)
    yield* store.client.put(layout.settings, JSON.stringify({ layout: 5, shardsPerGroup: 1, secret: "" }))
    yield* commit()
    expect(yield* parts).toBeGreaterThan(0)
  }))
