/** Nothing waits for a poll. Numbers are issues of github.com/Effect-TS/effect, reported for its SQL storage. */
import { assert } from "@effect/vitest"
import { Array as Arr, Effect, Fiber, Layer, Option, Schedule, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import type { Actors } from "../../src/index.ts"
import * as Runners from "../Runners.ts"
import { millisOf, test } from "../Virtual.ts"

/** A runner and a caller that never poll. The answers of the store take 20 ms to the runner. */
const open = Effect.fnUntraced(function*(entities: Layer.Layer<never, never, Actors.Services>) {
  const { owners, process } = yield* Runners.make
  const sharding = { entityMessagePollInterval: "1 hour", entityReplyPollInterval: "1 hour" } as const
  yield* Runners.withDelay(20)(process(entities, { sharding }))
  yield* owners
  return yield* process(undefined, { sharding })
})

const options = {
  payload: { id: Schema.Int },
  success: Schema.String,
  idempotencyKey: ({ id }: { readonly id: number }) => String(id),
  suspendedRetrySchedule: Schedule.spaced("1 hour")
}
const Flow = Workflow.make("Flow", options)
const Child = Workflow.make("Child", options)

const gate = (name: string) => DurableDeferred.make(name, { success: Schema.String })

const complete = Effect.fnUntraced(function*(name: string, id: number) {
  const token = yield* DurableDeferred.tokenFromPayload(gate(name), { workflow: Flow, payload: { id } })
  yield* DurableDeferred.succeed(gate(name), { token, value: name })
})

const sleep = (duration: number) => DurableClock.sleep({ name: "sleep", duration, inMemoryThreshold: 0 })
const atOnce = { concurrency: "unbounded" } as const

const Echo = Entity.make("Echo", [Rpc.make("Ping").annotate(ClusterSchema.Persisted, true)])

test(
  "a persisted call is answered without a poll, although the watch of its owner lags",
  Effect.fnUntraced(function*() {
    const echo = (yield* (yield* open(Echo.toLayer({ Ping: () => Effect.void }))).run(Echo.client))("one")
    yield* echo.Ping()
    for (let count = 0; count < 5; count++) assert.isBelow(yield* millisOf(echo.Ping()), 200)
  })
)

test(
  "#6318, #8238: a workflow without a caller ends, whether its deferred comes before, while or after it suspends",
  Effect.fnUntraced(function*() {
    const runs = new Map<number, number>()
    const { run } = yield* open(Flow.toLayer(({ id }) => {
      runs.set(id, (runs.get(id) ?? 0) + 1)
      return Effect.delay(DurableDeferred.await(gate("go")), 150)
    }))
    const one = Effect.fnUntraced(function*(id: number) {
      const execution = yield* Flow.execute({ id }, { discard: true })
      yield* Effect.delay(complete("go", id), 35 * id)
      yield* Runners.until(Flow.poll(execution), Option.exists(({ _tag }) => _tag === "Complete"))
    })
    assert.isBelow(yield* millisOf(run(Effect.forEach(Arr.range(0, 19), one, atOnce))), 2000)
    assert.includeMembers([...runs.values()], [1, 2])
  })
)

test(
  "#8312: a workflow that is woken again and again, right after it has suspended, never stalls",
  Effect.fnUntraced(function*() {
    const names = ["a", "b", "c", "d"]
    const reached = new Set<string>()
    const { run } = yield* open(Flow.toLayer(Effect.fnUntraced(function*({ id }) {
      let all = ""
      for (const name of names) {
        reached.add(name + id)
        all += yield* DurableDeferred.await(gate(name))
      }
      return all
    })))
    const one = Effect.fnUntraced(function*(id: number) {
      const result = yield* Effect.forkChild(Flow.execute({ id }))
      for (const name of names) {
        yield* Runners.until(Effect.sync(() => reached.has(name + id)), Boolean)
        yield* Effect.delay(complete(name, id), 15 * id)
      }
      assert.strictEqual(yield* Fiber.join(result), "abcd")
    })
    assert.isBelow(yield* millisOf(run(Effect.forEach(Arr.range(0, 9), one, atOnce))), 5000)
  })
)

test(
  "#6294: each child wakes its parent at once, not only the first",
  Effect.fnUntraced(function*() {
    const { run } = yield* open(Layer.merge(
      Flow.toLayer(() => Effect.map(Effect.forEach([1, 2, 3], (id) => Child.execute({ id })), (all) => all.join())),
      Child.toLayer(({ id }) => Effect.as(sleep(500), `${id}`))
    ))
    const millis = yield* millisOf(Effect.map(run(Flow.execute({ id: 0 })), (all) => assert.strictEqual(all, "1,2,3")))
    assert.isAbove(millis, 1500)
    assert.isBelow(millis, 7000)
  })
)

for (const inMemoryThreshold of [0, 60_000]) {
  test(
    `#6190: the earlier of a deferred and a sleep ${
      inMemoryThreshold === 0 ? "in the store" : "in memory"
    } wins a race`,
    Effect.fnUntraced(function*() {
      const late = Effect.as(DurableClock.sleep({ name: "limit", duration: 3000, inMemoryThreshold }), "too late")
      const effects = [DurableDeferred.await(gate("go")), late] as const
      const { run } = yield* open(
        Flow.toLayer(() =>
          DurableDeferred.raceAll({ name: "race", success: Schema.String, error: Schema.Never, effects })
        )
      )
      const all = [Flow.execute({ id: 1 }), Flow.execute({ id: 2 }), Effect.delay(complete("go", 2), 1000)] as const
      assert.deepStrictEqual(yield* run(Effect.all(all, atOnce)), ["too late", "go", undefined])
    })
  )
}
