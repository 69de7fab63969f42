/** Tests with Effect whose clock stands still until they skip time. `docs/guides/actors/testing.md` has an example. */
import { ActorsError } from "@dkv/runtime"
import { millisOf } from "@dkv/runtime/internal"
import { type Duration, Effect, Layer } from "effect"
import * as Runner from "./Runner.ts"

export type { Options } from "./Runner.ts"

/** One runner on a member in memory, and the clock of the test. It opens no port. A wrong option is a defect. */
export const layer = (options: Runner.Options = {}): Layer.Layer<Runner.Services> =>
  Layer.effectContext(Effect.orDie(Runner.make(options)))

/**
 * Fires the timers of this time in their order, each at its own date. Before and after each, it waits until all work is done. So
 * `skip(0)` only waits. `TestClock.adjust` does the same.
 */
export const skip: (duration: Duration.Input) => Effect.Effect<void> = Effect.fnUntraced(function*(duration) {
  const timeline = yield* Runner.Current
  if (timeline === undefined) {
    return yield* new ActorsError({
      message: "skip needs ActorsTest.layer: give it to the test with Layer.provideMerge"
    })
  }
  yield* timeline.skip(yield* Effect.fromResult(millisOf("skip", duration)))
}, Effect.orDie)
