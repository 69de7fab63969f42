/** Retention while the wall clock jumps. */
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

test("a clock that is ahead for a while removes no idempotency key and no finished run", () =>
  withWallClock((advance) =>
    Effect.gen(function*() {
      const { logged, process } = yield* Observed.make
      const done: Array<string> = []
      const { run } = yield* process(
        Layer.mergeAll(
          Bank.toLayer(() => ({ Pay: () => Effect.sync(() => void done.push("payment")) })),
          Order.toLayer(() => Effect.sync(() => void done.push("order")))
        ),
        { retention: { idempotencyKeys: "2 seconds", workflows: "2 seconds" } }
      )
      const buy = run(Effect.andThen(Bank.call("ann").Pay(undefined, { idempotencyKey: "1" }), Order.execute({})))
      yield* Effect.andThen(buy, Effect.sleep("3 seconds"))
      advance(week)
      yield* Effect.sleep("5 seconds")
      advance(-week)
      yield* buy
      assert.deepStrictEqual(done, ["payment", "order"])
      assert.lengthOf(logged("the clock has jumped"), 1)
    })
  ))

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
