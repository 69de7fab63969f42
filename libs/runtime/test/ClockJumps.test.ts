/** Retention while the wall clock jumps. */
import { Transaction } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Logger, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { TestClock } from "effect/testing"
import { Workflow } from "effect/workflow"
import * as Limits from "../src/base/Limits.ts"
import { Actor } from "../src/index.ts"
import * as SteadyClock from "../src/retention/SteadyClock.ts"
import { withWallClock } from "./contract/Backends.ts"
import * as Observed from "./Observed.ts"
import { test } from "./Virtual.ts"

const week = 7 * 24 * 3_600_000
const Bank = Actor.make("Bank", { state: Schema.Int, initial: 0, calls: [Rpc.make("Pay")] })
const Order = Workflow.make("Order", { payload: {}, idempotencyKey: () => "one" })

/** The wall clock stands still between its jumps, so nothing is ever really due. */
const makeShop = Effect.gen(function*() {
  const cluster = yield* Observed.make
  const done: Array<string> = []
  const runner = cluster.process(
    Layer.mergeAll(
      Bank.toLayer(() => ({ Pay: () => Effect.sync(() => void done.push("payment")) })),
      Order.toLayer(() => Effect.sync(() => void done.push("order")))
    ),
    { retention: { idempotencyKeys: "2 seconds", workflows: "2 seconds" } }
  )
  return { ...cluster, done, runner }
})

const buy = Effect.andThen(Bank.call("ann").Pay(undefined, { idempotencyKey: "1" }), Order.execute({}))

test("a clock that is ahead for a while removes no idempotency key and no finished run", () =>
  withWallClock(Effect.fnUntraced(function*(advance) {
    const { done, logged, runner } = yield* makeShop
    const { run } = yield* runner
    yield* Effect.andThen(run(buy), Effect.sleep("3 seconds"))
    advance(week)
    yield* Effect.sleep("5 seconds")
    advance(-week)
    yield* run(buy)
    assert.deepStrictEqual(done, ["payment", "order"])
    assert.lengthOf(logged("the clock has jumped"), 1)
  })))

for (const stopped of [0, 1]) {
  test(`a runner that takes retention over during a jump removes nothing: runner ${stopped} stops`, () =>
    withWallClock(Effect.fnUntraced(function*(advance) {
      const { done, runner } = yield* makeShop
      const runners = [yield* runner, yield* runner]
      const { run } = runners[1 - stopped]!
      yield* Effect.andThen(run(buy), Effect.sleep("5 seconds"))
      advance(week)
      yield* Effect.andThen(runners[stopped]!.stop, Effect.sleep("10 seconds"))
      advance(-week)
      yield* run(buy)
      assert.deepStrictEqual(done, ["payment", "order"])
    })))
}

test("a full store removes nothing during a jump", () =>
  withWallClock(Effect.fnUntraced(function*(advance) {
    const { client, done, runner } = yield* makeShop
    const { actors, run } = yield* runner
    yield* run(buy)
    yield* client.put("filler", new Uint8Array(200_000))
    yield* Effect.andThen(client.clusterSettings({ spaceBytesMax: 150_000 }), Effect.sleep("5 seconds"))
    advance(week)
    const refusal = yield* Effect.flip(actors.store.client.transact({ then: { one: Transaction.put("key", "") } }))
    assert.strictEqual(refusal.detail, "NoSpace")
    yield* Effect.sleep("5 seconds")
    advance(-week)
    yield* Effect.andThen(client.clusterSettings({ spaceBytesMax: 1e9 }), Effect.sleep("10 seconds"))
    yield* run(buy)
    assert.deepStrictEqual(done, ["payment", "order"])
  })))

test("what ends while the clock is behind stays for its whole time", () =>
  withWallClock(Effect.fnUntraced(function*(advance) {
    const { done, runner } = yield* makeShop
    const { run } = yield* runner
    // The last id of the runner is older than the retention.
    yield* Effect.sleep("10 seconds")
    advance(10_000)
    yield* Effect.sleep("3 seconds")
    advance(-week)
    yield* run(buy)
    advance(week)
    yield* Effect.sleep("5 seconds")
    yield* run(buy)
    assert.deepStrictEqual(done, ["payment", "order"])
  })))

it.effect("a new time counts once it has lasted", () =>
  Effect.gen(function*() {
    const { adjust } = yield* TestClock.testClockWith(Effect.succeed)
    yield* withWallClock(Effect.fnUntraced(function*(advance) {
      const clock = yield* SteadyClock.make
      advance(week)
      const reading = yield* Effect.forkChild(clock.now, { startImmediately: true })
      yield* adjust(Limits.clockJumpPauseMillis - 1)
      assert.isUndefined(reading.pollUnsafe())
      yield* adjust(1)
      assert.strictEqual(yield* Fiber.join(reading), yield* Clock.currentTimeMillis)
      assert.strictEqual(yield* clock.now, week)
    }))
  }).pipe(Effect.provide(Logger.layer([]))))
