/** Workflows that start together, and their interrupts. */
import { assert } from "@effect/vitest"
import { Effect, Latch, Schema } from "effect"
import { Activity, Workflow, WorkflowEngine } from "effect/workflow"
import * as Runners from "../Runners.ts"
import { millisOf, test } from "../Virtual.ts"

const Flow = Workflow.make("Flow", { payload: { id: Schema.Int }, idempotencyKey: ({ id }) => String(id) })
const delayMillis = 20

test(
  "200 workflows start within a few round trips and commits",
  Effect.fnUntraced(function*() {
    const { client, owners, process } = yield* Runners.make
    const { run } = yield* process(Flow.toLayer(() => Effect.void))
    yield* Effect.andThen(owners, run(Flow.execute({ id: -1 })))
    const all = Array.from({ length: 200 }, (_, id) => Flow.execute({ id }))
    assert.isBelow(yield* millisOf(run(Effect.all(all, { concurrency: "unbounded" }))), 20 * delayMillis)
    assert.isBelow((yield* client.put("revision", "")).revision, 50)
  }, Runners.withDelay(delayMillis))
)

/** Three workflows that have started in one batch. Each waits for `go`, and then runs an activity. */
const waiting = Effect.gen(function*() {
  const { keys, process } = yield* Runners.make
  const go = yield* Latch.make()
  const acted: Array<number> = []
  const flow = Flow.toLayer(({ id }) =>
    Effect.andThen(
      Activity.make({ name: "first", execute: go.await }),
      Activity.make({ name: "act", execute: Effect.sync(() => void acted.push(id)) })
    )
  )
  const options = { sharding: { shardsPerGroup: 1 } }
  const { run } = yield* process(undefined, options)
  const ids = yield* run(Effect.forEach([1, 2, 3], (id) => Flow.execute({ id }, { discard: true })))
  const runner = process(flow, options)
  const first = yield* runner
  yield* Effect.sleep(2000)
  const ended = Runners.until(keys("ended/"), ({ length }) => length === ids.length)
  return { acted, ended, first, go, ids, run, runner }
})

test(
  "a workflow does not go on if it is interrupted while its runner stops",
  Effect.fnUntraced(function*() {
    const { acted, ended, first, go, ids, run, runner } = yield* waiting
    yield* Effect.all([Effect.forkChild(first.stop), runner, Effect.sleep(500)])
    yield* run(Effect.forEach(ids, (id) => Flow.interrupt(id)))
    yield* Effect.all([Effect.sleep(500), go.open, ended])
    assert.isEmpty(acted)
  }, Runners.withDelay(delayMillis))
)

test(
  "a workflow ends if it is interrupted at once while it runs",
  Effect.fnUntraced(function*() {
    const { acted, ended, go, ids, run } = yield* waiting
    yield* run(
      Effect.flatMap(
        WorkflowEngine.WorkflowEngine,
        (engine) => Effect.forEach(ids, (id) => engine.interruptUnsafe(Flow, id))
      )
    )
    yield* Effect.all([Effect.sleep(500), go.open, ended])
    assert.isEmpty(acted)
  }, Runners.withDelay(delayMillis))
)
