import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { createHash } from "node:crypto"
import type { Kv } from "../../src/index.ts"
import { del, put } from "../Harness.ts"
import { kindOf, openMember, options } from "../Member.ts"
import { Dice, Model, randomWrite } from "../Model.ts"

/** Lets time pass until the effect has ended. */
const passing = Effect.fnUntraced(function*<A, E>(effect: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(effect)
  while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(1)
  return yield* Fiber.join(fiber)
})

const hashOf = (kv: Required<Kv.Kv["Service"]>, revision: number) =>
  Effect.map(passing(kv.hash(revision, options)), (result) => result._tag === "Hash" ? result.hash : result.reason)

const many = (count: number) => Array.from({ length: count }, (_, at) => put(`k${String(at).padStart(5, "0")}`, "v"))

describe("the hash of a store", () => {
  it.effect("at a revision depends neither on batches, nor on later writes, nor on compactions", () =>
    Effect.gen(function*() {
      const [one, other] = [yield* openMember(), yield* openMember()]
      const [dice, model] = [new Dice(7), new Model()]
      const hashes = new Map<number, string>()
      const ops: Array<Kv.WriteOp> = []
      while (ops.length < 150) {
        const op = randomWrite(dice, model)
        model.write(op)
        ops.push(op)
        yield* one.machine.apply([op])
        hashes.set(model.revision, yield* hashOf(one.kv, 0))
      }
      yield* other.machine.apply(ops)
      yield* other.kv.compact(30, options)
      for (const [revision, hash] of hashes) {
        assert.strictEqual(yield* hashOf(other.kv, revision), revision < 30 ? "Compacted" : hash)
      }
      assert.strictEqual(yield* hashOf(other.kv, model.revision + 1), "FutureRevision")
      assert.strictEqual(yield* hashOf(other.kv, -1), "RevisionInvalid")
    }))

  it.effect("covers each key once, over several pages, at the revision of its beginning", () =>
    Effect.gen(function*() {
      const { kv, machine, seen } = yield* openMember()
      const puts = many(2500)
      yield* machine.apply(puts)
      const expected = createHash("sha256")
      for (const [at, { key }] of puts.entries()) {
        expected.update(`${at + 2} ${at + 2} 1 0 6 1 `).update(key).update("v")
      }
      const running = yield* Effect.forkChild(kv.hash(0, options))
      yield* Effect.repeat(Effect.yieldNow, { until: () => seen.reads === 1 })
      yield* machine.apply([del("k02000"), put("z", "")])
      assert.deepStrictEqual(yield* passing(Fiber.join(running)), {
        _tag: "Hash",
        hash: expected.update("false").digest("hex").slice(0, 32),
        hashedRevision: 2501,
        revision: 2503,
        compactedRevision: 0
      })
      assert.strictEqual(seen.reads, 3)
    }))

  it.effect("is not computed any further when the caller leaves, or after the timeout", () =>
    Effect.gen(function*() {
      const { kv, machine, seen } = yield* openMember()
      yield* machine.apply(many(5000))
      const running = yield* Effect.forkChild(kv.hash(0, options))
      yield* Effect.repeat(Effect.yieldNow, { until: () => seen.reads === 1 })
      yield* Fiber.interrupt(running)
      yield* TestClock.adjust(100)
      assert.strictEqual(seen.reads, 1)
      assert.strictEqual(kindOf(yield* Effect.flip(passing(kv.hash(0, { timeoutMillis: 2 })))), "Busy")
      assert.lengthOf(yield* hashOf(kv, 0), 32)
    }))
})
