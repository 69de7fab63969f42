/**
 * A removal is final, so retention does not follow a jump of the wall clock at once:
 *
 *     The clock is a week ahead for a second. All idempotency keys seem to be due, and the next repeat of a payment would be a new one.
 *
 * It waits until the clock is back, or until the new time has lasted for a while.
 */
import { Monotonic } from "@dkv/protocol"
import { Clock, Effect } from "effect"
import * as Limits from "../base/Limits.ts"
import * as Time from "../base/Time.ts"

export interface SteadyClock {
  /** The time of the wall clock, in milliseconds since 1970. It waits after a jump ahead. */
  readonly now: Effect.Effect<number>
}

export const make: Effect.Effect<SteadyClock> = Effect.gen(function*() {
  const clock = (yield* Time.Skipping)?.program ?? (yield* Clock.Clock)
  /** The wall clock less the monotonic one. Only a jump changes that quickly. */
  let offset = clock.currentTimeMillisUnsafe() - Monotonic.millis(clock)
  let jumpedAt: number | undefined

  const now = Effect.gen(function*() {
    while (true) {
      const wall = clock.currentTimeMillisUnsafe()
      const elapsed = Monotonic.millis(clock)
      const jump = wall - elapsed - offset
      if (jump <= Limits.clockJumpMillisMin || elapsed - (jumpedAt ?? elapsed) >= Limits.clockJumpPauseMillis) {
        offset += jump
        jumpedAt = undefined
        return Math.floor(wall)
      }
      if (jumpedAt === undefined) {
        jumpedAt = elapsed
        yield* Effect.logInfo(
          `the clock has jumped ${minutes(jump)} ahead, so retention waits ${minutes(Limits.clockJumpPauseMillis)}. ` +
            "If the time is wrong, correct it before then"
        )
      }
      yield* Time.sleepUntil(wall + Limits.clockJumpMillisMin, Limits.clockJumpMillisMin)
    }
  })
  return { now }
})

const minutes = (millis: number): string => `${Math.round(millis / 60_000)} min`
