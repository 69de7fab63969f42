/**
 * Random histories of the store. Short ones are also checked by trying all orders, long ones for the number of steps.
 */
import { Option } from "effect"
import { assert, describe, it } from "vitest"
import * as History from "../../src/linearizability/History.ts"
import * as KvCheck from "../../src/linearizability/KvCheck.ts"
import { type Input, isWrite, type KeyValue, type Output, reached } from "../../src/linearizability/KvModel.ts"
import { bruteForce, Dice, hushed, inputs, simulate, Store, tells } from "./Histories.ts"

type KvHistory = History.History<Input, Output>

const random = (
  dice: Dice,
  load: { readonly clients: number; readonly operations: number; readonly unknown: number; readonly keys: number }
): KvHistory => {
  const store = new Store()
  const keys = Array.from({ length: load.keys }, (_, at) => `k${at}`)
  return History.fromEvents(simulate(dice, store, { ...load, input: inputs(dice, store, keys) }))
}

/**
 * Removes the revision from some of the ranges, and the value from some of the comparisons, as some clients do not get
 * them.
 */
const hush = (dice: Dice, history: KvHistory, share = 0.5): KvHistory =>
  history.map((operation) => {
    const { input, output } = operation
    if (input._tag === "Range" || Option.isNone(output) || dice.next() < 1 - share) return operation
    return { ...operation, output: Option.some(hushed(output.value)) }
  })

/** Changes one reply of the history. */
const spoil = (dice: Dice, history: KvHistory): KvHistory => {
  const answered = history.filter(({ output }) => Option.isSome(output))
  if (answered.length === 0) return history
  const victim = dice.pick(answered)
  const output = spoilOutput(dice, Option.getOrThrow(victim.output), history)
  return history.map((operation) => operation === victim ? { ...operation, output: Option.some(output) } : operation)
}

const spoilOutput = (dice: Dice, output: Output, history: KvHistory): Output => {
  if (dice.next() < 0.35) return { ...output, revision: Math.max(1, reached(output) + dice.pick([-1, 1, 2])) }
  switch (output._tag) {
    case "Put":
      return { ...output, revision: output.revision + dice.pick([-1, 1]) }
    case "Delete":
      return { ...output, deleted: 1 - output.deleted }
    case "Compared":
      return { ...output, succeeded: !output.succeeded, current: Option.none() }
    case "Range": {
      const others = history.flatMap((operation) =>
        Option.isSome(operation.output) && operation.output.value._tag === "Range" ? [operation.output.value.kvs] : []
      )
      if (output.more !== undefined && dice.next() < 0.3) return { ...output, more: !output.more }
      return { ...output, kvs: dice.next() < 0.5 ? dice.pick(others) : output.kvs.map((kv) => spoilKv(dice, kv)) }
    }
  }
}

const spoilKv = (dice: Dice, kv: KeyValue): KeyValue => {
  switch (dice.roll(4)) {
    case 0:
      return { ...kv, value: `v${dice.roll(6)}` }
    case 1:
      return { ...kv, version: kv.version + dice.pick([-1, 1]) }
    case 2:
      return { ...kv, createRevision: kv.createRevision + dice.pick([-1, 1]) }
    default:
      return { ...kv, modRevision: kv.modRevision + dice.pick([-1, 1]) }
  }
}

describe("random histories of the store", () => {
  for (const unknown of [0, 0.3, 0.7]) {
    it(`have the same verdict as trying all orders, with ${unknown} of the outcomes unknown`, () => {
      const tally = { right: 0, wrong: 0 }
      for (let seed = 1; seed <= 700; seed++) {
        const dice = new Dice(seed)
        const right = random(dice, { clients: 3, operations: 3 + dice.roll(5), unknown, keys: 2 })
        const truth = KvCheck.check(right)
        assert.deepInclude(truth, { _tag: "Ok", proven: "Whole" }, `seed ${seed}`)
        const wrong = spoil(dice, right)
        const holds = bruteForce(wrong, () => new Store())
        assert.equal(KvCheck.check(wrong)._tag, holds ? "Ok" : "Violation", `seed ${seed}, spoilt`)
        tally[holds ? "right" : "wrong"]++
      }
      assert.isAbove(tally.wrong, 100)
      if (unknown > 0) assert.isAbove(tally.right, 20)
    })
  }

  it("have the same verdict as trying all orders when some reads lack the revision, and some comparisons the value", () => {
    const tally = { right: 0, wrong: 0 }
    for (let seed = 1; seed <= 700; seed++) {
      const dice = new Dice(seed)
      const right = hush(dice, random(dice, { clients: 3, operations: 3 + dice.roll(5), unknown: 0.3, keys: 2 }))
      assert.deepInclude(KvCheck.check(right), { _tag: "Ok", proven: "Whole" }, `seed ${seed}`)
      const wrong = spoil(dice, right)
      const holds = bruteForce(wrong, () => new Store(), tells)
      assert.equal(KvCheck.check(wrong)._tag, holds ? "Ok" : "Violation", `seed ${seed}, spoilt`)
      tally[holds ? "right" : "wrong"]++
    }
    assert.isAbove(tally.wrong, 100)
    assert.isAbove(tally.right, 20)
  })

  it("stay linearizable without any one reply, and without the revisions of reads and the values of comparisons", () => {
    for (let seed = 1; seed <= 400; seed++) {
      const dice = new Dice(seed)
      const operations = dice.pick([6, 12, 40])
      const history = hush(dice, random(dice, { clients: 5, operations, unknown: 0.1, keys: 3 }))
      const forgotten = history.map((operation) =>
        dice.next() < 0.2
          ? { ...operation, output: Option.none(), return: Infinity, returnTimeMillis: Infinity }
          : operation
      )
      const verdict = KvCheck.check(forgotten)
      assert.equal(verdict._tag, "Ok", `seed ${seed}`)
    }
  })

  const size = { clients: 10, operations: 300, unknown: 0.1, keys: 5 }

  it("with 300 operations, 10 clients, 5 keys and 10 % unknown outcomes are proven whole in few steps", () => {
    let unknown = 0
    for (let seed = 1; seed <= 40; seed++) {
      const history = random(new Dice(seed), size)
      unknown += history.filter(({ output }) => Option.isNone(output)).length
      const verdict = KvCheck.check(history)
      assert.deepInclude(verdict, { _tag: "Ok", proven: "Whole" }, `seed ${seed}`)
      assert.isBelow(verdict.steps, 20_000, `seed ${seed}`)
    }
    assert.isAbove(unknown / 40, 25)
  })

  it("with two dozen clients on two keys, whose gets lack the revision, are proven whole", () => {
    for (let seed = 1; seed <= 5; seed++) {
      const dice = new Dice(seed)
      const history = hush(dice, random(dice, { clients: 24, operations: 860, unknown: 0.01, keys: 2 }), 1)
      assert.deepInclude(KvCheck.check(history), { _tag: "Ok", proven: "Whole" }, `seed ${seed}`)
    }
  })

  it("with 300 operations are refused in few steps if a read returns an old result", () => {
    let spoilt = 0
    for (let seed = 1; seed <= 40; seed++) {
      const history = random(new Dice(seed), size)
      const reads = history.filter(({ input, output }) => !isWrite(input) && Option.isSome(output))
      const late = reads.findLast(({ input }) => input._tag === "Get")!
      const early = reads.find(({ input, output, return: end }) =>
        JSON.stringify(input) === JSON.stringify(late.input) && end < late.call &&
        JSON.stringify(kvsOf(output)) !== JSON.stringify(kvsOf(late.output))
      )
      if (early === undefined) continue
      spoilt++
      const { revision } = Option.getOrThrow(late.output)
      const kvs = kvsOf(early.output)
      const stale = history.map((operation) =>
        operation === late
          ? { ...operation, output: Option.some({ _tag: "Range" as const, revision, kvs }) }
          : operation
      )
      const verdict = KvCheck.check(stale)
      // The changed reply could be valid because of a change with an unknown outcome that only this read had seen. None
      // of these seeds has that.
      assert.equal(verdict._tag, "Violation", `seed ${seed}`)
      assert.isBelow(verdict.steps, 20_000, `seed ${seed}`)
    }
    assert.isAbove(spoilt, 20)
  })
})

const kvsOf = (output: Option.Option<Output>): ReadonlyArray<KeyValue> =>
  Option.isSome(output) && output.value._tag === "Range" ? output.value.kvs : []
