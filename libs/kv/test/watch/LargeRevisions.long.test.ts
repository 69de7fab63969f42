/** Watches and a delete that is stored in slices. */
import type { Watch } from "@dkv/protocol"
import type { Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Command from "../../src/command/Command.ts"
import * as Limits from "../../src/Limits.ts"
import type { StateWatchStream } from "../../src/watch/Watches.ts"
import type { WatchStream } from "../../src/watch/WatchStream.ts"
import { bytes, del, open, put, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const count = 8000
const keyOf = (at: number): string => `k${String(at).padStart(5, "0")}${"-".repeat(500)}`
const keys = Array.from({ length: count }, (_, at) => keyOf(at))
const large = count + 2

/** `remove` deletes all keys in the revision `large`, and then puts `z`. `scanned` counts the bytes of scans from then on. */
const filled = Effect.gen(function*() {
  const { service } = new MapStorage()
  let scanned = 0
  const scan: Storage.Reader["scan"] = (options) =>
    Effect.tap(service.scan(options), (rows) =>
      Effect.sync(() => {
        for (const { value } of rows) scanned += value.length
      }))
  const kv = yield* open({ ...service, scan }, { level: 3, removalKeysMax: 1000 })
  yield* kv.apply(keys.map((key, at) => put(key, `${at}`)))
  const watching = (...watches: ReadonlyArray<readonly [key: string, end: string, previous?: boolean]>) => {
    const stream = kv.reader.watch!()!
    for (const [id, [key, end, previous = false]] of watches.entries()) {
      stream.begin({ id, key: bytes(key), end: bytes(end), from: 0, previous, puts: true, deletes: true })
    }
    return Effect.as(stream.next, stream)
  }
  const remove = Effect.gen(function*() {
    yield* kv.apply([del("k", "l")])
    yield* kv.apply([put("z", "")])
    scanned = 0
  })
  return { kv, watching, remove, scanned: () => scanned }
})

/** Everything up to the present revision. */
const catchUp = Effect.fnUntraced(function*(stream: StateWatchStream) {
  const all: Array<Watch.Delivery> = []
  stream.requestProgress!()
  while (all.at(-1)?._tag !== "RequestedProgress") all.push(...yield* stream.next)
  return all.filter((delivery) => delivery._tag === "Changes")
})

describe("a large revision", () => {
  it.effect("comes whole, with previous keys, before later changes and before progress", () =>
    Effect.gen(function*() {
      const { remove, watching } = yield* filled
      const stream = yield* watching(["k", "l", true], ["z", ""])
      yield* remove
      const parts = yield* catchUp(stream)
      assert.deepStrictEqual(parts.filter(({ more }) => !more), parts.slice(-2))
      assert.deepStrictEqual(parts.slice(-2).map(({ revision }) => revision), [large, large + 1])
      assert.deepStrictEqual(
        parts.slice(0, -1).flatMap(({ changes }) => changes.map((one) => text(one.kv.key) + text(one.previous!.value))),
        keys.map((key, at) => key + at)
      )
    }))

  it.effect("is read only as fast as the client takes it", () =>
    Effect.gen(function*() {
      const { remove, scanned, watching } = yield* filled
      const stream = yield* watching(["k", "l"])
      yield* remove
      yield* stream.next
      const before = scanned()
      yield* stream.next
      assert.isBelow((stream as WatchStream).queue.bytes, 3 * Limits.watchPageBytes)
      assert.isBelow(scanned() - before, 2 * Limits.watchPageBytes)
    }))

  it.effect("does not hold back the news of a stream while its outline is read", () =>
    Effect.gen(function*() {
      const { kv, remove, scanned } = yield* filled
      yield* remove
      const stream = kv.reader.watch!()!
      stream.begin({ id: 1, key: bytes("k"), end: bytes("l"), from: large, previous: false, puts: true, deletes: true })
      assert.deepStrictEqual((yield* stream.next).map(({ _tag }) => _tag), ["Begun"])
      const before = scanned()
      yield* kv.reader.watchProgress!
      assert.deepStrictEqual(yield* stream.next, [{ _tag: "Progress", revision: large + 1, except: [1] }])
      assert.isBelow(scanned() - before, Limits.wholeRevisionBytesMax + 2 * Limits.watchPageBytes)
    }))

  it.effect("is not read for a thousand streams that watch other keys, and once for all that watch one of its keys", () =>
    Effect.gen(function*() {
      const { remove, scanned, watching } = yield* filled
      const others = yield* Effect.replicateEffect(Effect.suspend(() => watching(["a", "b"], ["z", ""])), 1000)
      const one = yield* watching([keyOf(5000), ""])
      const first = yield* watching([keyOf(10), ""])
      yield* remove
      for (const parts of yield* Effect.forEach(others, catchUp, { concurrency: "unbounded" })) {
        assert.deepStrictEqual(parts.map(({ revision }) => revision), [large + 1])
      }
      assert.isBelow(scanned(), Limits.watchPageBytes)
      yield* catchUp(first)
      const before = scanned()
      assert.isBelow(before, 2 * count * keyOf(0).length)
      const parts = yield* catchUp(one)
      assert.deepStrictEqual(parts.map(({ changes, more }) => [changes.length, more]), [[1, false]])
      assert.isBelow(scanned() - before, 2 * Limits.watchPageBytes)
    }))

  it.effect("is never reported as complete if it is compacted while the client takes it", () =>
    Effect.gen(function*() {
      const { kv, remove, watching } = yield* filled
      const stream = yield* watching(["k", "l"], ["z", ""])
      yield* remove
      const taken = [...yield* stream.next]
      yield* kv.applyBytes([Command.encodeCompaction(large + 1)])
      const error = yield* Effect.flip(Effect.forever(Effect.map(stream.next, (next) => taken.push(...next))))
      assert.include(error.message, "only in part")
      assert.isTrue(taken.every((delivery) => delivery._tag === "Changes" && delivery.more))
    }))
})
