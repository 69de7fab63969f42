/** Retention while the wall clock jumps. */
import { Transaction } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Exit, Layer, Logger, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { TestClock } from "effect/testing"
import { Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import { Actor, Workflows } from "../src/index.ts"
import * as RetentionClock from "@dkv/shards/base/time/RetentionClock"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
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

test("a round that begins during a jump does not run the child of the last round again", () =>
  withWallClock(Effect.fnUntraced(function*(advance) {
    const Rounds = Workflow.make("Rounds", { payload: { round: Schema.Int }, idempotencyKey: () => "one" })
    const { process } = yield* Observed.make
    const jump = yield* Effect.cached(Effect.sync(() => advance(2 * week)))
    let orders = 0
    const { run } = yield* process(Layer.mergeAll(
      Order.toLayer(() => Effect.sync(() => void orders++)),
      Rounds.toLayer(({ round }) =>
        round === 1
          ? Effect.andThen(Order.execute({}), Workflows.continueWith(Rounds, { round: 2 }))
          : Effect.andThen(jump, Order.execute({}))
      )
    ))
    yield* Effect.andThen(run(Rounds.execute({ round: 1 }, { discard: true })), Effect.sleep("5 seconds"))
    advance(-2 * week)
    yield* run(Rounds.execute({ round: 1 }))
    assert.strictEqual(orders, 1)
  })))

for (const repeats of [false, true]) {
  for (const direction of ["ahead", "behind"]) {
    test(
      `an early event${repeats ? " that repeats" : ""} outlasts a clock that is far ${direction}`,
      () =>
        withWallClock(Effect.fnUntraced(function*(advance) {
          const Paid = Workflows.event("Paid", { repeats })
          const { process } = yield* Observed.make
          let isPaid = false
          const { run } = yield* process(
            Order.toLayer(() => Effect.map(Workflows.wait(Paid), () => void (isPaid = true)))
          )
          const jump = (millis: number) =>
            Effect.andThen(Effect.sync(() => advance(millis)), Effect.sleep("70 seconds"))
          if (direction === "behind") yield* jump(-10 * week)
          yield* run(Workflows.emit(Order, "one", Paid, undefined))
          yield* Effect.andThen(Effect.sleep("5 seconds"), jump(10 * week))
          if (direction === "ahead") yield* jump(-10 * week)
          yield* Effect.andThen(run(Order.execute({}, { discard: true })), Effect.sleep("5 seconds"))
          assert.isTrue(isPaid)
        })),
      200_000
    )
  }
}

const withJumps = (
  name: string,
  body: (
    clock: RetentionClock.RetentionClock,
    advance: (millis: number) => void,
    pass: (millis: number) => Effect.Effect<void>
  ) => Effect.Effect<void>
): void =>
  it.effect(name, () =>
    Effect.gen(function*() {
      const { adjust } = yield* TestClock.testClockWith(Effect.succeed)
      yield* withWallClock((advance) =>
        Effect.flatMap(
          RetentionClock.make,
          (clock) => body(clock, advance, (millis) => (advance(millis), adjust(millis)))
        )
      )
    }).pipe(Effect.provide(Logger.layer([]))))

withJumps(
  "a jump counts once it has lasted, and a second one within that time has to last by itself",
  Effect.fnUntraced(function*(clock, advance, pass) {
    advance(week)
    const reading = yield* Effect.forkChild(clock.afterJump, { startImmediately: true })
    yield* pass(Limits.clockJumpPauseMillis - 1)
    assert.isUndefined(reading.pollUnsafe())
    advance(week)
    yield* pass(1)
    assert.deepStrictEqual(reading.pollUnsafe(), Exit.succeed((yield* Clock.currentTimeMillis) - week))
    const second = yield* Effect.forkChild(clock.afterJump, { startImmediately: true })
    yield* pass(Limits.clockJumpPauseMillis)
    assert.deepStrictEqual(second.pollUnsafe(), Exit.succeed(yield* Clock.currentTimeMillis))
  })
)

withJumps(
  "two short jumps do not count as one that lasts",
  Effect.fnUntraced(function*(clock, advance, pass) {
    advance(week)
    clock.forRecords()
    advance(-week)
    yield* pass(3_600_000)
    advance(week)
    assert.isUndefined((yield* Effect.forkChild(clock.afterJump, { startImmediately: true })).pollUnsafe())
    advance(-week)
    assert.strictEqual(clock.forRecords(), yield* Clock.currentTimeMillis)
  })
)

it.effect("a simulation that skips time also ignores a jump (programs, seed 40438)", () =>
  withWallClock(Effect.fnUntraced(function*(advance) {
    const program = yield* Clock.Clock
    const clock = yield* Effect.provideService(RetentionClock.make, RuntimeClock.Skipping, {
      program,
      unskipped: (one) => one
    })
    const before = clock.forRemovals()
    advance(week)
    assert.strictEqual(clock.forRemovals(), before)
  })))

withJumps(
  "a time that only a second jump has reached passes once that has lasted",
  Effect.fnUntraced(function*(clock, advance, pass) {
    const begunAt = clock.forRemovals()
    advance(300_000)
    assert.deepStrictEqual([yield* clock.hasPassed(begunAt), yield* clock.hasPassed(begunAt + week)], [true, false])
    advance(week)
    const asking = yield* Effect.forkChild(clock.hasPassed(begunAt + week), { startImmediately: true })
    yield* pass(Limits.clockJumpPauseMillis)
    assert.isUndefined(asking.pollUnsafe())
    yield* pass(Limits.clockJumpPauseMillis)
    assert.deepStrictEqual(asking.pollUnsafe(), Exit.succeed(true))
  })
)
