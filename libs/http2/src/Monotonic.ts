/** Time for deadlines and durations, in milliseconds. */
import type { Clock } from "effect"

export const reader = (clock: Clock.Clock) => (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
