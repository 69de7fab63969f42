/** Retention on a full store of level 3, where no runner gets a lock. */
import { ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Layer, Logger, Option, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { DurableClock, Workflow } from "effect/workflow"
import { Actor } from "../../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as WorkflowRetentions from "../../src/retention/WorkflowRetentions.ts"
import * as Removal from "@dkv/workflows/removal/Removal"
import * as Records from "@dkv/shards/storage/Records"
import * as Runners from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"

const Sink = Actor.make("Sink", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Take", { payload: { text: Schema.String }, success: Schema.String })]
})
const options = { payload: { id: Schema.String }, idempotencyKey: ({ id }: { id: string }) => id }
const [Child, Parent] = [Workflow.make("Child", options), Workflow.make("Parent", options)]

const program = Layer.mergeAll(
  Sink.toLayer((self) => ({ Take: ({ text }) => Effect.as(self.set(self.state + 1), text) })),
  Child.toLayer(() => Effect.void),
  Parent.toLayer(() =>
    Effect.andThen(Child.execute({ id: "needed" }), DurableClock.sleep({ name: "long", duration: "1 day" }))
  )
)

const retention = { idempotencyKeys: 5000, workflows: 5000 }
const messages = 10

/** The finished messages fill the store. One finished workflow is still needed by its parent. */
const filled = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const { client, keys } = cluster
  const process: typeof cluster.process = (code, options, faulty) =>
    cluster.process(code, options, { ...faulty, level: 3 })
  const runner = yield* process(program, { retention })
  yield* runner.run(Parent.execute({ id: "one" }, { discard: true }))
  yield* Runners.until(keys("ended/"), (all) => all.length === 1)
  yield* runner.run(Child.execute({ id: "free" }))
  for (let sent = 0; sent < messages; sent++) {
    yield* runner.run(Sink.send("one").Take({ text: "x".repeat(20_000) }, { idempotencyKey: String(sent) }))
  }
  yield* Runners.until(keys("finished/idempotencyKeys/"), (all) => all.length === messages)
  yield* client.clusterSettings({ spaceBytesMax: 150_000 })
  yield* Runners.until(Effect.isFailure(client.put("key", "")), Boolean)
  const compact = Effect.flatMap(client.getMany(["key"]), ({ revision }) => client.compact(revision))
  return { ...cluster, process, runner, compact }
})

const take = Sink.call("one").Take({ text: "" })

test(
  "a runner that cannot start on a full store removes what is due, and starts after a compaction",
  Effect.fnUntraced(function*() {
    const { compact, keys, process, runner } = yield* filled
    yield* runner.stop
    yield* Effect.sleep(retention.idempotencyKeys)
    yield* compact
    assert.match(yield* failureOf(process(program, { retention })), /the store is full/)
    assert.isEmpty(yield* keys("finished/idempotencyKeys/"))
    assert.lengthOf(yield* keys("ended/"), 1)
    yield* compact
    const { run } = yield* Effect.retry(Effect.delay(process(program, { retention }), 1000), { times: 5 })
    yield* run(take)
    assert.strictEqual(yield* run(Sink.state("one")), messages + 1)
  })
)

test(
  "a runner that cannot start on a full store removes runs by the times that its program has declared",
  Effect.fnUntraced(function*() {
    const { keys, process, runner } = yield* filled
    yield* Effect.andThen(runner.stop, Effect.sleep(retention.workflows))
    const startWith = (own: number, workflows: number) =>
      failureOf(process(program, { retention: { workflows } })).pipe(
        Effect.provideService(WorkflowRetentions.Declared, [WorkflowRetentions.withRetention(Child, own)]),
        Effect.andThen(keys("ended/"))
      )
    assert.lengthOf(yield* startWith(Infinity, 1000), 2)
    assert.lengthOf(yield* startWith(1000, Infinity), 1)
  })
)

test(
  "a runner that cannot start on a full store spares a workflow whose time it never gets to register",
  Effect.fnUntraced(function*() {
    const { client, keys, process } = yield* Runners.make
    const Invoice = Workflow.make("Invoice", options)
    const Ping = WorkflowRetentions.withRetention(Workflow.make("Ping", options), 1500)
    const codeOf = (invoice: typeof Invoice) =>
      Layer.merge(invoice.toLayer(() => Effect.void), Ping.toLayer(() => Effect.void))
    const { run, stop } = yield* process(codeOf(Invoice))
    yield* Effect.all([run(Invoice.execute({ id: "one" })), run(Ping.execute({ id: "one" })), stop, Effect.sleep(2000)])
    yield* client.raiseAlarm({ kind: "NoSpace" })
    yield* failureOf(
      process(codeOf(WorkflowRetentions.withRetention(Invoice, Infinity)), { retention: { workflows: 1000 } })
    )
    assert.deepStrictEqual((yield* keys("ended/")).map((key) => key.split("/")[0]), ["Invoice"])
  })
)

test(
  "a runner that has lost its lease on a full store removes what is due, and gets its shards again",
  Effect.fnUntraced(function*() {
    const { client, compact, keys, runner } = yield* filled
    yield* client.revokeLease((yield* runner.actors.session.tenure).lease)
    yield* Runners.until(keys("finished/idempotencyKeys/"), (all) => all.length === 0)
    yield* compact
    yield* runner.run(take)
    assert.strictEqual(yield* runner.run(Sink.state("one")), messages + 1)
  })
)

test(
  "a removal in a full store that fails is logged once, and is tried again",
  Effect.fnUntraced(function*() {
    const { client, keys, process, runner } = yield* filled
    yield* runner.stop
    yield* client.clusterSettings({ spaceBytesMax: 1e9 })
    const lines: Array<string> = []
    let refusal: ClientError | undefined
    const around: Runners.Faulty["around"] = (commit) => Effect.suspend(() => refusal ?? commit)
    yield* Effect.retry(Effect.delay(client.put("key", ""), 100), { times: 100 })
    const { actors } = yield* process(program, { retention: { idempotencyKeys: 15_000 } }, { around }).pipe(
      Effect.provideService(Logger.CurrentLoggers, new Set([Logger.make(({ message }) => lines.push(String(message)))]))
    )
    refusal = new ClientError({ reason: "Invalid", detail: "NoSpace", message: "not even a delete" })
    yield* client.revokeLease((yield* actors.session.tenure).lease)
    yield* Effect.sleep(15_000 + 2 * Limits.fullSweepMillis)
    assert.deepStrictEqual(lines.filter((line) => line.includes("could not be removed")), [
      "the store is full, and finished messages could not be removed: not even a delete"
    ])
    assert.lengthOf(yield* keys("finished/idempotencyKeys/"), messages)
    yield* client.raiseAlarm({ kind: "NoSpace" })
    refusal = undefined
    yield* Runners.until(keys("finished/idempotencyKeys/"), (all) => all.length === 0)
  })
)

test(
  "a second, late removal of a workflow leaves a new run with the same id alone",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    const { actors: { commits, store }, run } = yield* process(program)
    const executionId = yield* run(Child.executionId({ id: "twice" }))
    const key = store.layout.keyed({ entityType: "Workflow/Child", entityId: executionId }, "run", "")
    yield* run(Child.execute({ id: "twice" }))
    const first = Records.decode<Records.Request>(Option.getOrThrow(yield* client.get(key)))
    const { modRevision } = Option.getOrThrow(yield* client.get(store.layout.replies(first.envelope.requestId)))
    yield* Removal.remove(store, commits, first, modRevision)
    assert.isTrue(Option.isNone(yield* client.get(key)))
    yield* run(Child.execute({ id: "twice" }))
    yield* Removal.remove(store, commits, first, modRevision)
    assert.isTrue(Option.isSome(yield* client.get(key)))
  })
)
