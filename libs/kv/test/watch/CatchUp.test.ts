/** What watches from an old revision get, and what they need of the storage. */
import type { Watch } from "@dkv/protocol"
import type { Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Command from "../../src/command/Command.ts"
import * as Limits from "../../src/Limits.ts"
import { Change } from "../../src/watch/Changes.ts"
import { ScanTurns } from "../../src/watch/ScanTurns.ts"
import { SharedReads } from "../../src/watch/SharedReads.ts"
import type { StateWatchStream } from "../../src/watch/Watches.ts"
import type { WatchStream } from "../../src/watch/WatchStream.ts"
import { bytes, chunksOf, del, install, type Machine, open, put, text, turns } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice } from "../Model.ts"

const counting = Effect.gen(function*() {
  const { gate, service } = new MapStorage()
  const read = { bytes: 0, rows: 0 }
  const scan: Storage.Reader["scan"] = (options) =>
    Effect.map(service.scan(options), (rows) => {
      for (const { value } of rows) read.bytes += value.length
      return rows
    })
  const getMany: Storage.Reader["getMany"] = (keys) => (read.rows += keys.length, service.getMany(keys))
  return { gate, kv: yield* open({ ...service, scan, getMany }, { level: 3 }), read }
})

const watch = (kv: Machine, key: string, end: string, from: number, previous = false): StateWatchStream => {
  const stream = kv.reader.watch!()!
  stream.begin({ id: 1, key: bytes(key), end: bytes(end), from, previous, puts: true, deletes: true })
  return stream
}

const changesOf = Effect.fnUntraced(function*(stream: StateWatchStream) {
  const all: Array<Watch.Delivery> = []
  stream.requestProgress!()
  while (all.at(-1)?._tag !== "RequestedProgress") all.push(...yield* stream.next)
  return all.flatMap((delivery) => delivery._tag === "Changes" ? delivery.changes : [])
})

const busy = (count: number, size: number) =>
  Array.from({ length: count }, (_, at) => put(`busy${at}`, "x".repeat(size)))

describe("watches from an old revision", () => {
  it.effect("read only the changes of their quiet key", () =>
    Effect.gen(function*() {
      const { kv, read } = yield* counting
      yield* kv.apply([put("quiet", "0"), ...busy(2000, 2000), del("quiet"), ...busy(2000, 2000), put("quiet", "1")])
      const changes = yield* changesOf(watch(kv, "quiet", "", 3))
      assert.deepStrictEqual(changes.map(({ kv }) => kv.modRevision), [2003, 4004])
      assert.deepStrictEqual(read, { bytes: 0, rows: 2 })
    }))

  it.effect.each([Limits.indexBytesMax, 2000])(
    "miss no change, with %d bytes for the index",
    (indexBytesMax) =>
      Effect.gen(function*() {
        const kv = yield* open(new MapStorage(), { indexBytesMax })
        const dice = new Dice(1)
        const changed = new Map<number, string>()
        for (let round = 0; round < 150; round++) {
          const key = dice.pick(["a", "b", "c", `d${round}`])
          const before = yield* kv.reader.revision
          yield* kv.apply([dice.roll(3) === 0 ? del(key) : put(key, "v")])
          if ((yield* kv.reader.revision) > before) changed.set(before + 1, key)
        }
        for (const from of changed.keys()) {
          const [key, end] = dice.pick([["a", "b"], ["b", "d"], ["d", "e"]] as const)
          assert.deepStrictEqual(
            (yield* changesOf(watch(kv, key, end, from))).map(({ kv }) => kv.modRevision),
            [...changed].filter(([revision, name]) => revision >= from && name >= key && name < end).map(([revision]) =>
              revision
            )
          )
        }
      })
  )

  it.effect("wait for a change that is not stored yet, and do not scan for it", () =>
    Effect.gen(function*() {
      const { gate, kv, read } = yield* counting
      yield* gate.close
      yield* kv.apply([put("quiet", "")])
      const changes = yield* Effect.forkChild(changesOf(watch(kv, "quiet", "", 2)))
      yield* Effect.andThen(turns(20), gate.open)
      assert.lengthOf(yield* Fiber.join(changes), 1)
      assert.strictEqual(read.bytes, 0)
    }))

  it.effect("of one stream and one key each begin at their own revision", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "2"), put("a", "3"), put("a", "4")])
      const stream = watch(kv, "a", "", 2)
      stream.begin({ id: 2, key: bytes("a"), end: bytes(""), from: 4, previous: false, puts: true, deletes: true })
      assert.deepStrictEqual((yield* changesOf(stream)).map(({ ids }) => ids.toSorted()), [[1], [1], [1, 2]])
    }))

  it.effect("do not take a shared page that begins after their revision", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply(busy(500, 1))
      assert.lengthOf(yield* changesOf(watch(kv, "b", "c", 202)), 300)
      assert.lengthOf(yield* changesOf(watch(kv, "b", "c", 2)), 500)
    }))

  it.effect("give the memory of a page back when it is delivered, or when their stream closes", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply(busy(1, 100_000))
      const [reading, closing] = [watch(kv, "b", "c", 2), watch(kv, "b", "c", 2)]
      const { loans } = (reading as WatchStream).store.watches
      loans.take({ changes: [new Change(1, 0, "", bytes(""), 0, Limits.streamsBytesMax - 50_000)], next: 2 })
      yield* changesOf(reading)
      assert.isFalse(loans.isFull)
      yield* closing.next
      assert.isTrue(loans.isFull)
      closing.close()
      assert.isFalse(loans.isFull)
    }))

  it.effect("get their turn although others are farther behind", () =>
    Effect.gen(function*() {
      const scans = new ScanTurns()
      const order: Array<number> = []
      const page = (first: number) =>
        scans.page(first, Effect.sync(() => (order.push(first), { changes: [], first, next: first + 1 })))
      yield* Effect.forEach(Array.from({ length: 30 }, (_, at) => at === 1 ? 1000 : at), page, { concurrency: 30 })
      assert.isBelow(order.indexOf(1000), 10)
    }))

  it.effect("are not held up by hundreds of clients that do not take the same large value", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply(busy(4, 1_000_000))
      for (let count = 0; count < 300; count++) yield* Effect.replicateEffect(watch(kv, "busy0", "", 2).next, 2)
      assert.lengthOf(yield* changesOf(watch(kv, "b", "c", 2)), 4)
    }))

  it.effect("wait with large changes while the memory for pages is full, and get small ones", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([...busy(1, 100_000), put("small", "")])
      const stream = watch(kv, "b", "c", 2) as WatchStream
      const others = { changes: [new Change(1, 0, "", bytes(""), 0, Limits.streamsBytesMax)], next: 2 }
      stream.store.watches.loans.take(others)
      const large = yield* Effect.forkChild(changesOf(stream))
      assert.lengthOf(yield* changesOf(watch(kv, "small", "", 2)), 1)
      yield* turns(50)
      assert.isUndefined(large.pollUnsafe())
      stream.store.watches.loans.giveBack(others)
      yield* TestClock.adjust(1000)
      assert.lengthOf(yield* Fiber.join(large), 1)
    }))

  it.effect("that are far apart come together in one scan", () =>
    Effect.gen(function*() {
      const scans = new ScanTurns()
      let reads = 0
      const pass = Effect.fnUntraced(function*(from: number) {
        for (let first = from; first < 200; first++) {
          yield* scans.page(first, Effect.map(turns(3), () => (reads++, { changes: [], first, next: first + 1 })))
        }
      })
      yield* Effect.forEach(Array.from({ length: 20 }, (_, at) => 190 - 10 * at), pass, { concurrency: "unbounded" })
      assert.isBelow(reads, 600)
    }))

  it.effect("share one scan, and its changes", () =>
    Effect.gen(function*() {
      const { kv, read } = yield* counting
      yield* kv.apply(busy(500, 4000))
      const streams = Array.from({ length: 20 }, (_, at) => watch(kv, "b", "c", 2 + at))
      const all = yield* Effect.forEach(streams, changesOf, { concurrency: "unbounded" })
      assert.deepStrictEqual(all.map(({ length }) => length), streams.map((_, at) => 500 - at))
      assert.strictEqual(all[0]!.at(-1)!.kv, all[19]!.at(-1)!.kv)
      assert.isBelow(read.bytes, 1.5 * 500 * 4000)
    }))
})

describe("previous keys", () => {
  const previousOf = (stream: StateWatchStream) =>
    Effect.map(changesOf(stream), (changes) => changes.map(({ previous }) => previous && text(previous.value)))

  it.effect("of one row are read by one stream at a time, and those of other rows beside it", () =>
    Effect.gen(function*() {
      const shared = new SharedReads<number>()
      let begun = ""
      const read = (name: string) => Effect.forkChild(shared.orRead(name, () => (begun += name, Effect.never)))
      const [first] = yield* Effect.forEach(["a", "a", "b", "a"], read)
      yield* turns(5)
      assert.strictEqual(begun, "ab")
      yield* Fiber.interrupt(first!)
      yield* turns(5)
      assert.strictEqual(begun, "aba")
    }))

  it.effect("that share a row take one read", () =>
    Effect.gen(function*() {
      const { kv, read } = yield* counting
      yield* kv.apply([...busy(2000, 1), del("b", "c")])
      read.rows = 0
      assert.strictEqual((yield* previousOf(watch(kv, "b", "c", 2002, true))).join(""), "x".repeat(2000))
      assert.isBelow(read.rows, 50)
    }))

  it.effect("are missing at the compacted revision, even before they are removed", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "1"), put("a", "2"), put("a", "3")])
      yield* kv.reader.hold!(1)
      yield* kv.applyBytes([Command.encodeCompaction(3)])
      assert.deepStrictEqual(yield* previousOf(watch(kv, "a", "", 3, true)), [undefined, "2"])
    }))

  it.effect("are found after a snapshot whose changes share other rows", () =>
    Effect.gen(function*() {
      const [kv, other] = [yield* open(new MapStorage()), yield* open(new MapStorage())]
      const puts = [put("b", "0"), put("a", "1"), put("a", "2")]
      const stream = watch(kv, "a", "", 0, true)
      yield* stream.next
      yield* kv.apply(puts)
      for (const one of puts) yield* other.apply([one])
      yield* turns(10)
      yield* install(kv, yield* chunksOf(other))
      assert.deepStrictEqual(yield* previousOf(stream), [undefined, "1"])
    }))
})
