/** The interrupts of the workflows in a batch of deliveries are read together. */
import { assert } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Workflow } from "effect/workflow"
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
  const owner = { lock: { shard: "default:1", key: "", revision: 1 } }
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
    assert.deepStrictEqual(["plain", "interrupted", "other"].map(isMissing), [true, false, false])
  })
)

test(
  "an answer ends with the next batch, which may bring the interrupt",
  Effect.fnUntraced(function*() {
    const { isMissing, readAhead } = yield* afterBatch
    yield* readAhead([])
    assert.isFalse(isMissing("plain"))
  })
)

test(
  "an answer ends with its lock, because another owner may have handled an interrupt",
  Effect.fnUntraced(function*() {
    const { isMissing, owner } = yield* afterBatch
    owner.lock = { ...owner.lock, revision: 2 }
    assert.isFalse(isMissing("plain"))
  })
)
