/** Ranges in a store with many pages: their results, and what they need of the storage. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import * as Command from "../../src/command/Command.ts"
import { type Kv, Limits } from "../../src/index.ts"
import { holdMillisMax } from "../../src/mvcc/Pins.ts"
import { bytes, del, open, put, range, text, turns } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model, randomDetails } from "../Model.ts"

const named = (number: number): string => `/a long prefix/${String(number).padStart(6, "0")}/${"x".repeat(60)}`

const puts = (count: number, first = 0): Array<Kv.WriteOp> =>
  Array.from({ length: count }, (_, at) => put(named(first + at), "v"))

const all = (details: Kv.RangeDetails, limit = 0): Kv.RangeOp => ({ ...range("/", "0", { limit }), details })

describe("a range", () => {
  for (const indexBytesMax of [Limits.indexBytesMax, 12_000]) {
    it.effect(
      `agrees with the model while batches are applied, with ${indexBytesMax} bytes for the index`,
      () =>
        Effect.gen(function*() {
          for (let seed = 1; seed <= 4; seed++) {
            const dice = new Dice(seed)
            const storage = new MapStorage()
            const options = { indexBytesMax, cacheBytesMax: 10_000, removalKeysMax: 16, level: 3 }
            let kv = yield* open(storage, options)
            const model = new Model()
            const key = () => named(dice.roll(400))
            const write = (): Kv.WriteOp => {
              const first = dice.roll(400)
              if (dice.roll(60) === 0) return del(named(first), named(first + dice.roll(80)))
              return dice.roll(4) === 0 ? del(key()) : put(key(), "v".repeat(dice.pick([0, 1, 2000])) + dice.roll(9))
            }
            for (let round = 0; round < 60; round++) {
              if (round % 20 === 19) kv = yield* Effect.andThen(kv.machine.flush, open(storage, options))
              const [from, to] = [key(), key()].sort() as [string, string]
              const read = range(from, to, { limit: dice.pick([0, 1, 3, 50]), reverse: dice.roll(2) === 0 })
              const reads = [{ ...read, details: randomDetails(dice, model) }, read, range(key())]
              const reading = yield* Effect.forkChild(Effect.andThen(turns(dice.roll(12)), kv.reader.read(reads)))
              for (let batch = 0; batch < 2; batch++) {
                const ops = Array.from({ length: dice.roll(20) }, write)
                assert.deepStrictEqual(yield* kv.apply(ops), ops.map((op) => model.write(op)), `seed ${seed}`)
              }
              const results = yield* Fiber.join(reading)
              const revision = results[0]!._tag === "Range" ? results[0]!.revision : 0
              const expected = reads.map((op) => ({
                ...model.read({ ...op, details: { ...op.details, revision: op.details?.revision || revision } }),
                revision
              }))
              assert.deepStrictEqual(results, expected, `seed ${seed}, round ${round}`)
            }
          }
        }),
      60_000
    )
  }

  it.effect("is read together with the others of its batch, also if they overlap", () =>
    Effect.gen(function*() {
      const { service } = new MapStorage()
      let running = 0
      let most = 0
      const scan: typeof service.scan = Effect.fnUntraced(function*(options) {
        most = Math.max(most, ++running)
        yield* turns(3)
        running--
        return yield* service.scan(options)
      })
      const kv = yield* open({ ...service, scan }, { indexBytesMax: 0, level: 3 })
      yield* kv.apply(puts(200))
      const removal = (from: number, to: number): Uint8Array =>
        Command.encodeTransaction({
          _tag: "Transaction",
          conditions: [],
          success: [{ _tag: "Delete", key: bytes(named(from)), end: bytes(named(to)) }],
          failure: []
        })
      yield* kv.applyBytes([removal(10, 20), removal(5, 15), removal(18, 25), removal(10, 20), removal(100, 180)])
      assert.strictEqual(most, 5)
      assert.deepInclude((yield* kv.reader.read([all({ countOnly: true })]))[0], { count: 100 })
    }))

  for (const reverse of [false, true]) {
    it.effect(`of a command does not wait for readers of the same gap, reverse: ${reverse}`, () =>
      Effect.gen(function*() {
        const storage = new MapStorage()
        const released = Latch.makeUnsafe()
        let isHeld = false
        const scan: typeof storage.service.scan = (options) =>
          Effect.tap(storage.service.scan(options), isHeld ? released.await : Effect.void)
        const kv = yield* open({ ...storage.service, scan }, { indexBytesMax: 4000, level: 3 })
        yield* kv.apply(puts(600))
        isHeld = true
        const readers = yield* Effect.forEach(
          Array.from({ length: 8 }),
          () => Effect.forkChild(kv.reader.read([{ ...all({ keysOnly: true }), reverse }]))
        )
        yield* turns(20)
        isHeld = false
        const removal = yield* Effect.forkChild(kv.apply([del(named(300), named(305))]))
        yield* turns(200)
        assert.isDefined(removal.pollUnsafe())
        yield* released.open
        for (const [result] of yield* Fiber.joinAll(readers)) {
          assert.lengthOf(result?._tag === "Range" ? result.kvs : [], 600)
        }
        assert.deepInclude((yield* kv.reader.read([all({ countOnly: true })]))[0], { count: 595 })
      }))
  }

  it.effect("with few keys is read together with many others, as when a runner takes its shards", () =>
    Effect.gen(function*() {
      const { service } = new MapStorage()
      let begun = 0
      let isHeld = false
      const scan: typeof service.scan = (options) => isHeld ? (begun++, Effect.never) : service.scan(options)
      const kv = yield* open({ ...service, scan }, { indexBytesMax: 0 })
      yield* kv.apply(puts(200))
      isHeld = true
      for (let at = 0; at < 200; at += 2) yield* Effect.forkChild(kv.reader.read([range(named(at), named(at + 2))]))
      yield* turns(200)
      assert.strictEqual(begun, 16)
    }))

  it.effect("finds the head of a queue without reading its deleted keys again and again", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      let scanned = 0
      const scan: typeof storage.service.scan = (options) =>
        Effect.map(storage.service.scan(options), (rows) => (scanned += rows.length, rows))
      const kv = yield* open({ ...storage.service, scan }, { indexBytesMax: 100_000, level: 3 })
      yield* kv.apply([put(".before", ""), ...puts(5000), del(named(0), named(4990))])
      for (let round = 0; round < 300; round++) {
        if (round === 50) scanned = 0
        yield* kv.apply(Array.from({ length: 50 }, (_, at) => put(`other${named(50 * round + at)}`, "")))
        yield* kv.reader.read([range(`other${named(50 * round)}`, "p")])
        if (round === 250) {
          const success = [{ _tag: "Delete", key: bytes(named(100)), end: bytes(named(4000)) }] as const
          yield* kv.applyBytes([
            Command.encodeTransaction({ _tag: "Transaction", conditions: [], success, failure: [] })
          ])
        }
        assert.include(yield* kv.show(range("/", "0", { limit: 1 })), named(4990))
      }
      assert.isBelow(scanned, 2000)
    }))

  it.effect("is counted with few reads if the index has only a part of it, also after changes", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      let scanned = 0
      const scan: typeof storage.service.scan = (options) =>
        Effect.map(storage.service.scan(options), (rows) => (scanned += rows.length, rows))
      const kv = yield* open({ ...storage.service, scan }, { indexBytesMax: 200_000 })
      yield* kv.apply(puts(10_000))
      yield* kv.apply([del(named(3000)), del(named(7000)), put(`${named(5000)}!`, "")])
      const revision = yield* kv.reader.revision
      yield* kv.apply(puts(10_000).filter((_, at) => at % 100 === 1))
      assert.deepInclude((yield* kv.reader.read([all({ countOnly: true, revision })]))[0], { count: 9999 })
      assert.isAtMost(scanned, 1024)
    }))

  it.effect("of a held revision is read after its compaction, which waits until the hold ends or is too old", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "old")])
      yield* kv.reader.hold!(Infinity)
      yield* kv.apply([put("a", "new")])
      yield* kv.applyBytes([Command.encodeCompaction(3)])
      yield* TestClock.adjust(1000)
      const old = { ...range("a"), details: { revision: 2 } }
      assert.strictEqual(yield* kv.show(old), "Compacted")
      assert.strictEqual(yield* kv.show({ ...old, isHeld: true }), "a=old@2/2/1")
      yield* TestClock.adjust(holdMillisMax)
      assert.strictEqual(yield* kv.show({ ...old, isHeld: true }), "Compacted")
    }))

  it.effect("is counted and sorted without the storage, also at an old revision and among deleted keys", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.apply(puts(6000))
      yield* kv.apply([del(named(0), named(5000)), ...puts(500, 6000), ...puts(10, 5500)])
      yield* kv.machine.flush
      const reads = storage.reads
      const [now, before, oldest, first] = yield* kv.reader.read([
        all({ countOnly: true }),
        all({ countOnly: true, revision: 5901 }),
        all({ keysOnly: true, sortBy: "createRevision", minCreateRevision: 5100 }, 1),
        all({ keysOnly: true }, 1)
      ])
      assert.deepInclude(now, { count: 1500 })
      assert.deepInclude(before, { count: 5900 })
      assert.deepStrictEqual([oldest, first].map((one) => one?._tag === "Range" && text(one.kvs[0]!.key)), [
        named(5098),
        named(5000)
      ])
      assert.strictEqual(storage.reads, reads)
    }))

  it.effect("in a transaction, and the put of a new key, need no read of the storage", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.apply(puts(1000))
      yield* kv.machine.flush
      const reads = storage.reads
      yield* kv.applyBytes([Command.encodeTransaction({
        _tag: "Transaction",
        conditions: [{ key: bytes("/"), end: bytes("0"), target: "version", relation: "=", expected: 1 }],
        success: [
          { _tag: "Put", key: bytes("new"), value: bytes("") },
          { _tag: "Delete", key: bytes(named(10)), end: bytes(named(13)) }
        ],
        failure: [{ _tag: "Range", ...range(named(1)) }]
      })])
      assert.deepInclude((yield* kv.reader.read([all({ countOnly: true })]))[0], { count: 997 })
      assert.strictEqual(storage.reads, reads)
    }))

  it.effect("in another order leaves out no key before its last one, when large values end it", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const large = "x".repeat(Limits.valueBytesMax)
      yield* kv.apply([...["a", "b", "c", "d", "e", "f"].map((key) => put(key, large)), put("g", "small")])
      const [result] = yield* kv.reader.read([{ ...range("a", "z"), details: { sortBy: "createRevision" } }])
      assert.deepStrictEqual(result?._tag === "Range" && result.kvs.map(({ key }) => text(key)), ["a", "b"])
    }))

  it.effect("keeps its revision when a compaction passes it meanwhile", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { indexBytesMax: 0 })
      yield* kv.apply([put("a", "1"), put("b", "1")])
      yield* kv.machine.flush
      const slow = storage.answers = Latch.makeUnsafe(false)
      const ranging = yield* Effect.forkChild(kv.reader.read([{ ...range("a", "c"), details: { revision: 3 } }]))
      yield* turns(20)
      storage.answers = Latch.makeUnsafe(true)
      yield* kv.apply([del("b"), put("a", "2"), put("c", "1")])
      yield* kv.applyBytes([Command.encodeCompaction(6)])
      yield* turns(200)
      slow.openUnsafe()
      const [result] = yield* Fiber.join(ranging)
      assert.deepStrictEqual(result?._tag === "Range" && result.kvs.map(({ key, value }) => text(key) + text(value)), [
        "a1",
        "b1"
      ])
    }))

  it.effect("stops reading the storage when its caller has left", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { indexBytesMax: 0 })
      yield* kv.apply(puts(10 * Limits.scanRowsMax))
      yield* kv.machine.flush
      const before = storage.reads
      const reading = yield* Effect.forkChild(kv.reader.read([all({ countOnly: true })]))
      while (storage.reads === before) yield* Effect.yieldNow
      yield* Fiber.interrupt(reading)
      yield* turns(100)
      assert.isAtMost(storage.reads - before, 2)
    }))
})
