/** Callers that repeat their requests must not add work to a slow application. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Latch, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import { RepeatedRequests } from "@dkv/workflows/starts/RepeatedRequests"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const Job = Workflow.make("Job", {
  payload: { id: Schema.Int },
  success: Schema.Json,
  idempotencyKey: ({ id }) => `${id}`
})

const open = Effect.gen(function*() {
  const { process } = yield* Runners.make
  const gate = Latch.makeUnsafe()
  yield* process(Job.toLayer(() => Effect.as(Activity.make({ name: "work", execute: gate.await }), { lines: [] })))
  const counts = { transactions: 0 }
  const caller = yield* process(
    undefined,
    {},
    { around: (commit) => Effect.andThen(Effect.sync(() => counts.transactions++), commit) }
  )
  const execute = Effect.tap(Effect.forkChild(caller.run(Job.execute({ id: 1 }))), Effect.sleep(100))
  return { counts, execute, gate }
})

test("a repeat joins the wait of its process, and gets its own copy of the result", () =>
  Effect.gen(function*() {
    const { counts, execute, gate } = yield* open
    const first = yield* execute
    counts.transactions = 0
    const repeats = yield* Effect.replicateEffect(execute, 5)
    assert.strictEqual(counts.transactions, 0)
    yield* gate.open
    const results = yield* Fiber.joinAll([first, ...repeats])
    for (const result of results) assert.deepStrictEqual(result, { lines: [] })
    assert.strictEqual(new Set(results).size, 6)
  }))

test("a repeat goes on when the first caller leaves", () =>
  Effect.gen(function*() {
    const { execute, gate } = yield* open
    const first = yield* execute
    const repeat = yield* execute
    yield* Fiber.interrupt(first)
    yield* gate.open
    assert.deepStrictEqual(yield* Fiber.join(repeat), { lines: [] })
  }))

test("only a few repeats read their runs at the same time", () =>
  Effect.gen(function*() {
    const duplicates = new RepeatedRequests()
    let reads = 0
    const read = duplicates.lookUp(Effect.andThen(Effect.sync(() => reads++), Effect.never))
    yield* Effect.timeoutOption(Effect.replicateEffect(read, 1000, { concurrency: "unbounded" }), 100)
    assert.strictEqual(reads, Limits.lookupsMax)
  }))
