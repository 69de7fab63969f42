import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { type Kv, Limits } from "../../src/index.ts"
import { leaveOut, TombstoneRuns } from "../../src/mvcc/TombstoneRuns.ts"
import { del, type Machine, open, put, range, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model } from "../Model.ts"

const name = (i: number): string => `k${String(i).padStart(5, "0")}`

/** The number of rows that reading a range requests from the storage. */
const asked = Effect.fnUntraced(function*(storage: MapStorage, kv: Machine, op: Kv.RangeOp) {
  storage.asked = []
  const shown = yield* kv.show(op)
  return { rows: storage.asked.reduce((sum, { limit }) => sum + limit, 0), first: shown.split("=")[0] }
})

describe("runs of tombstones", () => {
  it.effect("the first key of a queue, and the last of a stack, are found without reading the deleted ones", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      const first = range("k", "l", { limit: 1 })
      const last = range("k", "l", { limit: 1, reverse: true })
      yield* kv.apply(Array.from({ length: 3000 }, (_, i) => put(name(i), "")))
      yield* kv.machine.flush
      const fresh = yield* asked(storage, kv, first)
      for (let i = 0; i < 1000; i++) yield* kv.apply([del(name(i)), del(name(2999 - i))])
      yield* kv.machine.flush
      assert.isAbove((yield* asked(storage, kv, first)).rows, 1000, "found once")
      yield* asked(storage, kv, last)
      assert.deepStrictEqual(yield* asked(storage, kv, first), { rows: fresh.rows, first: name(1000) })
      assert.deepStrictEqual(yield* asked(storage, kv, last), { rows: fresh.rows, first: name(1999) })
      yield* kv.apply([put(name(500), "again")])
      const divided = yield* asked(storage, kv, first)
      assert.strictEqual(divided.first, name(500))
      assert.isAtMost(divided.rows, 3 * fresh.rows)
    }))

  it.effect("a delete of a range also reads them only once", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.apply(Array.from({ length: 5 * Limits.scanRowsMax }, (_, i) => put(name(i), "")))
      yield* kv.apply([del("k", "l")])
      yield* kv.machine.flush
      const readsOf = Effect.fnUntraced(function*(op: Kv.WriteOp) {
        const before = storage.reads
        yield* kv.apply([op])
        return storage.reads - before
      })
      assert.isAtLeast(yield* readsOf(del("k", "l")), 5)
      assert.isAtMost(yield* readsOf(del("k", "l")), 1)
    }))

  it.effect("a key that is not yet stored is visible until the batch that deletes it is complete", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      yield* kv.apply(Array.from({ length: 100 }, (_, i) => put(name(i), "")))
      yield* kv.apply([del("k", "l")])
      yield* kv.machine.flush
      storage.gate.closeUnsafe()
      yield* kv.apply([put(`${name(50)}+`, "")])
      const others = Array.from({ length: 20 }, (_, i) => del(`m${i}`, "n"))
      const deleting = yield* Effect.forkChild(kv.apply([del("k", "l"), ...others]))
      const seen = new Set<string>()
      for (let turn = 0; deleting.pollUnsafe() === undefined; turn++) {
        if (turn === 2) storage.gate.openUnsafe()
        const [result] = yield* kv.reader.read([range("k", "l")])
        assert(result?._tag === "Range")
        seen.add(`${result.kvs.length} at ${result.revision}`)
      }
      assert.isTrue(seen.delete("1 at 103"))
      seen.delete("0 at 104")
      assert.strictEqual(seen.size, 0)
    }))

  it.effect("reads agree with a model, also during batches that create keys among the deleted ones", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 10; seed++) {
        const dice = new Dice(seed)
        const storage = new MapStorage()
        const kv = yield* open(storage, { cacheBytesMax: dice.pick([3000, Limits.cacheBytesMax]) })
        const model = new Model()
        const key = () => name(dice.roll(400))
        const check = (op: Kv.RangeOp, [result]: ReadonlyArray<Kv.RangeResult>) => {
          assert(result?._tag === "Range")
          const present = Array.from(model.history[result.revision]!.keys()).sort()
            .filter((name) => name >= text(op.key) && name < text(op.end))
          if (op.reverse) present.reverse()
          const expected = present.slice(0, op.limit === 0 ? Infinity : op.limit)
          assert.deepStrictEqual(result.kvs.map((kv) => text(kv.key)), expected, `seed ${seed}`)
        }
        const write = (ops: ReadonlyArray<Kv.WriteOp>) =>
          Effect.andThen(
            Effect.sync(() => ops.map((op) => model.write(op))),
            (expected) =>
              Effect.map(kv.apply(ops), (results) => assert.deepStrictEqual(results, expected, `seed ${seed}`))
          )
        yield* write(Array.from({ length: 400 }, (_, i) => put(name(i), "")))
        for (let round = 0; round < 60; round++) {
          const reads = Array.from({ length: 3 }, () => {
            const [from, to] = [key(), key()].sort() as [string, string]
            return range(from, to, { limit: dice.roll(4), reverse: dice.roll(2) === 0 })
          })
          const fibers: Array<Fiber.Fiber<void, unknown>> = []
          for (const op of reads) {
            fibers.push(yield* Effect.forkChild(Effect.map(kv.reader.read([op]), (results) => check(op, results))))
            if (dice.roll(2) === 0) yield* Effect.yieldNow
            const [from, to] = [key(), key()].sort() as [string, string]
            yield* write([dice.roll(3) === 0 ? del(from, to) : put(key(), ""), del(key())])
          }
          for (const fiber of fibers) yield* Fiber.join(fiber)
        }
      }
    }))

  it("never include a key that was created", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const dice = new Dice(seed)
      const runs = new TombstoneRuns()
      const keys = Array.from({ length: 500 }, (_, i) => name(i))
      const free = new Set<string>()
      for (let step = 0; step < 300; step++) {
        const start = dice.roll(499)
        const end = Math.min(499, start + 1 + dice.roll(20))
        if (dice.roll(3) === 0) {
          runs.add({ from: keys[start]!, to: keys[end]! })
          for (const key of keys.slice(start, end)) free.add(key)
        } else {
          runs.created(keys[start]!)
          free.delete(keys[start]!)
        }
        assert.isAtMost(runs.list.length, Limits.tombstoneRunsMax)
        runs.list.forEach(({ from, to }, i) => assert.isTrue(from < to && (i === 0 || runs.list[i - 1]!.to < from)))
        const range = { from: keys[start]!, to: keys[Math.min(499, start + 100)]! }
        for (const reverse of [false, true]) {
          const rest = leaveOut(runs.list, range, reverse)
          for (const key of keys) {
            if (key < range.from || key >= range.to || (key >= rest.from && key < rest.to)) continue
            assert.isTrue(free.has(key), `seed ${seed}: ${key} was skipped`)
          }
        }
      }
    }
  })
})
