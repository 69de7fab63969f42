/** A watch on a member that receives a snapshot gets each change once and in order, or ends as compacted. */
import type { Watch } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import * as Command from "../../src/command/Command.ts"
import * as StoredHistory from "../../src/watch/StoredHistory.ts"
import type { WatchStream } from "../../src/watch/WatchStream.ts"
import { bytes, chunksOf, del, install, type Machine, open, put, text, turns } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

/** The put at position 0 has revision 2. */
const keys = Array.from({ length: 400 }, (_, at) => at % 50 === 0 ? "quiet" : `busy${at}`)
const puts = keys.map((key) => put(key, "x".repeat(500)))
const lastRevision = keys.length + 2

/** Members apply the log in different batches, so their rows differ. */
const member = Effect.fnUntraced(function*(count: number, batch: number) {
  const kv = yield* open(new MapStorage(), { level: 3 })
  for (let at = 0; at < count; at += batch) yield* kv.apply(puts.slice(at, Math.min(count, at + batch)))
  return kv
})

const watch = (kv: Machine, key: string, from: number): WatchStream => {
  const stream = kv.reader.watch!() as WatchStream
  stream.begin({ id: 1, key: bytes(key), end: bytes("z"), from, previous: false, puts: true, deletes: true })
  return stream
}

const changesIn = (all: ReadonlyArray<Watch.Delivery>) =>
  all.flatMap((one) => one._tag === "Changes" ? one.changes.map(({ kv }) => kv) : [])

const until = Effect.fnUntraced(function*(stream: WatchStream, revision: number) {
  const all: Array<Watch.Delivery> = []
  const isLast = (one: Watch.Delivery) =>
    one._tag === "Compacted" || (one._tag === "Changes" && one.revision === revision && !one.more)
  while (!all.some(isLast)) all.push(...yield* stream.next)
  return all
})

describe.each([
  { name: "a live watch", key: "a", from: 202 },
  { name: "a watch that scans the history", key: "a", from: 2 },
  { name: "a watch that catches up from the index", key: "q", from: 2 }
])("$name", ({ from, key }) => {
  const expected = [...keys, "quiet"].flatMap((name, at) => name >= key && at + 2 >= from ? [at + 2] : [])

  it.effect.each([
    { rule: "misses no change of a newer snapshot", count: 350, compacted: 0 },
    { rule: "repeats no change after an older snapshot", count: 100, compacted: 0 },
    { rule: "ends without a gap if the snapshot lacks its next changes", count: 350, compacted: 330 }
  ])("$rule", ({ compacted, count }) =>
    Effect.gen(function*() {
      const leader = yield* member(count, 7)
      if (compacted > 0) yield* leader.applyBytes([Command.encodeCompaction(compacted)])
      yield* leader.reader.freeSpace!(false)
      const chunks = yield* chunksOf(leader)
      // The snapshot arrives at different stages of the watch.
      for (const pause of [0, 1, 2, 3, 5, 8, 12]) {
        yield* Effect.scoped(Effect.gen(function*() {
          const kv = yield* member(200, 60)
          const taking = yield* Effect.forkChild(until(watch(kv, key, from), lastRevision))
          yield* turns(pause)
          yield* kv.apply(puts.slice(200, 220))
          yield* install(kv, chunks)
          yield* kv.apply([...puts.slice(count), put("quiet", "")])
          const all = yield* Fiber.join(taking)
          const revisions = changesIn(all).map(({ modRevision }) => modRevision)
          assert.deepStrictEqual(revisions, compacted > 0 ? expected.slice(0, revisions.length) : expected)
          if (compacted > 0) assert.deepInclude(all.at(-1), { _tag: "Compacted", revision: compacted })
        }))
      }
    }))
})

it.effect("a large revision continues after a snapshot that arrives between its parts", () =>
  Effect.gen(function*() {
    const names = Array.from({ length: 3000 }, (_, at) => `k${1000 + at}`.padEnd(2000, "x"))
    const kv = yield* member(0, 1)
    yield* kv.apply([...names.map((name) => put(name, "")), del("a", "z")])
    const revision = yield* kv.reader.revision
    const stream = watch(kv, "a", revision)
    const first: Array<Watch.Delivery> = []
    while (changesIn(first).length === 0) first.push(...yield* stream.next)
    assert.isDefined(stream.queue.partial?.rest)
    yield* install(kv, yield* chunksOf(kv))
    assert.deepStrictEqual(changesIn([...first, ...yield* until(stream, revision)]).map(({ key }) => text(key)), names)
  }))

it.effect("a read of the history is repeated if a snapshot has replaced the state meanwhile", () =>
  Effect.gen(function*() {
    const kv = yield* member(1, 1)
    const replaceOnce = yield* Effect.cached(install(kv, yield* chunksOf(yield* member(5, 1))))
    const read = Effect.tap(kv.reader.revision, replaceOnce)
    assert.strictEqual(yield* StoredHistory.read(watch(kv, "a", 2).store, read), 6)
  }))
