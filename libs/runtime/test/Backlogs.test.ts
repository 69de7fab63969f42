/** Backlogs of Effect's entities and queues that grow until the store refuses them. */
import { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { DkvPersistedQueue } from "../src/persistence.ts"
import * as Observed from "./Observed.ts"
import * as Runners from "./Runners.ts"
import { failureOf, test } from "./Virtual.ts"

const text = "x".repeat(10_000)

const small = Effect.tap(Observed.make, ({ client }) =>
  Effect.andThen(
    client.clusterSettings({ spaceBytesMax: 4_000_000 }),
    Runners.until(client.status, ({ spaceBytes }) => spaceBytes !== undefined)
  ))

/** Returns how many were accepted. A repeat of one of those is still accepted. */
const fill = Effect.fnUntraced(function*(add: (id: string) => Effect.Effect<unknown, Error>) {
  let count = 0
  const one = Effect.map(Effect.suspend(() => add(String(count))), () => count++)
  assert.include(yield* failureOf(Effect.replicateEffect(one, 1000)), "the store is full")
  assert.isAbove(count, 50)
  yield* add("0")
  return count
})

test("a backlog of an entity drains, and its handlers can still send", () =>
  Effect.gen(function*() {
    const { drained, process } = yield* small
    const Take = Rpc.make("Take", { payload: { id: Schema.String, text: Schema.String }, primaryKey: ({ id }) => id })
    const Sink = Entity.make("Sink", [Take.annotate(ClusterSchema.Persisted, true)])
    const send = (id: string, text: string) =>
      Effect.flatMap(Sink.client, (sink) => sink("one").Take({ id, text }, { discard: true }))
    const { run } = yield* process()
    const count = yield* fill((id) => run(send(id, text)))
    const handled = new Set<string>()
    yield* process(Sink.toLayer({
      Take: Effect.fnUntraced(function*({ payload: { id } }) {
        if (id === "0") yield* Effect.result(send("more", ""))
        handled.add(id)
      })
    }))
    yield* drained
    assert.strictEqual(handled.size, count + 1)
  }))

const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })
const queues = (client: Client.Client["Service"]) =>
  Layer.provide(DkvPersistedQueue.layer({ prefix: "jobs/" }), Layer.succeed(Client.Client, client))

test("a backlog of a queue drains, and its workers can still offer and start runs", () =>
  Effect.gen(function*() {
    const { client, process } = yield* small
    const Job = Workflow.make("Job", { payload: {}, idempotencyKey: () => "one" })
    const { run } = yield* process()
    const queue = yield* Effect.provide(mails, yield* Layer.build(queues(client)))
    const count = yield* fill((id) => queue.offer(text, { id }))
    yield* run(queue.take(() => Effect.andThen(queue.offer("more"), Job.execute({}, { discard: true }))))
    assert.strictEqual((yield* Effect.replicateEffect(queue.take(Effect.succeed), count)).at(-1), "more")
  }))

test("a queue takes offers after the scope of its layer has closed", () =>
  Effect.gen(function*() {
    const { client } = yield* small
    yield* (yield* Effect.provide(mails, queues(client))).offer("late")
    const taken = Effect.flatMap(mails, (queue) => queue.take(Effect.succeed))
    assert.strictEqual(yield* Effect.provide(taken, queues(client)), "late")
  }))
