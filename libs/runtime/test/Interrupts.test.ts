/** The interrupts of the workflows in a batch of deliveries are read together. */
import { assert } from "@effect/vitest"
import { Effect, Latch, Option, Schema, Scope } from "effect"
import { Activity, Workflow, WorkflowEngine } from "effect/workflow"
import type { Delivery } from "../src/inbox/Mailboxes.ts"
import { Layout, Workflows } from "../src/internal.ts"
import * as Interrupts from "../src/messages/Interrupts.ts"
import * as Runners from "./Runners.ts"
import { millisOf, test } from "./Virtual.ts"

const Flow = Workflow.make("Flow", { payload: { id: Schema.Int }, idempotencyKey: ({ id }) => String(id) })
const delayMillis = 20

test(
  "200 workflows start within a few round trips",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    const { run } = yield* process(Flow.toLayer(() => Effect.void))
    yield* Effect.andThen(owners, run(Flow.execute({ id: -1 })))
    const all = Array.from({ length: 200 }, (_, id) => Flow.execute({ id }))
    assert.isBelow(yield* millisOf(run(Effect.all(all, { concurrency: "unbounded" }))), 20 * delayMillis)
  }, Runners.withDelay(delayMillis))
)

/** Three workflows that have started in one batch. Each waits for `go`, and then runs an activity. */
const waiting = Effect.gen(function*() {
  const { keys, process } = yield* Runners.make
  const go = yield* Latch.make()
  const acted: Array<number> = []
  const flow = Flow.toLayer(({ id }) =>
    Effect.andThen(go.await, Activity.make({ name: "act", execute: Effect.sync(() => void acted.push(id)) }))
  )
  const options = { sharding: { shardsPerGroup: 1 } }
  const { run } = yield* process(undefined, options)
  const ids = yield* run(Effect.forEach([1, 2, 3], (id) => Flow.execute({ id }, { discard: true })))
  const runner = process(flow, options)
  const first = yield* runner
  yield* Effect.sleep(2000)
  const ended = Runners.until(keys("finished/workflows/"), ({ length }) => length === ids.length)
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

/** Has read ahead for the workflows `interrupted` and `plain`. */
const afterBatch = Effect.gen(function*() {
  const { client } = yield* Runners.make
  const layout = new Layout.Layout("actors/")
  const addressOf = (entityId: string) => ({
    entityType: "Workflow/Flow",
    entityId,
    shardId: { group: "default", id: 1 }
  })
  const keyOf = (id: string): string => layout.keyed(addressOf(id), "deferred", Workflows.interruptSignal)
  const runOf = (id: string): Delivery => ({
    envelope: { _tag: "Request", requestId: "1", address: addressOf(id), tag: "run", payload: {}, headers: {} },
    lastSentReply: Option.none()
  })
  const owner = { lock: { shard: "default:1", key: "", scope: Scope.makeUnsafe(), revision: 1 } }
  const { isMissing, readAhead } = Interrupts.make(
    { client, layout },
    { held: () => owner.lock, lose: () => Effect.void }
  )
  yield* client.put(keyOf("interrupted"), "")
  yield* readAhead([runOf("interrupted"), runOf("plain")])
  return { owner, readAhead, isMissing: (id: string) => isMissing(keyOf(id)) }
})

test(
  "an interrupt counts as missing only if it was looked for and not found",
  Effect.fnUntraced(function*() {
    const { isMissing } = yield* afterBatch
    assert.deepStrictEqual(yield* Effect.forEach(["plain", "interrupted", "other"], isMissing), [true, false, false])
  })
)

test(
  "a run takes no answer that was read ahead",
  Effect.fnUntraced(function*() {
    const { isMissing } = yield* afterBatch
    const { WorkflowInstance } = WorkflowEngine
    assert.isFalse(
      yield* Effect.provideService(isMissing("plain"), WorkflowInstance, WorkflowInstance.initial(Flow, "plain"))
    )
  })
)

test(
  "an answer ends with the next batch, which may bring the interrupt",
  Effect.fnUntraced(function*() {
    const { isMissing, readAhead } = yield* afterBatch
    yield* readAhead([])
    assert.isFalse(yield* isMissing("plain"))
  })
)

test(
  "an answer ends with its lock, because another owner may have handled an interrupt",
  Effect.fnUntraced(function*() {
    const { isMissing, owner } = yield* afterBatch
    owner.lock = { ...owner.lock, revision: 2 }
    assert.isFalse(yield* isMissing("plain"))
  })
)
