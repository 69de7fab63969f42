/** Time for deadlines and durations, in milliseconds. This library does not depend on @dkv/protocol, which has the same. */
import type { Clock } from "effect"

export const millis = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
