/** Transactions against the model, and the rules that refuse them. */
import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Command from "../../src/command/Command.ts"
import { type Kv, Limits } from "../../src/index.ts"
import * as History from "../../src/mvcc/History.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import * as TransactionChecks from "../../src/command/TransactionChecks.ts"
import { bytes, del, open, put, range } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model, names, randomRange, randomTransaction, randomWrite } from "../Model.ts"
import { stateOf } from "../State.ts"

const transaction = (parts: Partial<Kv.Transaction>): Kv.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success: [],
  failure: [],
  ...parts
})

const putStep = (key: string, value = ""): Operation.Step => ({ _tag: "Put", key: bytes(key), value: bytes(value) })
const deleteStep = (key: string, end = ""): Operation.Step => ({ _tag: "Delete", key: bytes(key), end: bytes(end) })

type Op = Kv.WriteOp | Kv.Transaction

const encode = (op: Op): Uint8Array => op._tag === "Transaction" ? Command.encodeTransaction(op) : Command.encode(op)

const randomOp = (dice: Dice, model: Model): Op => {
  if (dice.roll(3) === 0) return randomWrite(dice, model)
  const op = randomTransaction(dice, model)
  return TransactionChecks.check(op) === undefined ? op : randomOp(dice, model)
}

const countStep = (from: string, to: string): Operation.Step => ({
  _tag: "Range",
  ...range(from, to),
  details: { countOnly: true }
})

const numberIn = (keys: ReadonlySet<string>, from: string, to: string): number =>
  [...keys].filter((key) => key >= from && key < to).length

/** What the last step of a transaction has counted. Undefined for other operations. */
const countIn = (outcome: Uint8Array): number | undefined => {
  const decoded = Outcome.decodeTransaction(outcome)
  const last = "results" in decoded ? decoded.results.at(-1) : undefined
  return last?._tag === "Range" ? last.count : undefined
}

describe("transactions", () => {
  for (const [title, cacheBytesMax] of [["everything", Limits.cacheBytesMax], ["next to nothing", 3000]] as const) {
    it.effect(`have the results and the history of the model, with ${title} in the cache`, () =>
      Effect.gen(function*() {
        for (let seed = 1; seed <= 12; seed++) {
          const dice = new Dice(seed)
          const storage = new MapStorage()
          const kv = yield* open(storage, { cacheBytesMax, indexBytesMax: dice.pick([0, Limits.indexBytesMax]) })
          const model = new Model()
          for (let round = 0; round < 60; round++) {
            const ops: Array<Op> = []
            const expected: Array<unknown> = []
            for (let count = dice.roll(8); count >= 0; count--) {
              const op = randomOp(dice, model)
              ops.push(op)
              expected.push(op._tag === "Transaction" ? model.transact(op) : model.write(op))
            }
            const outcomes = yield* kv.applyBytes(ops.map(encode))
            const results = outcomes.map((outcome, position) =>
              ops[position]!._tag === "Transaction" ? Outcome.decodeTransaction(outcome) : Outcome.decode(outcome)
            )
            assert.deepStrictEqual(results, expected as typeof results, `seed ${seed}, round ${round}`)
            const read = randomRange(dice)
            assert.deepStrictEqual(yield* kv.reader.read([read]), [model.read(read)], `seed ${seed}, round ${round}`)
          }
          for (let revision = 1; revision <= model.revision; revision += 1 + dice.roll(5)) {
            for (const name of names) {
              const found = yield* History.find(storage.service, bytes(name), revision)
              assert.deepStrictEqual(found, model.at(name, revision), `seed ${seed}, ${name} at ${revision}`)
            }
          }
        }
      }))
  }

  it.effect("count the keys of small ranges, whatever else their batch does to them", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 40; seed++) {
        const dice = new Dice(seed)
        const kv = yield* open(new MapStorage(), { cacheBytesMax: dice.pick([3000, Limits.cacheBytesMax]) })
        const present = new Set<string>()
        for (let round = 0; round < 40; round++) {
          const ops: Array<Op> = []
          const expected: Array<number | undefined> = []
          const counted: Array<readonly [from: string, to: string]> = []
          for (let each = dice.roll(8); each >= 0; each--) {
            const key = String(dice.roll(8))
            const change = dice.pick(["put", "delete", "none"])
            if (change === "put") present.add(key)
            if (change === "delete") present.delete(key)
            if (change !== "none" && dice.roll(3) > 0) {
              ops.push(change === "put" ? put(key, "") : del(key))
              expected.push(undefined)
              continue
            }
            // There are many ranges, since each is read only once.
            const bounds = [String(dice.roll(8)), String(1 + dice.roll(8))] as const
            const steps = change === "put" ? [putStep(key)] : change === "delete" ? [deleteStep(key)] : []
            ops.push(transaction({ success: [...steps, countStep(...bounds)] }))
            expected.push(numberIn(present, ...bounds))
            counted.push(bounds)
          }
          const results = (yield* kv.applyBytes(ops.map(encode))).map(countIn)
          assert.deepStrictEqual(
            results,
            expected,
            `seed ${seed}, round ${round}`
          )
          yield* kv.machine.flush
          const again = counted.map((bounds) => encode(transaction({ success: [countStep(...bounds)] })))
          assert.deepStrictEqual(
            (yield* kv.applyBytes(again)).map(countIn),
            counted.map((bounds) => numberIn(present, ...bounds)),
            `seed ${seed}, after round ${round}`
          )
        }
      }
    }))

  it.effect("leave the same data however they are divided into batches", () =>
    Effect.gen(function*() {
      const dice = new Dice(7)
      const model = new Model()
      const commands = Array.from({ length: 300 }, () => {
        const op = randomOp(dice, model)
        if (op._tag === "Transaction") model.transact(op)
        else model.write(op)
        return encode(op)
      })
      const run = Effect.fnUntraced(function*(size: number, cacheBytesMax: number) {
        const storage = new MapStorage()
        const kv = yield* open(storage, { cacheBytesMax })
        const results: Array<Uint8Array> = []
        for (let start = 0; start < commands.length; start += size) {
          results.push(...(yield* kv.applyBytes(commands.slice(start, start + size))))
        }
        return { results, state: stateOf(storage) }
      })
      assert.deepStrictEqual(yield* run(1, 2000), yield* run(300, Limits.cacheBytesMax))
    }))

  it.effect(
    "change nothing if a range has too many keys, or the previous keys are too large",
    () =>
      Effect.gen(function*() {
        const kv = yield* open(new MapStorage())
        const value = "x".repeat(Limits.valueBytesMax)
        yield* kv.apply(["a", "b", "c"].map((key) => put(key, value)))
        const taken = transaction({
          success: [putStep("z"), { _tag: "Delete", key: bytes("a"), end: bytes("d"), previous: true }]
        })
        const [outcome] = yield* kv.applyBytes([encode(taken)])
        const result = Outcome.decodeTransaction(outcome!)
        assert.strictEqual(result._tag === "Invalid" && result.reason, "AnswerTooLarge")
        assert.strictEqual(yield* kv.show(range("z")), "")
        for (let i = 0; i <= Limits.deleteKeysMax; i += 5000) {
          yield* kv.apply(
            Array.from({ length: Math.min(5000, Limits.deleteKeysMax + 1 - i) }, (_, j) => put(`k${i + j}`, ""))
          )
        }
        const many = transaction({ success: [putStep("z"), deleteStep("k", "l")] })
        const [refused] = yield* kv.applyBytes([encode(many)])
        const answer = Outcome.decodeTransaction(refused!)
        assert.strictEqual(answer._tag === "Invalid" && answer.reason, "RangeTooLarge")
        assert.strictEqual(yield* kv.show(range("z")), "")
        const parts = transaction({ success: [putStep("z"), deleteStep("k", "k5"), deleteStep("k5", "l")] })
        assert.deepStrictEqual(yield* kv.applyBytes([encode(parts)]), [refused!])
        assert.strictEqual(yield* kv.show(range("z")), "")
      })
  )

  it.effect("the keys alone can be read of an empty value that is no longer in memory", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "")])
      const step: Operation.Step = { _tag: "Range", ...range("a"), details: { keysOnly: true } }
      const [outcome] = yield* kv.applyBytes([encode(transaction({ success: [step] }))])
      const result = Outcome.decodeTransaction(outcome!)
      assert(result._tag === "Transaction" && result.results[0]?._tag === "Range")
      assert.strictEqual(result.results[0].kvs[0]?.value.length, 0)
    }))

  it.effect("of which one part puts a key and another deletes it leave the changes after them readable", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* open(storage)
      const parts = transaction({
        success: [transaction({ success: [putStep("b")] }), transaction({ success: [deleteStep("b")] })]
      })
      assert.isUndefined(TransactionChecks.check(parts))
      const value = "x".repeat(Limits.inlineValueBytesMax + 1)
      yield* kv.applyBytes([encode(parts), encode(put("z", value))])
      yield* kv.machine.flush
      const restarted = yield* open(storage)
      assert.strictEqual(yield* restarted.show(range("z")), `z=${value}@3/3/1`)
    }))

  it.effect("have results of limited size, however often they read a key", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const value = "x".repeat(Limits.valueBytesMax)
      yield* kv.apply([put("a", value)])
      const answerTo = (success: ReadonlyArray<Operation.Step>) =>
        Effect.map(kv.applyBytes([encode(transaction({ success }))]), ([outcome]) => {
          const result = Outcome.decodeTransaction(outcome!)
          if (result._tag !== "Transaction") return result.reason
          return result.results.map((one) => one._tag === "Range" ? [one.kvs.length, one.more] : one._tag)
        })
      const get: Operation.Step = { _tag: "Range", ...range("a") }
      const page: Operation.Step = { _tag: "Range", ...range("a", "b") }
      assert.deepStrictEqual(yield* answerTo([get, get]), [[1, false], [1, false]])
      assert.strictEqual(yield* answerTo([get, get, get]), "AnswerTooLarge")
      assert.strictEqual(
        yield* answerTo([putStep("c", value), ...Array(3).fill({ ...get, key: bytes("c") })]),
        "AnswerTooLarge"
      )
      assert.deepStrictEqual(yield* answerTo([page, page, page, page]), [[1, false], [1, false], [1, false], [0, true]])
      assert.strictEqual(yield* kv.show(range("c")), "")
    }))

  it.effect("a range takes what room the result has, and says that there is more", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const value = "x".repeat(Limits.valueBytesMax)
      yield* kv.apply(["a", "b", "c", "d"].map((key) => put(key, value)))
      const step: Operation.Step = { _tag: "Range", ...range("a", "z") }
      const [outcome] = yield* kv.applyBytes([encode(transaction({ success: [step, step] }))])
      const result = Outcome.decodeTransaction(outcome!)
      assert(result._tag === "Transaction")
      const shown = result.results.map((one) => one._tag === "Range" && [one.kvs.length, one.more])
      assert.deepStrictEqual(shown, [[2, true], [1, true]])
    }))

  it("are refused if they write a key twice on one path, or are too long", () => {
    const reason = (parts: Partial<Kv.Transaction>) => TransactionChecks.check(transaction(parts))?.reason
    const nested = (success: ReadonlyArray<Operation.Step>, failure: ReadonlyArray<Operation.Step> = []) =>
      transaction({ success, failure })
    const twice: ReadonlyArray<ReadonlyArray<Operation.Step>> = [
      [putStep("a"), putStep("a")],
      [putStep("b"), deleteStep("a", "c")],
      [deleteStep("a"), putStep("a")],
      [putStep("a"), nested([putStep("a")])],
      [nested([putStep("a")]), nested([], [putStep("a")])],
      [nested([deleteStep("a", "c")]), putStep("b")]
    ]
    for (const steps of twice) {
      assert.strictEqual(reason({ success: steps }), "TransactionInvalid")
      assert.strictEqual(reason({ failure: steps }), "TransactionInvalid")
    }
    const once = [deleteStep("a", "c"), deleteStep("b"), putStep("c"), nested([putStep("d")], [putStep("d")])]
    assert.isUndefined(reason({ success: once, failure: once }))
    const long = Array.from({ length: Limits.transactionOperationsMax }, (_, i) => putStep(String(i)))
    assert.isUndefined(reason({ success: long }))
    assert.strictEqual(reason({ success: [...long, putStep("a")] }), "TransactionInvalid")
    assert.strictEqual(reason({ success: [...long.slice(1), nested([putStep("a")])] }), "TransactionInvalid")
    const many = (parts: number) =>
      Array.from({ length: parts }, (_, i) => nested([deleteStep(`${i}`), deleteStep("a")]))
    assert.isUndefined(reason({ success: many(1000) }))
    assert.strictEqual(reason({ success: many(1000), failure: many(1000) }), "TransactionInvalid")
    assert.strictEqual(reason({ success: [putStep("")] }), "KeyEmpty")
  })

  it("with bytes that cannot be read are malformed", () => {
    const whole = Command.encodeTransaction(transaction({ success: [putStep("a", "1")], conditions: [] }))
    assert(Command.transactionOf(whole) !== undefined)
    for (let length = 0; length < whole.length; length++) {
      assert.isUndefined(Command.transactionOf(whole.subarray(0, length)))
    }
    assert.isUndefined(Command.transactionOf(new Uint8Array([...whole, 0])))
  })
})
