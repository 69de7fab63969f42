import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option } from "effect"
import { History, type Kv, Limits } from "../src/index.ts"
import { bytes, del, open, put, range, text } from "./Harness.ts"
import { MapStorage } from "./MapStorage.ts"
import { stateOf } from "./State.ts"
import { Dice, Model, names, randomDetails, randomRange, randomWrite } from "./Model.ts"

describe("against a model", () => {
  for (const [title, cacheBytesMax] of [["everything", Limits.cacheBytesMax], ["next to nothing", 3000]] as const) {
    it.effect(`results and reads agree with ${title} in the cache, while writes are delayed at random`, () =>
      Effect.gen(function*() {
        for (let seed = 1; seed <= 12; seed++) {
          const dice = new Dice(seed)
          const storage = new MapStorage()
          const raisedAt = dice.roll(400)
          const indexBytesMax = dice.pick([0, Limits.indexBytesMax])
          const kv = yield* open(storage, {
            cacheBytesMax,
            indexBytesMax,
            level: (index) => index < raisedAt ? 1 : 2
          })
          yield* Effect.addFinalizer(() => Effect.sync(() => storage.gate.openUnsafe()))
          const model = new Model()
          for (let round = 0; round < 60; round++) {
            const ops = Array.from({ length: dice.roll(12) }, () => randomWrite(dice, model))
            const expected = ops.map((op) => model.write(op))
            assert.deepStrictEqual(yield* kv.apply(ops), expected, `seed ${seed}`)
            const reads = Array.from({ length: 1 + dice.roll(4) }, () => randomRange(dice))
            assert.deepStrictEqual(yield* kv.reader.read(reads), reads.map((op) => model.read(op)), `seed ${seed}`)
            if (dice.roll(2) === 0) storage.gate.closeUnsafe()
            else storage.gate.openUnsafe()
          }
        }
      }))
  }

  it.effect("ranges with details agree, at every revision, while writes are delayed at random", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 12; seed++) {
        const dice = new Dice(seed)
        const storage = new MapStorage()
        const raisedAt = dice.roll(400)
        const kv = yield* open(storage, {
          cacheBytesMax: dice.pick([3000, Limits.cacheBytesMax]),
          indexBytesMax: dice.pick([0, Limits.indexBytesMax]),
          level: (index) => index < raisedAt ? 1 : 2
        })
        const model = new Model()
        for (let round = 0; round < 60; round++) {
          storage.gate.closeUnsafe()
          const ops = Array.from({ length: dice.roll(12) }, () => randomWrite(dice, model))
          for (const op of ops) model.write(op)
          yield* kv.apply(ops)
          const reads = Array.from(
            { length: 1 + dice.roll(4) },
            () => dice.roll(4) === 0 ? randomRange(dice) : { ...randomRange(dice), details: randomDetails(dice, model) }
          )
          const found = yield* Effect.forkChild(kv.reader.read(reads))
          yield* Effect.yieldNow
          storage.gate.openUnsafe()
          assert.deepStrictEqual(yield* Fiber.join(found), reads.map((op) => model.read(op)), `seed ${seed}`)
        }
      }
    }))

  it.effect("a range in another order has its first keys, however many there are", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const value = "x".repeat(Limits.rangeBytesMax / 64)
      for (let i = 0; i < 200; i++) yield* kv.apply([put(`${(i * 37) % 200}`, value)])
      const read = (limit: number, details: Kv.RangeDetails) =>
        Effect.map(
          kv.reader.read([{ ...range("0", "a", { limit, reverse: true }), details }]),
          ([result]) => result?._tag === "Range" ? [result.more, ...result.kvs.map((kv) => kv.modRevision)] : result
        )
      assert.deepStrictEqual(yield* read(3, { sortBy: "modRevision" }), [true, 201, 200, 199])
      const [more, ...revisions] = (yield* read(0, { sortBy: "modRevision" })) as ReadonlyArray<unknown>
      assert.deepStrictEqual([more, revisions], [true, Array.from({ length: 63 }, (_, i) => 201 - i)])
    }))

  it.effect("a revision that is not there yet is refused", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "1")])
      const ahead = { ...range("a", "b"), details: { revision: 3 } }
      assert.strictEqual(yield* kv.show(ahead), "FutureRevision")
      yield* kv.apply([put("a", "2")])
      assert.strictEqual(yield* kv.show(ahead), "a=2@2/3/2")
    }))

  it.effect("a read during running batches returns one revision of all keys", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { cacheBytesMax: 2000, indexBytesMax: 0 })
      // Every batch puts all four keys, so a result that mixes two batches has different values.
      const keys = ["a", "b", "c", "d"]
      yield* kv.apply(keys.map((key) => put(key, "")))
      const writer = yield* Effect.forkChild(Effect.gen(function*() {
        for (let i = 0; i < 300; i++) {
          yield* kv.apply([del("a", "d\0"), ...keys.map((key) => put(key, String(i) + "y".repeat(1500 * (i % 2))))])
          if (i % 3 === 0) yield* Effect.yieldNow
        }
      }))
      yield* Effect.yieldNow
      let seen = 0
      while (writer.pollUnsafe() === undefined) {
        const reads = seen++ % 2 === 0
          ? keys.map((key) => range(key))
          : [range("c", "e"), range("a"), range("b"), range("a", "c")]
        const results = yield* kv.reader.read(reads)
        const values = results.flatMap((result) =>
          result._tag === "Range" ? result.kvs.map((kv) => text(kv.value)) : []
        )
        assert.strictEqual(new Set(values).size, 1)
        assert.strictEqual(new Set(results.map((result) => result._tag === "Range" && result.revision)).size, 1)
        assert.isAtLeast(values.length, 4)
      }
      yield* Fiber.join(writer)
      assert.isAbove(seen, 10)
    }))

  it.effect("the division into batches changes neither results nor stored data", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 6; seed++) {
        const dice = new Dice(seed)
        const model = new Model()
        const ops = Array.from({ length: 400 }, () => {
          const op = randomWrite(dice, model)
          model.write(op)
          return op
        })
        const run = Effect.fnUntraced(function*(size: () => number, cacheBytesMax: number) {
          const storage = new MapStorage()
          const kv = yield* open(storage, { cacheBytesMax })
          const results: Array<Kv.WriteResult> = []
          for (let start = 0; start < ops.length;) {
            const end = start + size()
            results.push(...(yield* kv.apply(ops.slice(start, end))))
            start = end
          }
          return { results, state: stateOf(storage) }
        })
        const whole = yield* run(() => 400, Limits.cacheBytesMax)
        const singly = yield* run(() => 1, 2000)
        const mixed = yield* run(() => 1 + dice.roll(20), 20_000)
        assert.deepStrictEqual(singly, whole)
        assert.deepStrictEqual(mixed, whole)
      }
    }))

  it.effect(
    "an old revision of a key is found in logarithmic time, across deletes and creations",
    () =>
      Effect.gen(function*() {
        for (let seed = 1; seed <= 3; seed++) {
          const dice = new Dice(seed)
          const storage = new MapStorage()
          const kv = yield* open(storage, { cacheBytesMax: 3000, level: (index) => index < 100 * seed ? 1 : 2 })
          const model = new Model()
          for (let round = 0; round < 60; round++) {
            const ops = Array.from({ length: 10 }, () => {
              const op = dice.roll(3) === 0 ? put("k1", String(round)) : randomWrite(dice, model)
              model.write(op)
              return op
            })
            yield* kv.apply(ops)
          }
          for (let revision = 1; revision <= model.revision; revision++) {
            for (const name of names) {
              const reads = storage.reads
              const found = yield* History.find(storage.service, bytes(name), revision)
              assert.deepStrictEqual(found, model.at(name, revision), `seed ${seed} ${name} at ${revision}`)
              assert.isAtMost(storage.reads - reads, 2 * Math.ceil(Math.log2(model.revision)) + 2)
            }
          }
        }
      }),
    60_000
  )

  it.effect("keys that were put since an old revision cost few reads", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.apply([put("k0", "old"), put("gone", ""), del("gone")])
      const names = Array.from({ length: 2000 }, (_, i) => `k${i}`)
      for (let round = 0; round < 3; round++) yield* kv.apply(names.map((name) => put(name, `${round}`)))
      yield* kv.apply([put("gone", "again")])
      yield* kv.machine.flush
      const reads = storage.reads
      assert.strictEqual(yield* kv.show({ ...range("a", "z"), details: { revision: 4 } }), "k0=old@2/2/1")
      assert.isAtMost(storage.reads - reads, 12)
    }))

  it.effect("the oldest of many thousand changes is found with a few dozen reads", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      for (let i = 0; i < 20; i++) yield* kv.apply(Array.from({ length: 1000 }, (_, j) => put("k", `${i * 1000 + j}`)))
      for (const revision of [2, 3, 777, 10_000, 19_999, 20_001]) {
        const reads = storage.reads
        const found = yield* History.find(storage.service, bytes("k"), revision)
        assert(Option.isSome(found))
        assert.strictEqual(text(found.value.value), String(revision - 2))
        assert.strictEqual(found.value.version, revision - 1)
        assert.isAtMost(storage.reads - reads, 31)
      }
    }))
})
