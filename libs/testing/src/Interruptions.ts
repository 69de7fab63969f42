/**
 * Interrupts an effect at each of its steps. A fiber can pause between any two steps, and be interrupted there. State that it
 * shares with others must be sound at each of these places, and ordinary tests hit almost none of them.
 */
import { Effect, Fiber, Scheduler } from "effect"
import type { Exit } from "effect"

/**
 * Runs the effect again and again: interrupted at its first step, then at its second, and so on, until a run ends first. Steps of
 * the fibers that it forks count too. Returns how that last run ended, and the number of interrupted ones. `afterEach` runs after
 * each of these.
 */
export const atEachStep = Effect.fnUntraced(function*<A, E, R, E2 = never, R2 = never>(
  effect: Effect.Effect<A, E, R>,
  afterEach: Effect.Effect<unknown, E2, R2> = Effect.void
): Effect.fn.Return<{ readonly exit: Exit.Exit<A, E>; readonly steps: number }, E2, R | R2> {
  const usual = yield* Scheduler.Scheduler
  for (let steps = 0;; steps++) {
    let left = steps
    const scheduler: Scheduler.Scheduler = {
      executionMode: usual.executionMode,
      makeDispatcher: () => usual.makeDispatcher(),
      shouldYield: (current) => {
        if (left < 0 || fiber.pollUnsafe() !== undefined) return usual.shouldYield(current)
        // Effect runs some steps without asking the scheduler, unless their number is a multiple of a small power of two.
        Object.assign(current, { currentOpCount: 1023 })
        if (left-- > 0) return false
        current.currentDispatcher.scheduleTask(() => fiber.interruptUnsafe(), 0)
        return true
      }
    }
    const fiber: Fiber.Fiber<A, E> = yield* Effect.forkChild(
      Effect.provideService(effect, Scheduler.Scheduler, scheduler)
    )
    const exit = yield* Fiber.await(fiber)
    if (left >= 0) return { exit, steps }
    yield* afterEach
  }
})
