/** Leases in the state machine, against a model. */
import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import * as Command from "../../src/command/Command.ts"
import { Limits } from "../../src/index.ts"
import * as LeaseTable from "../../src/lease/LeaseTable.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import { bytes, type Machine, open, range, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice } from "../Model.ts"

const transaction = (...success: ReadonlyArray<Operation.Step>): Uint8Array =>
  Command.encodeTransaction({ _tag: "Transaction", conditions: [], success, failure: [] })

const put = (
  key: string,
  lasting: { readonly lease?: Operation.LeaseId; readonly ttl?: number } = {}
): Operation.Step => ({
  _tag: "Put",
  key: bytes(key),
  value: bytes(`of ${key}`),
  ...lasting
})
const grant = (id: Operation.LeaseId, ttlMillis = 5000): Operation.Step => ({ _tag: "Grant", id, ttlMillis })
const revoke = (id: Operation.LeaseId): Operation.Step => ({ _tag: "Revoke", id })

const indexOf = (kv: Machine, id: Operation.LeaseId): number => kv.reader.leases!()!.get(id)?.index ?? 0
const timedIds = (kv: Machine): ReadonlyArray<Operation.LeaseId> =>
  [...kv.reader.leases!()!.ids].filter((id) => LeaseTable.isTimed(id))
const keysOf = (kv: Machine, id: Operation.LeaseId): ReadonlyArray<string> =>
  [...kv.reader.leases!()!.get(id)?.keys ?? []].sort()
const keys = (kv: Machine) =>
  Effect.map(
    kv.reader.read([range("\0", "\0")]),
    ([all]) => all?._tag === "Range" ? all.kvs.map(({ key }) => text(key)) : []
  )

/** The reason of a refusal, or the number of deleted keys of each step. */
const outcomeOf = (outcome: Uint8Array): unknown => {
  const result = Outcome.decodeTransaction(outcome)
  return result._tag !== "Transaction"
    ? result.reason
    : result.results.map((step) => step._tag === "Delete" ? step.deleted : step._tag)
}

describe("leases", () => {
  it.effect("end with their keys, in one revision", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const outcomes = yield* kv.applyBytes([
        transaction(grant(7), put("a", { lease: 7 }), put("b", { lease: 7 }), put("c")),
        transaction(put("d", { lease: 8 })),
        transaction(grant(7)),
        transaction(put("b")),
        transaction(revoke(7)),
        transaction(revoke(7))
      ])
      assert.deepStrictEqual(outcomes.map(outcomeOf), [
        ["Grant", "Put", "Put", "Put"],
        "LeaseNotFound",
        "LeaseExists",
        ["Put"],
        [1],
        "LeaseNotFound"
      ])
      assert.deepStrictEqual(yield* keys(kv), ["b", "c"])
      assert.strictEqual(yield* kv.reader.revision, 4)
    }))

  it.effect("are ended by the leader of the entry's term only, and never a later one with the same id", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.applyBytes([transaction(grant(7), put("a", { lease: 7 }))])
      const first = indexOf(kv, 7)
      yield* kv.applyBytes([Command.encodeExpiry(2, 7, first), Command.encodeExpiry(1, 7, first + 1)])
      assert.deepStrictEqual(yield* keys(kv), ["a"])
      yield* kv.applyBytes([transaction(revoke(7)), transaction(grant(7), put("a", { lease: 7 }))])
      yield* kv.applyBytes([Command.encodeExpiry(1, 7, first)])
      assert.deepStrictEqual(yield* keys(kv), ["a"])
      yield* kv.applyBytes([Command.encodeExpiry(1, 7, indexOf(kv, 7))])
      assert.deepStrictEqual(yield* keys(kv), [])
      assert.strictEqual(kv.reader.leases!()!.size, 0)
    }))

  it.effect("of keys with a time to live end by the clock in the log, not before", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const leases = kv.reader.leases!()
      yield* kv.applyBytes([
        Command.encodeClock(1, 100),
        transaction(put("a", { ttl: 2 }), put("b", { ttl: 2 }), put("c", { ttl: 5 })),
        transaction(put("b"))
      ])
      const expire = Effect.suspend(() =>
        kv.applyBytes(timedIds(kv).map((id) => Command.encodeExpiry(1, id, indexOf(kv, id))))
      )
      for (const [clock, expected] of [[103, "abc"], [104, "bc"], [106, "bc"], [107, "b"]] as const) {
        yield* kv.applyBytes([Command.encodeClock(1, clock), Command.encodeClock(2, 1000), Command.encodeClock(1, 50)])
        yield* expire
        assert.strictEqual((yield* keys(kv)).join(""), expected, `at ${clock}`)
      }
      assert.strictEqual(leases!.clock, 107)
    }))

  it.effect("end with the newest rows of their keys, although a read has cached older ones meanwhile", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      yield* Effect.scoped(Effect.gen(function*() {
        const kv = yield* open(storage)
        yield* kv.applyBytes([transaction(grant(7), put("a", { lease: 7 }), put("b", { lease: 7 }))])
        yield* kv.machine.flush
      }))
      const kv = yield* open(storage, { index: 1 })
      // The batch waits for the row of b, and the read brings back that of a.
      const slow = storage.answers = Latch.makeUnsafe(false)
      const batch = [transaction(put("a", { lease: 7 })), transaction(revoke(7))]
      const applying = yield* Effect.forkChild(kv.applyBytes(batch), { startImmediately: true })
      for (let turn = 0; turn < 10; turn++) yield* Effect.yieldNow
      storage.answers = Latch.makeUnsafe(true)
      yield* kv.reader.read([range("a")])
      slow.openUnsafe()
      yield* Fiber.join(applying)
      yield* kv.applyBytes([transaction(put("a"))])
      assert.strictEqual(yield* kv.show(range("a")), "a=of a@5/5/1")
    }))

  it.effect("count their keys exactly, however commands are divided into batches", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const keys = Array.from({ length: Limits.leaseKeysMax }, (_, at) => put(`key ${at}`, { lease: 7 }))
      const parts = Array.from({ length: keys.length / 1000 }, (_, at) => keys.slice(at * 1000, at * 1000 + 1000))
      yield* kv.applyBytes([transaction(grant(7)), ...parts.map((part) => transaction(...part))])
      const outcomes = yield* kv.applyBytes([
        transaction({ _tag: "Delete", key: bytes("key 0"), end: new Uint8Array(0) }),
        transaction(put("new", { lease: 7 })),
        transaction(put("one more", { lease: 7 }))
      ])
      assert.deepStrictEqual(outcomes.map(outcomeOf), [[1], ["Put"], "LeaseFull"])
    }))

  it.effect("refuse more keys than one of them may have, and use another one for keys with a time to live", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.applyBytes([transaction(grant(7))])
      const fill = (lasting: { readonly lease?: Operation.LeaseId; readonly ttl?: number }) => {
        const steps = Array.from(
          { length: Limits.leaseKeysMax },
          (_, at) => put(`${Object.keys(lasting)[0]} ${at}`, lasting)
        )
        return Array.from(
          { length: steps.length / 1000 },
          (_, at) => transaction(...steps.slice(at * 1000, at * 1000 + 1000))
        )
      }
      yield* kv.applyBytes(fill({ lease: 7 }))
      yield* kv.applyBytes(fill({ ttl: 3 }))
      const [refused, taken] = yield* kv.applyBytes([
        transaction(put("one more", { lease: 7 })),
        transaction(put("one more", { ttl: 3 }))
      ])
      assert.strictEqual(outcomeOf(refused!), "LeaseFull")
      assert.deepStrictEqual(outcomeOf(taken!), ["Put"])
      assert.strictEqual(kv.reader.leases!()!.timedSize, 2)
    }))

  it.effect("agree with a model, whatever is in memory, and after a restart", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 20; seed++) {
        const dice = new Dice(seed)
        const storage = new MapStorage()
        let kv = yield* open(storage, { level: 3, cacheBytesMax: dice.pick([2000, Limits.cacheBytesMax]) })
        let index = 0
        const owners = new Map<string, Operation.LeaseId>()
        const leases = new Map<Operation.LeaseId, true>()
        let clock = 0
        const end = (id: Operation.LeaseId) => {
          leases.delete(id)
          for (const [key, owner] of owners) if (owner === id) owners.delete(key)
        }
        const step = (key: string): Operation.Step => {
          // One wide id has the digits of a lease of keys with a time to live.
          const id = dice.pick([1, 2, -2n, 2n ** 52n + 64n * 5n, 2n ** 63n - 1n])
          switch (dice.roll(6)) {
            case 0:
              leases.set(id, true)
              return grant(id)
            case 1:
              end(id)
              return revoke(id)
            case 2: {
              const ttl = 1 + dice.roll(3)
              owners.set(key, -(clock + ttl + 2))
              return put(key, { ttl })
            }
            case 3:
              owners.delete(key)
              return { _tag: "Delete", key: bytes(key), end: new Uint8Array(0) }
            case 4:
              owners.set(key, id)
              return put(key, { lease: id })
            default:
              owners.set(key, 0)
              return put(key)
          }
        }
        for (let round = 0; round < 80; round++) {
          const batch: Array<Uint8Array> = []
          for (let count = dice.roll(6); count >= 0; count--) {
            // The transaction is refused as a whole if one of its steps is.
            const before = { owners: new Map(owners), leases: new Map(leases) }
            const steps: Array<Operation.Step> = []
            let isRefused = false
            for (const key of ["a", "b", "c", "d"].slice(dice.roll(4))) {
              const held = new Set(leases.keys())
              const next = step(key)
              if (next._tag === "Grant") isRefused ||= held.has(next.id)
              if (next._tag === "Revoke") isRefused ||= !held.has(next.id)
              if (next._tag === "Put" && next.lease !== undefined) isRefused ||= !held.has(next.lease)
              steps.push(next)
            }
            if (isRefused) {
              owners.clear()
              leases.clear()
              for (const [key, owner] of before.owners) owners.set(key, owner)
              for (const id of before.leases.keys()) leases.set(id, true)
            }
            batch.push(transaction(...steps))
          }
          yield* kv.applyBytes(batch)
          index += batch.length
          if (dice.roll(3) === 0) {
            clock++
            yield* kv.applyBytes([Command.encodeClock(1, clock)])
            const due = timedIds(kv)
            yield* kv.applyBytes(due.map((id) => Command.encodeExpiry(1, id, indexOf(kv, id))))
            index += 1 + due.length
            for (const [key, owner] of owners) {
              if (typeof owner === "number" && owner < 0 && -owner <= clock) owners.delete(key)
            }
          }
          if (dice.roll(10) === 0) {
            yield* kv.machine.flush
            kv = yield* open(storage, { level: 3, cacheBytesMax: 2000, index })
          }
          const at = `seed ${seed}, round ${round}`
          assert.deepStrictEqual(yield* keys(kv), [...owners.keys()].sort(), at)
          const held = [...kv.reader.leases!()!.ids].filter((id) => !LeaseTable.isTimed(id)).sort()
          assert.deepStrictEqual(held, [...leases.keys()].sort(), at)
          for (const id of held) {
            assert.deepStrictEqual(
              keysOf(kv, id),
              [...owners].flatMap(([key, owner]) => owner === id ? [key] : []).sort(),
              at
            )
          }
        }
      }
    }))
})
