/** Time for deadlines and durations, in milliseconds with fractions. It never goes back, and its zero means nothing. */
import { Clock, Effect } from "effect"

export const millis = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6

export const now: Effect.Effect<number> = Clock.clockWith((clock) => Effect.succeed(millis(clock)))

/** A function that reads the time, for code outside of effects. */
export const reader: Effect.Effect<() => number> = Clock.clockWith((clock) => Effect.succeed(() => millis(clock)))
