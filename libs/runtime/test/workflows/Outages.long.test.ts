/** An outage of the store delays a running workflow, and never becomes its result or blocks its shard. */
import { ClientError } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Option, Schema } from "effect"
import { Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, Workflow, WorkflowEngine } from "effect/workflow"
import { Commit } from "../../src/index.ts"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const Flow = Workflow.make("Flow", { payload: {}, success: Schema.String, idempotencyKey: () => "one" })

test(
  "seed 1146: the write of an activity without a transaction outlasts an outage, and a late attempt changes nothing",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    let isDown = false
    let late: Effect.Effect<unknown, ClientError> = Effect.die("no commit has failed")
    const around: Runners.Faulty["around"] = (commit) =>
      Effect.suspend(() => {
        if (!isDown) return commit
        isDown = false
        late = commit
        return Effect.fail(new ClientError({ reason: "Unknown", message: "no answer" }))
      })
    const execute = Effect.gen(function*() {
      yield* Effect.sleep(500)
      isDown = true
      yield* Commit.put("key", "first")
      yield* Commit.put("key", "second")
    })
    const { run } = yield* process(
      Flow.toLayer(() => Effect.as(Activity.make({ name: "write", execute }), "done")),
      {},
      { around }
    )
    assert.strictEqual(yield* run(Flow.execute({})), "done")
    yield* late
    assert.deepStrictEqual(yield* client.getString("key"), Option.some("second"))
  })
)

test(
  "a workflow that suspends during a long outage goes on after it",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    let runs = 0
    const flow = Flow.toLayer(Effect.fnUntraced(function*() {
      if (++runs > 1) return "done"
      yield* runner.setCut(true)
      return yield* Workflow.suspend(yield* WorkflowEngine.WorkflowInstance)
    }))
    const runner: { setCut: (isCut: boolean) => Effect.Effect<void> } = yield* process(flow, { leaseTtl: 120_000 })
    yield* owners
    const { run } = yield* process()
    const id = yield* run(Flow.execute({}, { discard: true }))
    yield* Effect.delay(runner.setCut(false), 30_000)
    const result = yield* run(Runners.until(Flow.poll(id), Option.isSome))
    assert.strictEqual(Option.getOrThrow(result)._tag, "Suspended")
    yield* run(Flow.resume(id))
    assert.strictEqual(yield* run(Flow.execute({})), "done")
  })
)

test(
  "seed 1285: a handler that cannot be interrupted stops waking a workflow when its runner has lost the shard",
  Effect.fnUntraced(function*() {
    const { client, keys, owners, process } = yield* Runners.make
    const ended = yield* Deferred.make<void>()
    const Waker = Entity.make("Waker", [Rpc.make("Wake")])
    const wake = Effect.gen(function*() {
      for (const shard of yield* keys("lock/")) yield* client.delete(`actors/lock/${shard}`)
      yield* Flow.resume(yield* Flow.executionId({}))
    }).pipe(Effect.orDie, Effect.ensuring(Deferred.succeed(ended, undefined)), Effect.uninterruptible)
    const { run } = yield* process(Layer.merge(
      Flow.toLayer(() => Effect.flatMap(WorkflowEngine.WorkflowInstance, Workflow.suspend)),
      Waker.toLayer({ Wake: () => wake })
    ))
    yield* owners
    yield* run(Runners.until(Flow.poll(yield* run(Flow.execute({}, { discard: true }))), Option.isSome))
    yield* (yield* run(Waker.client))("one").Wake(undefined, { discard: true })
    yield* Deferred.await(ended)
  })
)

const act = Activity.make({ name: "act", execute: Effect.void })
const nextSteps = {
  "ends": Effect.void,
  "starts an activity": act,
  "starts its compensation": Effect.andThen(Flow.withCompensation(Effect.void, () => act), Effect.die("it fails"))
}

for (const [name, step] of Object.entries(nextSteps)) {
  test(
    `a runner stops without a majority, although a workflow ${name} just then`,
    Effect.fnUntraced(function*() {
      const { process } = yield* Runners.make
      const cut = yield* Deferred.make<void>()
      const { run, setCut, stop } = yield* process(
        Flow.toLayer(() => Effect.as(Effect.andThen(Deferred.await(cut), step), "done"))
      )
      yield* Effect.andThen(run(Flow.execute({}, { discard: true })), Effect.sleep(2000))
      yield* Effect.all([setCut(true), Deferred.succeed(cut, undefined), Effect.sleep(100)])
      const stopping = yield* Effect.forkChild(stop)
      const hasStopped = Option.isSome(yield* Effect.timeoutOption(Fiber.await(stopping), 45_000))
      yield* setCut(false)
      assert.isTrue(hasStopped)
    })
  )
}
