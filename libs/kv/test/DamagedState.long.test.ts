/** A store with some rows that cannot be read. */
import type { StateMachine } from "@dkv/raft"
import { Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option, Stream } from "effect"
import * as Command from "../src/command/Command.ts"
import * as Layout from "../src/format/Layout.ts"
import * as Limits from "../src/Limits.ts"
import { del, open, put, range, text } from "./Harness.ts"
import { MapStorage } from "./MapStorage.ts"
import { historyKeys } from "./State.ts"

const damage = new Storage.StorageError({ reason: "Corrupt", message: "a checksum is wrong" })

/**
 * A storage that fails if one of the rows in `rotten` is read. Like RocksDB, it also reads the row after the last one of
 * a scan, even if that is outside of the range.
 */
const rotting = (storage: MapStorage, rotten: Set<string>): Storage.Storage["Service"] => {
  const { service } = storage
  const guarded = (reader: Storage.Reader): Storage.Reader => ({
    get: (key) => rotten.has(text(key)) ? Effect.fail(damage) : reader.get(key),
    getMany: (keys) => keys.some((key) => rotten.has(text(key))) ? Effect.fail(damage) : reader.getMany(keys),
    scan: Effect.fnUntraced(function*(options) {
      const rows = yield* reader.scan(options)
      const further = options.reverse === true ? { from: new Uint8Array(0) } : { to: Layout.endOfAll }
      const touched = yield* reader.scan({ ...options, ...further, limit: rows.length + 1, bytesMax: Infinity })
      return touched.some(({ key }) => rotten.has(text(key))) ? yield* damage : rows
    })
  })
  return { ...service, ...guarded(service), snapshot: Effect.map(service.snapshot, guarded) }
}

const large = (letter: string) => letter.repeat(5000)

/** Each change is in a separate batch, so that each has its own history row. */
const filledAt = Effect.fnUntraced(function*(level: number) {
  const storage = new MapStorage()
  const rotten = new Set<string>()
  const kv = yield* open(rotting(storage, rotten), { cacheBytesMax: 0, level })
  for (const letter of "abcdefgh") yield* kv.apply([put("often", large(letter))])
  yield* kv.apply([put("once", large("x"))])
  yield* kv.apply([put("small", "1")])
  return { storage, rotten, kv }
})

type Machine = StateMachine.StateMachine["Service"]

/** Replaces the state of `target` by a snapshot from `reader`. */
const send = (reader: Machine["snapshot"], target: Machine) =>
  Effect.scoped(Effect.gen(function*() {
    const writer = yield* target.install
    const { read } = yield* reader
    let cursor = Option.some<Uint8Array>(new Uint8Array(0))
    while (Option.isSome(cursor)) {
      const { data, next } = yield* read(cursor.value)
      yield* writer.write(data)
      cursor = next
    }
    yield* writer.commit
  }))

const copy = Effect.fnUntraced(function*(reader: Machine["snapshot"]) {
  const to = new MapStorage()
  const target = yield* open(to, { cacheBytesMax: 0 })
  yield* send(reader, target.machine)
  return { to, target }
})

for (const level of [1, 2]) {
  describe(`a damaged store at level ${level}`, () => {
    const filled = () => filledAt(level)
    // The first write at a level still has the old layout.
    const historyKey = (main: number) =>
      text(Layout.historyKey({ main, sub: 0, position: level === 1 || main === 2 ? 0 : Layout.shortBit }))

    it.effect("refuses to read an old revision that a snapshot has left out, and reads the others", () =>
      Effect.gen(function*() {
        const { kv, storage } = yield* filled()
        storage.rows.delete(historyKey(5))
        const at = (revision: number) =>
          Effect.map(
            kv.reader.read([{ ...range("often", "p"), details: { revision } }]),
            ([result]) => result!._tag === "Range" ? text(result!.kvs[0]!.value)[0] : result!.reason
          )
        assert.deepStrictEqual(yield* Effect.forEach([5, 6], at), ["Compacted", "e"])
        yield* kv.applyBytes([Command.encodeCompaction(5)])
        assert.deepStrictEqual(yield* Effect.forEach([5, 6], at), ["Compacted", "e"])
      }))

    it.effect("serves the keys that it can read, and names the key that it cannot read", () =>
      Effect.gen(function*() {
        const { kv, rotten } = yield* filled()
        rotten.add(historyKey(10))
        assert.include(yield* kv.show(range("often")), "often=hhh")
        assert.strictEqual(yield* kv.show(range("small")), "small=1@11/11/1")
        for (const op of [range("once"), range("a", "z")]) {
          const error = yield* Effect.flip(kv.show(op))
          assert.strictEqual(error.reason, "Corrupt")
          assert.include(error.message, `the value of key "once" cannot be read`)
        }
        yield* kv.apply([put("once", "again")])
        assert.include(yield* kv.show(range("a", "z")), "once=again")
      }))

    it.effect("is sent without old revisions that cannot be read, and with everything else", () =>
      Effect.gen(function*() {
        const { kv, rotten, storage } = yield* filled()
        for (const main of [2, 3, 5]) rotten.add(historyKey(main))
        assert.strictEqual((yield* Effect.flip(copy(kv.machine.snapshot))).reason, "Corrupt")
        const { target, to } = yield* copy(kv.machine.salvage!)
        const expected = storage.contents().filter(([key]) => !rotten.has(key))
        assert.deepStrictEqual(to.contents(), expected)
        assert.strictEqual(to.contents().length, storage.contents().length - 3)
        assert.strictEqual(yield* target.show(range("a", "z")), yield* kv.show(range("a", "z")))
      }))

    it.effect("leaves out a damaged part of a large delete and keeps the rest of it", () =>
      Effect.gen(function*() {
        const { kv, rotten, storage } = yield* filled()
        yield* kv.apply(Array.from({ length: 200 }, (_, count) => put(`many${String(count).padStart(3, "0")}`, "1")))
        yield* kv.apply([del("many", "manz")])
        const rows = historyKeys(storage)
        assert.isAbove(rows.length, 12)
        rotten.add(rows.at(-2)!)
        const { to } = yield* copy(kv.machine.salvage!)
        assert.deepStrictEqual(to.contents(), storage.contents().filter(([key]) => !rotten.has(key)))
      }))

    it.effect(
      "is sent without an old revision that is far from the ones before it, after a compaction",
      () =>
        Effect.gen(function*() {
          const { kv, rotten, storage } = yield* filled()
          const often = Array.from({ length: 5000 }, () => put("often", ""))
          for (let revision = 11; revision < 11 + Limits.salvageStepsMax; revision += often.length) {
            yield* kv.apply(often)
          }
          for (const key of ["small", "smaller"]) yield* kv.apply([put(key, "2")])
          yield* kv.machine.flush
          // What a compaction would remove.
          for (const key of storage.rows.keys()) {
            if (key > historyKey(11) && key < historyKey(10 + Limits.salvageStepsMax)) storage.rows.delete(key)
          }
          const last = historyKeys(storage).slice(-2)
          rotten.add(last[0]!)
          const { to } = yield* copy(kv.machine.salvage!)
          assert.deepStrictEqual(to.contents(), storage.contents().filter(([key]) => !rotten.has(key)))
        })
    )

    it.effect("is not sent when a present value is damaged, and the message names its key", () =>
      Effect.gen(function*() {
        const { kv, rotten } = yield* filled()
        rotten.add(historyKey(10))
        const error = yield* Effect.flip(copy(kv.machine.salvage!))
        assert.strictEqual(error.reason, "Corrupt")
        assert.include(error.message, `the value of key "once" is damaged: write that key again`)
        yield* kv.apply([put("once", "again")])
        const { target } = yield* copy(kv.machine.salvage!)
        assert.include(yield* target.show(range("once")), "once=again")
      }))

    it.effect("is replaced by a snapshot, even after a write of it has failed for damage", () =>
      Effect.gen(function*() {
        const { kv } = yield* filled()
        const to = new MapStorage()
        let isDamaged = false
        const target = yield* open({
          ...to.service,
          write: (batch) => isDamaged ? Effect.fail(damage) : to.service.write(batch)
        })
        yield* target.apply([put("a", "1")])
        isDamaged = true
        yield* target.apply([put("a", "2")])
        assert.strictEqual((yield* Effect.flip(target.machine.flush)).reason, "Corrupt")
        assert.strictEqual((yield* Effect.flip(target.apply([put("a", "3")]))).reason, "Corrupt")
        yield* send(kv.machine.snapshot, target.machine)
        isDamaged = false
        yield* target.apply([put("a", "4")])
        yield* target.machine.flush
        assert.include(yield* target.show(range("small")), "small=1")
        assert.include(yield* target.show(range("a")), "a=4")
      }))

    it.effect("applies commands again after a snapshot has replaced it, however much it had not written", () =>
      Effect.gen(function*() {
        const { kv } = yield* filled()
        const to = new MapStorage()
        const target = yield* open(to)
        to.gate.closeUnsafe()
        const value = "x".repeat(Limits.valueBytesMax)
        for (let bytes = 0; bytes <= Limits.pendingBytesMax; bytes += value.length) {
          yield* target.apply([put("a", value)])
        }
        to.failure = damage
        to.gate.openUnsafe()
        assert.strictEqual((yield* Effect.flip(target.machine.flush)).reason, "Corrupt")
        to.failure = undefined
        yield* send(kv.machine.snapshot, target.machine)
        const applying = yield* Effect.forkChild(target.apply([put("a", "1")]))
        for (let i = 0; i < 100; i++) yield* Effect.yieldNow
        assert.isDefined(applying.pollUnsafe())
      }))

    it.effect("shows no older revision than before while it catches up after an older snapshot", () =>
      Effect.gen(function*() {
        const { kv } = yield* filled()
        const target = yield* open(new MapStorage())
        yield* send(kv.machine.snapshot, target.machine)
        yield* target.apply([put("small", "2")])
        yield* target.apply([put("small", "3")])
        yield* send(kv.machine.snapshot, target.machine)
        for (const op of [range("small"), range("s", "t")]) {
          const reading = yield* Effect.forkChild(target.show(op))
          for (let i = 0; i < 100; i++) yield* Effect.yieldNow
          assert.isUndefined(reading.pollUnsafe())
          yield* target.apply([put("small", "2")])
          yield* target.apply([put("small", "3")])
          assert.include(yield* Fiber.join(reading), "small=3")
          yield* send(kv.machine.snapshot, target.machine)
        }
      }))

    it.effect("sends no older backup than what readers have seen, while it catches up after an older snapshot", () =>
      Effect.gen(function*() {
        const { kv } = yield* filled()
        const target = yield* open(new MapStorage())
        yield* send(kv.machine.snapshot, target.machine)
        yield* target.apply([put("small", "2")])
        yield* send(kv.machine.snapshot, target.machine)
        const backup = target.reader.backup!({ member: "m", version: "1" })
        const saving = yield* Effect.forkChild(Stream.runCollect(backup))
        for (let i = 0; i < 100; i++) yield* Effect.yieldNow
        yield* target.apply([put("small", "2")])
        assert.include(text(Buffer.concat(yield* Fiber.join(saving))), `"revision":${yield* target.reader.revision}`)
      }))
  })
}
