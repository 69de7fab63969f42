import { Monotonic, Periodic } from "../src/index.ts"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

it.effect.each([[300, 1000, 1000], [700, 2000, 2000], [999, 1000, 2000], [300, 250, 550]])(
  "a pause at %i ms, of %i ms, ends at %i ms",
  Effect.fnUntraced(function*([start, millis, end]) {
    const paused = Effect.andThen(Effect.delay(Periodic.pause(millis!), start!), Monotonic.now)
    const fiber = yield* Effect.forkChild(paused)
    yield* TestClock.adjust(5000)
    assert.strictEqual(yield* Fiber.join(fiber), end)
  })
)
