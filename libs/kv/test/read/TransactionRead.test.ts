import type { Operation } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Kv, Limits } from "../../src/index.ts"
import { aroundLog } from "../../src/service/ReadOnlyTransactions.ts"
import { bytes, open, put, range } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model, randomTransaction, randomWrite } from "../Model.ts"

const of = (...success: ReadonlyArray<Operation.Step>): Kv.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success,
  failure: []
})
const get = (key: string, end = ""): Operation.Range => ({ _tag: "Range", ...range(key, end) })

const withoutWrites = ({ conditions, failure, success }: Kv.Transaction): Kv.Transaction => {
  const reads = (steps: ReadonlyArray<Operation.Step>) =>
    steps.flatMap((step): Array<Operation.Step> =>
      step._tag === "Transaction" ? [withoutWrites(step)] : step._tag === "Range" ? [step] : []
    )
  return { _tag: "Transaction", conditions, success: reads(success), failure: reads(failure) }
}

describe("a transaction that only reads", () => {
  it.effect("has the result of the model", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 6; seed++) {
        const dice = new Dice(seed)
        const kv = yield* open(new MapStorage(), { indexBytesMax: dice.pick([0, Limits.indexBytesMax]) })
        const model = new Model()
        for (let round = 0; round < 60; round++) {
          const write = randomWrite(dice, model)
          model.write(write)
          yield* kv.apply([write])
          const all = [1, 2, 3].map(() => withoutWrites(randomTransaction(dice, model)))
          assert.deepStrictEqual(yield* kv.reader.transact!(all), all.map((one) => model.transact(one)), `seed ${seed}`)
        }
      }
    }))

  it.effect("cuts its ranges, but never a single key, and keeps to a limit of its own", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply(["a", "b", "c"].map((key) => put(key, "x".repeat(Limits.valueBytesMax))))
      const results = yield* kv.reader.transact!([
        of(get("a", "z"), get("c")),
        of(get("a"), get("b"), get("c")),
        { ...of(get("a")), answerBytesMax: 1000 },
        { ...of(get("a", "z")), answerBytesMax: 2 * Limits.valueBytesMax }
      ])
      assert.deepStrictEqual(
        results.map((one) =>
          "reason" in one
            ? one.reason
            : one.results.map((step) => step._tag === "Range" && [step.kvs.length, step.more])
        ),
        [[[1, true], [1, false]], "AnswerTooLarge", "AnswerTooLarge", "AnswerTooLarge"]
      )
    }))

  it.effect("is left out of its group and its session, and does not fail the writes beside it", () =>
    Effect.gen(function*() {
      const write = of({ _tag: "Put", key: bytes("a"), value: bytes("") })
      const done = { _tag: "Transaction", revision: 2, succeeded: true, results: [] } as const
      const proposed: Array<unknown> = []
      const transact = aroundLog(
        (all, { session }) => Effect.sync(() => (proposed.push(all, session?.runs), all.map(() => done))),
        () => Effect.fail(new RaftError({ reason: "NoLeader", message: "" }))
      )
      const session = { session: { index: 1, term: 1 }, lowestUnanswered: 5, runs: [{ sequence: 5, count: 3 }] }
      const results = yield* transact([write, of(get("a")), write], { timeoutMillis: 1000, session })
      assert.deepStrictEqual(results, [done, { _tag: "Failed", reason: "NoLeader", message: "" }, done])
      assert.deepStrictEqual(proposed, [[write, write], [{ sequence: 5, count: 1 }, { sequence: 7, count: 1 }]])
    }))
})
