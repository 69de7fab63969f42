/** Puts that keep the value or the lease of their key, or increment its value, and reads of old revisions beside them. */
import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Command from "../../src/command/Command.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import * as TransactionChecks from "../../src/command/TransactionChecks.ts"
import * as TransactionLevel from "../../src/command/TransactionLevel.ts"
import { Limits } from "../../src/index.ts"
import { bytes, del, type Machine, open, put, range } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

type Put = Extract<Operation.Step, { readonly _tag: "Put" }>

const of = (...success: ReadonlyArray<Operation.Step>): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success,
  failure: []
})
const step = (key: string, options: Partial<Put>): Put => ({
  _tag: "Put",
  key: bytes(key),
  value: bytes(""),
  ...options
})
const at = (revision: number, key: string): Operation.Range => ({ _tag: "Range", ...range(key), details: { revision } })

/** The reason of a refusal, or the sum of the last step. */
const run = (kv: Machine, ...steps: ReadonlyArray<Operation.Step>) =>
  Effect.map(kv.applyBytes([Command.encodeTransaction(of(...steps))]), ([outcome]) => {
    const result = Outcome.decodeTransaction(outcome!)
    if (result._tag !== "Transaction") return result.reason
    const last = result.results.at(-1)
    return last?._tag === "Put" ? last.sum : undefined
  })

const leaseOf = (kv: Machine, key: string) =>
  Effect.map(kv.reader.read([range(key)]), ([result]) => result?._tag === "Range" ? result.kvs[0]?.lease : undefined)

const large = "x".repeat(Limits.valueBytesMax)
const opened = Effect.suspend(() => open(new MapStorage(), { level: 3 }))

describe("a put", () => {
  it.effect("keeps a stored value of any size, and changes the lease", () =>
    Effect.gen(function*() {
      const kv = yield* opened
      for (const value of ["short", "long".repeat(1000)]) {
        yield* Effect.andThen(kv.apply([del("a"), put("a", value)]), kv.machine.flush)
        yield* run(
          kv,
          { _tag: "Grant", id: value.length, ttlMillis: 5000 },
          step("a", { keepValue: true, lease: value.length })
        )
        assert.match(yield* kv.show(range("a")), new RegExp(`^a=${value}@\\d+/\\d+/2$`))
        assert.strictEqual(yield* leaseOf(kv, "a"), value.length)
      }
    }))

  it.effect("keeps its time to live, unless the transaction has deleted the key before", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { level: 3 })
      yield* run(kv, step("a", { ttl: 5 }))
      const timed = yield* leaseOf(kv, "a")
      yield* run(kv, step("a", { keepLease: true, value: bytes("5") }))
      assert.deepStrictEqual([timed! > 0, yield* leaseOf(kv, "a")], [true, timed])
      yield* run(
        kv,
        { _tag: "Delete", key: bytes("a"), end: bytes("\0") },
        step("a", { keepLease: true, increment: 1 })
      )
      yield* kv.machine.flush
      assert.strictEqual(yield* Effect.flatMap(open(storage), (again) => leaseOf(again, "a")), 0)
    }))

  it.effect("that keeps something needs its key, and refuses the whole transaction without it", () =>
    Effect.gen(function*() {
      const kv = yield* opened
      for (const options of [{ keepValue: true }, { keepLease: true }]) {
        assert.strictEqual(yield* run(kv, step("other", {}), step("a", options)), "KeyNotFound")
      }
      assert.strictEqual(yield* kv.reader.revision, 1)
    }))

  it.effect("finds no key that an earlier operation of its transaction has deleted", () =>
    Effect.gen(function*() {
      for (const gone of [{ _tag: "Delete", key: bytes("a"), end: bytes("\0") }, { _tag: "Revoke", id: 7 }] as const) {
        const kv = yield* opened
        yield* run(kv, { _tag: "Grant", id: 7, ttlMillis: 5000 }, step("n", { value: bytes("5"), lease: 7 }))
        assert.strictEqual(yield* run(kv, gone, step("n", { keepValue: true })), "KeyNotFound")
        assert.strictEqual(yield* run(kv, gone, step("n", { keepLease: true })), "KeyNotFound")
        assert.strictEqual(yield* run(kv, gone, step("n", { increment: 1 })), 1)
      }
    }))

  it.effect("keeps only a limited size of values in one transaction", () =>
    Effect.gen(function*() {
      const kv = yield* opened
      yield* kv.apply(["a", "b", "c"].map((key) => put(key, large)))
      const keep = (key: string) => step(key, { keepValue: true })
      assert.isUndefined(yield* run(kv, keep("a"), keep("b")))
      assert.strictEqual(yield* run(kv, keep("a"), keep("b"), keep("c")), "TransactionInvalid")
    }))

  it("has only one source of its value, and one of its lease", () => {
    const value = bytes("v")
    for (
      const options of [
        { keepValue: true, value },
        { increment: 1, value },
        { increment: 1, keepValue: true },
        { increment: 0.5 },
        { keepLease: true, lease: 1 },
        { keepLease: true, ttl: 1 }
      ]
    ) assert.strictEqual(TransactionChecks.check(of(step("a", options)))?.reason, "TransactionInvalid")
  })

  it("that depends on its key needs level 3, and so does an old revision", () => {
    const steps = [
      step("a", {}),
      step("a", { keepValue: true }),
      step("a", { keepLease: true }),
      step("a", { increment: 0 }),
      at(1, "a")
    ]
    assert.deepStrictEqual(steps.map((one) => TransactionLevel.of(of(of(one)))), [2, 3, 3, 3, 3])
  })
})

describe("an increment", () => {
  it.effect("begins at 0, and counts each command of a batch", () =>
    Effect.gen(function*() {
      const kv = yield* opened
      const commands = [1, 10, -20].map((increment) =>
        Command.encodeTransaction(of(step("n", { increment, keepLease: true })))
      )
      const sums = (yield* kv.applyBytes(commands)).map(Outcome.decodeTransaction)
      assert.deepStrictEqual(
        sums.map((one) => "results" in one && one.results),
        [1, 11, -9].map((sum, at) => [{ _tag: "Put", revision: 2 + at, sum } as const])
      )
      assert.strictEqual(yield* kv.show(range("n")), "n=-9@2/4/3")
    }))

  it.effect("takes a number as people write it, and refuses all else", () =>
    Effect.gen(function*() {
      const kv = yield* opened
      const highest = Number.MAX_SAFE_INTEGER
      const sums = { "5\r\n": 6, " +007": 8, "-1": 0, [highest - 1]: highest }
      const others = ["", "1.0", "1e3", "0x10", "1 2", "five", String(highest), `-${highest + 1}`, large]
      for (const [value, sum] of [...Object.entries(sums), ...others.map((value) => [value, "NotANumber"] as const)]) {
        yield* kv.apply([put("n", value)])
        assert.strictEqual(yield* run(kv, step("n", { increment: 1 })), sum, value.slice(0, 20))
      }
    }))
})

describe("an old revision in a transaction", () => {
  it.effect("refuses it if the store does not have that revision", () =>
    Effect.gen(function*() {
      const kv = yield* opened
      yield* kv.apply([put("a", "1"), put("a", "2")])
      yield* kv.applyBytes([Command.encodeCompaction(3)])
      assert.strictEqual(yield* run(kv, step("b", {}), at(2, "a")), "Compacted")
      assert.strictEqual(yield* run(kv, step("b", {}), at(4, "a")), "FutureRevision")
      assert.strictEqual(yield* kv.reader.revision, 3)
    }))

  it.effect("that is lost or too large takes its result away, but not its effect", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage, { level: 3 })
      yield* kv.apply([put("a", large)])
      assert.strictEqual(yield* run(kv, step("b", {}), ...Array.from({ length: 4 }, () => at(2, "a"))), "Unknown")
      yield* Effect.andThen(kv.apply([put("a", "2")]), kv.machine.flush)
      storage.rows.delete(storage.contents().find(([key]) => key.startsWith("R"))![0])
      assert.strictEqual(yield* run(kv, step("b", {}), at(2, "a")), "Unknown")
      assert.strictEqual(yield* kv.show(range("b")), "b=@3/5/2")
    }))
})
