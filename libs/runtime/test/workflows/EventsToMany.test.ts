import { expect } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { RunEvents, RunQueries } from "../../src/admin.ts"
import { Actors, Workflows } from "../../src/index.ts"
import { Layout } from "../../src/internal.ts"
import * as Runners from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"

const Approved = DurableDeferred.make("Approved", { success: Schema.Struct({ by: Schema.String }) })
const Delivered = DurableDeferred.make("Delivered")

const workflowOf = <Name extends string>(name: Name) =>
  Workflows.configure(Workflow.make(name, { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id }), {
    labels: () => ({ customer: "acme" })
  })

const Order = workflowOf("Order")
const Parcel = workflowOf("Parcel")
const Refund = workflowOf("Refund")

/** `Parcel` exposes another event, and `Refund` none. */
const program = Layer.mergeAll(
  Order.toLayer(() => Effect.asVoid(DurableDeferred.await(Approved))),
  Parcel.toLayer(() => DurableDeferred.await(Delivered)),
  Refund.toLayer(() => Effect.asVoid(DurableDeferred.await(Approved))),
  Actors.expose([{ workflow: Order, events: [Approved] }, { workflow: Parcel, events: [Delivered] }])
)

const filter = { labels: { customer: "acme" } }

const setUp = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const store = { client: cluster.client, layout: new Layout.Layout("actors/") }
  const { run } = yield* cluster.process(program)
  const reach = (...wanted: ReadonlyArray<string>) =>
    Runners.until(RunQueries.count(store, filter), (all) => all.map(({ status }) => status).join() === wanted.join())
  for (const workflow of [Order, Parcel, Refund]) {
    yield* Effect.delay(run(workflow.execute({ id: "a" }, { discard: true })), 10)
  }
  yield* reach("suspended", "suspended", "suspended")
  const send = (value: unknown, limit?: number) =>
    RunEvents.checkedMany(store, filter, { action: "signal", event: "Approved", value }, { limit })
  return { reach, send, store }
})

test(
  "an event for the runs with a label reaches none if a workflow refuses its value, and skips a workflow that lacks it",
  Effect.fnUntraced(function*() {
    const { reach, send } = yield* setUp
    // The first page has only the run of `Refund`.
    for (const limit of [undefined, 1]) {
      expect(yield* failureOf(send({}, limit))).toContain("the workflow Order refuses the event")
    }
    expect(yield* send({ by: "Ann" })).toEqual({
      runs: 2,
      refused: 1,
      reason: expect.stringContaining(`Parcel has no event "Approved"`)
    })
    yield* reach("completed", "suspended", "completed")
  })
)

test(
  "the events that the runs of a filter wait for are listed",
  Effect.fnUntraced(function*() {
    const { store } = yield* setUp
    expect((yield* RunEvents.list(store, filter, {})).items).toMatchObject([
      { name: "Refund", awaited: ["Approved"], repeated: [] },
      { name: "Parcel", awaited: ["Delivered"] },
      { name: "Order", awaited: ["Approved"] }
    ])
  })
)
