import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Scheduler } from "effect"
import * as CurrentRow from "../../src/format/CurrentRow.ts"
import { History, Layout, Limits } from "../../src/index.ts"
import { open, put, range, show, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const filler = Array.from({ length: 20 }, (_, i) => put(`filler ${i}`, "x"))

const stored = Effect.fnUntraced(function*(storage: MapStorage) {
  yield* Effect.scoped(Effect.flatMap(open(storage), (kv) => kv.apply([put("a", "1"), put("b", "1")])))
  return yield* open(storage, { cacheBytesMax: 3000, indexBytesMax: 0 })
})

describe("a read at an old revision", () => {
  it.effect("does not keep the changes in memory that are stored beside a value", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.apply([put("a", "1"), put("b", "x".repeat(1000))])
      yield* kv.apply([put("a", "2")])
      yield* kv.machine.flush
      const newest = CurrentRow.decode(storage.rows.get(text(Layout.currentKey("a")))!)!
      const row = yield* History.rowAt(storage.service, newest, 3)
      const value = row!.value!
      assert.strictEqual(typeof value === "string" ? value.length : value.buffer.byteLength, 1)
    }))

  it.effect("reads few large values at once", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      const value = "v".repeat(256 * 1024)
      for (let i = 0; i < 64; i++) yield* kv.apply([put(`key ${i}`, value)])
      yield* kv.apply(Array.from({ length: 64 }, (_, i) => put(`key ${i}`, "")))
      const [result] = yield* kv.reader.read([{ ...range("k", "l"), details: { revision: 65, keysOnly: true } }])
      assert.strictEqual(result!._tag === "Range" && result!.kvs.length, 64)
      assert.isBelow(storage.bulkBytesMax, Limits.rangeBytesMax + 1024 * 1024)
    }))
})

describe("a key that is loaded ahead", () => {
  it.effect("needs no read of the storage later, also if it does not exist", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      yield* Effect.scoped(Effect.flatMap(open(storage), (kv) => kv.apply([put("a", "1")])))
      const kv = yield* open(storage, { indexBytesMax: 0 })
      yield* kv.reader.prefetch!(["a", "b"])
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      const reads = storage.reads
      yield* kv.apply([put("a", "2"), put("b", "1")])
      assert.strictEqual(storage.reads, reads)
      assert.strictEqual(yield* kv.show(range("a", "c")), "a=2@2/3/2 b=1@4/4/1")
    }))

  it.effect("has its value in memory if a read has asked for it, also if the index has the key", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      yield* Effect.scoped(Effect.flatMap(open(storage), (kv) => kv.apply([put("a", "1"), put("b", "2")])))
      const kv = yield* open(storage)
      assert.strictEqual(yield* kv.show(range("b", "c")), "b=2@3/3/1")
      yield* kv.reader.prefetchValues!(["a"])
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      const reads = storage.reads
      assert.strictEqual(yield* kv.show(range("a", "")), "a=1@2/2/1")
      assert.strictEqual(storage.reads, reads)
    }))

  it.effect("is not loaded if it is too long, or if many other loads wait for the storage", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { indexBytesMax: 0 })
      const before = storage.reads
      storage.answers = Latch.makeUnsafe(false)
      yield* kv.reader.prefetch!(["k".repeat(Limits.keyBytesMax + 1)])
      yield* kv.reader.prefetch!(Array.from({ length: Limits.prefetchKeysMax + 1 }, (_, i) => `key ${i}`))
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      assert.strictEqual(storage.reads - before, 0)
      for (let i = 0; i < 1000; i++) yield* kv.reader.prefetch!([`key ${i}`])
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      storage.answers.openUnsafe()
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      assert.strictEqual(storage.reads - before, Limits.prefetchLoadsMax)
      yield* kv.reader.prefetch!(["another"])
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      assert.strictEqual(storage.reads - before, Limits.prefetchLoadsMax + 1)
    }))

  it.effect("is still loaded after many callers were interrupted, wherever their fibers had paused", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { indexBytesMax: 0 })
      for (let i = 0; i < 6 * Limits.prefetchLoadsMax; i++) {
        const loading = Effect.andThen(Effect.void, kv.reader.prefetch!([`key ${i}`]))
        const pausing = Effect.provideService(loading, Scheduler.MaxOpsBeforeYield, 3 + i % 6)
        yield* Fiber.interrupt(yield* Effect.forkChild(pausing, { startImmediately: true }))
        for (let turn = 0; turn < 10; turn++) yield* Effect.yieldNow
      }
      const before = storage.reads
      yield* kv.reader.prefetch!(["another"])
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      assert.strictEqual(storage.reads - before, 1)
    }))

  it.effect("is not taken from the storage if it was changed in the meantime", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* stored(storage)
      const held = storage.answers = Latch.makeUnsafe(false)
      yield* kv.reader.prefetch!(["a"])
      for (let i = 0; i < 3; i++) yield* Effect.yieldNow
      storage.answers = Latch.makeUnsafe(true)
      yield* kv.apply([put("a", "2")])
      held.openUnsafe()
      for (let i = 0; i < 10; i++) yield* Effect.yieldNow
      yield* kv.apply([put("a", "3")])
      assert.strictEqual(yield* kv.show(range("a")), "a=3@2/5/3")
    }))
})

describe("a read with a slow storage", () => {
  it.effect("returns the changes that were applied in the meantime, and caches no older row", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* stored(storage)
      const held = storage.answers = Latch.makeUnsafe(false)
      const late = yield* Effect.forkChild(kv.reader.read([range("a"), range("b")]))
      for (let i = 0; i < 3; i++) yield* Effect.yieldNow
      storage.answers = Latch.makeUnsafe(true)
      yield* kv.apply([put("a", "2")])
      // Other rows push the key out of the cache before the read with its old row completes.
      for (let i = 0; i < 3; i++) yield* kv.apply(filler)
      yield* kv.machine.flush
      held.openUnsafe()
      assert.deepStrictEqual((yield* Fiber.join(late)).map(show), ["a=2@2/4/2", "b=1@3/3/1"])
      assert.strictEqual(yield* kv.show(range("a")), "a=2@2/4/2")
    }))

  it.effect("caches no value of an older change", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const large = "l".repeat(Limits.inlineValueBytesMax + 1)
      yield* Effect.scoped(Effect.flatMap(open(storage), (kv) => kv.apply([put("a", large)])))
      const kv = yield* open(storage, { indexBytesMax: 0 })
      const reads = storage.reads
      const late = yield* Effect.forkChild(kv.reader.read([range("a")]))
      while (storage.reads === reads) yield* Effect.yieldNow
      const held = storage.answers = Latch.makeUnsafe(false)
      while (storage.reads === reads + 1) yield* Effect.yieldNow
      storage.answers = Latch.makeUnsafe(true)
      yield* kv.apply([put("a", "2")])
      held.openUnsafe()
      assert.deepStrictEqual((yield* Fiber.join(late)).map(show), [`a=${large}@2/2/1`])
      assert.strictEqual(yield* kv.show(range("a")), "a=2@2/3/2")
    }))

  it.effect("returns a batch that was written between its snapshot and its result", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* stored(storage)
      storage.gate.closeUnsafe()
      yield* kv.apply([put("a", "2"), put("b", "2")])
      storage.answers.closeUnsafe()
      const late = yield* Effect.forkChild(kv.reader.read([range("a", "c")]))
      for (let i = 0; i < 3; i++) yield* Effect.yieldNow
      storage.gate.openUnsafe()
      yield* kv.machine.flush
      storage.answers.openUnsafe()
      assert.deepStrictEqual((yield* Fiber.join(late)).map(show), ["a=2@2/4/2 b=2@3/5/2"])
    }))
})

describe("the cache", () => {
  it.effect("keeps a key that is read often while others are written", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { cacheBytesMax: 8000, indexBytesMax: 0 })
      yield* kv.apply([put("hot", "1")])
      yield* kv.machine.flush
      yield* kv.show(range("hot"))
      const reads = storage.reads
      for (let i = 0; i < 100; i++) {
        yield* kv.apply([put(`new ${i}`, "x")])
        assert.strictEqual(yield* kv.show(range("hot")), "hot=1@2/2/1")
      }
      // One look-up for each new key, and none for the old one.
      assert.strictEqual(storage.reads - reads, 100)
    }))

  it.effect("has only the values of keys that were read since their last change", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      const look = Effect.fnUntraced(function*(key: string) {
        const reads = storage.reads
        return [yield* kv.show(range(key)), storage.reads - reads]
      })
      yield* kv.apply([put("a", "1"), put("b", "1")])
      yield* kv.machine.flush
      assert.deepStrictEqual(yield* look("a"), ["a=1@2/2/1", 1])
      assert.deepStrictEqual(yield* look("a"), ["a=1@2/2/1", 0])
      yield* kv.apply([put("a", "2"), put("b", "2")])
      yield* kv.machine.flush
      assert.deepStrictEqual(yield* look("a"), ["a=2@2/4/2", 0])
      assert.deepStrictEqual(yield* look("b"), ["b=2@3/5/2", 1])
      yield* kv.apply([put("a", "3")])
      yield* kv.apply([put("a", "4")])
      yield* kv.machine.flush
      assert.deepStrictEqual(yield* look("a"), ["a=4@2/7/4", 1])
    }))

  it.effect("has the value of a key that was last read from the storage", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      yield* Effect.scoped(Effect.flatMap(open(storage), (kv) => kv.apply([put("a", "1")])))
      const kv = yield* open(storage)
      assert.strictEqual(yield* kv.show(range("a")), "a=1@2/2/1")
      yield* kv.apply([put("a", "2")])
      yield* kv.machine.flush
      const reads = storage.reads
      assert.strictEqual(yield* kv.show(range("a")), "a=2@2/3/2")
      assert.strictEqual(storage.reads, reads)
    }))

  it.effect("also has absent keys", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.show(range("nothing"))
      const reads = storage.reads
      assert.strictEqual(yield* kv.show(range("nothing")), "")
      assert.strictEqual(storage.reads, reads)
      yield* kv.apply([put("nothing", "something")])
      assert.strictEqual(yield* kv.show(range("nothing")), "nothing=something@2/2/1")
    }))
})
