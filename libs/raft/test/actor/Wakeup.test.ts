import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Wakeup from "../../src/actor/Wakeup.ts"

describe("wake-up", () => {
  it.effect("a ring before the wait is not lost, and several count as one", () =>
    Effect.gen(function*() {
      const wakeup = yield* Wakeup.make
      for (let count = 0; count < 5; count++) wakeup.ringUnsafe()
      yield* wakeup.wait
      const second = yield* Effect.forkChild(wakeup.wait)
      yield* Effect.yieldNow
      assert.isUndefined(second.pollUnsafe())
      wakeup.ringUnsafe()
      yield* Fiber.join(second)
    }))

  it.effect("the waiter runs in a separate turn, not on the stack of the caller that rings", () =>
    Effect.gen(function*() {
      const wakeup = yield* Wakeup.make
      let woken = 0
      yield* Effect.forkChild(Effect.forever(Effect.andThen(wakeup.wait, Effect.sync(() => woken++))))
      yield* Effect.yieldNow
      wakeup.ringUnsafe()
      wakeup.ringUnsafe()
      assert.strictEqual(woken, 0)
      yield* Effect.yieldNow
      yield* Effect.yieldNow
      assert.strictEqual(woken, 1)
    }))

  it.effect("repeated work runs once for each ring, also for an earlier one, and its defect ends the waiter", () =>
    Effect.gen(function*() {
      const wakeup = yield* Wakeup.make
      let rounds = 0
      wakeup.ringUnsafe()
      yield* wakeup.repeat(() => {
        wakeup.ringUnsafe()
        return ++rounds < 3
      })
      assert.strictEqual(rounds, 3)
      const broken = wakeup.repeat(() => {
        throw "broken"
      })
      assert.strictEqual(yield* Effect.catchDefect(Effect.as(broken, undefined), Effect.succeed), "broken")
    }))

  it.effect("repeated work ends with an interruption, and the ring stays for the next waiter", () =>
    Effect.gen(function*() {
      const wakeup = yield* Wakeup.make
      let rounds = 0
      const waiter = yield* Effect.forkChild(wakeup.repeat(() => ++rounds > 0), { startImmediately: true })
      wakeup.ringUnsafe()
      yield* Fiber.interrupt(waiter)
      yield* Effect.yieldNow
      yield* wakeup.wait
      assert.strictEqual(rounds, 0)
    }))

  it.effect("a ring while the waiter works wakes it once more", () =>
    Effect.gen(function*() {
      const wakeup = yield* Wakeup.make
      let rounds = 0
      const work = Effect.sync(() => {
        if (++rounds < 3) wakeup.ringUnsafe()
      })
      yield* Effect.forkChild(Effect.forever(Effect.andThen(wakeup.wait, work)))
      yield* Effect.yieldNow
      wakeup.ringUnsafe()
      for (let turn = 0; turn < 10; turn++) yield* Effect.yieldNow
      assert.strictEqual(rounds, 3)
    }))

  it.effect("after a waiter was interrupted, a ring wakes the next one", () =>
    Effect.gen(function*() {
      const wakeup = yield* Wakeup.make
      const impatient = yield* Effect.forkChild(wakeup.wait.pipe(Effect.timeoutOption(10)))
      yield* TestClock.adjust(10)
      assert.strictEqual((yield* Fiber.join(impatient))._tag, "None")
      wakeup.ringUnsafe()
      yield* wakeup.wait

      const interrupted = yield* Effect.forkChild(wakeup.wait)
      yield* Effect.yieldNow
      wakeup.ringUnsafe()
      yield* Fiber.interrupt(interrupted)
      yield* wakeup.wait
    }))
})
