/** What the arrival of a deferred does to a running workflow. */
import { assert } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Schema } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const Flow = Workflow.make("Flow", { payload: {}, success: Schema.String, idempotencyKey: () => "one" })
const Event = DurableDeferred.make("Event")

const complete = (executionId: string) =>
  DurableDeferred.succeed(Event, {
    token: DurableDeferred.tokenFromExecutionId(Event, { workflow: Flow, executionId }),
    value: undefined
  })

test(
  "a deferred that a run has read from the store does not cut off its next activity",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    const stored = yield* Latch.make()
    let runs = 0
    const flow = Flow.toLayer(Effect.fnUntraced(function*() {
      yield* Effect.andThen(Activity.make({ name: "first", execute: stored.await }), DurableDeferred.await(Event))
      return yield* Effect.as(
        Activity.make({ name: "slow", execute: Effect.andThen(Effect.sync(() => runs++), Effect.sleep(3000)) }),
        "done"
      )
    }))
    const { run } = yield* process(flow, {}, { watchDelay: Effect.sleep(300) })
    const id = yield* run(Flow.execute({}, { discard: true }))
    yield* Effect.all([Effect.sleep(2000), run(complete(id)), stored.open])
    assert.strictEqual(yield* run(Flow.execute({})), "done")
    assert.strictEqual(runs, 1)
  })
)

test(
  "a deferred ends a race in which one branch waits for it",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    const slow = Activity.make({
      name: "slow",
      success: Schema.String,
      execute: Effect.as(Effect.sleep(10_000), "slow")
    })
    const effects = [Effect.as(DurableDeferred.await(Event), "event"), slow] as const
    const race = DurableDeferred.raceAll({ name: "race", success: Schema.String, error: Schema.Never, effects })
    const { run } = yield* process(Flow.toLayer(() => race))
    yield* run(Effect.flatMap(Flow.execute({}, { discard: true }), (id) => Effect.delay(complete(id), 2000)))
    assert.strictEqual(yield* run(Flow.execute({})), "event")
  })
)

test(
  "a caller that waits for a run is interrupted when its runtime closes",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    const { run, stop } = yield* process(Flow.toLayer(() => Effect.as(DurableDeferred.await(Event), "done")))
    const caller = yield* Effect.forkChild(run(Flow.execute({})))
    yield* Effect.andThen(Effect.sleep(3000), stop)
    assert.isTrue(Exit.hasInterrupts(yield* Fiber.await(caller)))
  })
)
