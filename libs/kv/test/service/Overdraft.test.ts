import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Alarm from "../../src/format/Alarm.ts"
import { allowance } from "../../src/service/SizeCompaction.ts"
import { bytes, put } from "../Harness.ts"
import { kindOf, openMember, options } from "../Member.ts"

const full = Effect.fnUntraced(function*(level: number) {
  const member = yield* openMember()
  const { kv, status } = member
  status.level = level
  yield* kv.write([put("filler", "x".repeat(1000))], options)
  yield* kv.limitSpace(1000, options)
  let count = 0
  /** The store counts it as a mebibyte. */
  const write = Effect.fnUntraced(function*(overdraft?: number) {
    const success = [{ _tag: "Put", key: bytes(String(count++)), value: new Uint8Array(2 ** 19) }] as const
    const transaction = { _tag: "Transaction", conditions: [], success, failure: [], answerBytesMax: 1000 } as const
    return kindOf((yield* kv.transact([{ ...transaction, overdraft }], options))[0]!)
  })
  return { ...member, write }
})

it.effect("each part of the overdraft takes 10 MiB beyond a small limit, and there are three", () =>
  Effect.gen(function*() {
    const { write } = yield* full(4)
    assert.strictEqual(yield* write(), "NoSpace")
    for (const parts of [1, 2, 3]) {
      assert.deepStrictEqual(yield* Effect.replicateEffect(write(parts), 11), [
        ...Array(10).fill("Transaction"),
        "NoSpace"
      ])
    }
    assert.strictEqual(yield* write(4), "Unsupported")
  }))

it.effect("an alarm stops the overdraft too", () =>
  Effect.gen(function*() {
    const { kv, write } = yield* full(4)
    yield* kv.alarms.raise({ kind: "NoSpace", member: Alarm.noMember }, options)
    assert.strictEqual(yield* write(3), "NoSpace")
  }))

it.effect("no overdraft reaches the log of a cluster with an older member", () =>
  Effect.gen(function*() {
    const { seen, status, write } = yield* full(3)
    status.levelHeldBackBy.push("0000000000000002")
    const result = yield* Effect.forkChild(write(1))
    yield* TestClock.adjust(options.timeoutMillis)
    assert.strictEqual(yield* Fiber.join(result), "Unsupported")
    assert.isEmpty(seen.commands.filter(({ length }) => length > 2 ** 19))
  }))

it("the history of a large store that is full leaves most of the overdraft free", () => {
  assert.strictEqual(allowance({ bytesMax: 2 ** 36, live: 2 ** 36 }), 8 * 2 ** 20)
})
