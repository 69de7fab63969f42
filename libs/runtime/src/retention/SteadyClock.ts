/**
 * A removal is final, so retention believes a jump of the wall clock only once the new time has lasted for a while:
 *
 *     The clock is a week ahead for a second. All idempotency keys seem to be due, and the next repeat of a payment would be a new one.
 *     The clock is a week behind for a second. The key of a payment in that second would be due at once.
 *
 * A process has one such clock from its start, because it may take retention over during a jump.
 */
import { Monotonic } from "@dkv/protocol"
import { Clock, Effect } from "effect"
import * as Limits from "../base/Limits.ts"
import * as Time from "../base/Time.ts"

export interface SteadyClock {
  /** For removals: the time of the wall clock, in milliseconds since 1970. It waits after a jump ahead. */
  readonly now: Effect.Effect<number>
  /** For the generator of ids, because the age of a record is that of its id. It keeps the old time after a jump back. */
  readonly forIds: Clock.Clock
}

export const make: Effect.Effect<SteadyClock> = Effect.gen(function*() {
  const clock = (yield* Time.Skipping)?.program ?? (yield* Clock.Clock)
  /** The wall clock less the monotonic one. Only a jump changes that quickly. */
  let offset = clock.currentTimeMillisUnsafe() - Monotonic.millis(clock)
  /** A jump that is not believed yet. */
  let jump: { millis: number; readonly seenAt: number; isLogged: boolean } | undefined

  const readWall = (): number => {
    const wall = clock.currentTimeMillisUnsafe()
    const elapsed = Monotonic.millis(clock)
    const millis = wall - elapsed - offset
    if (isSmall(millis)) jump = undefined
    else if (jump === undefined || !isSmall(millis - jump.millis)) jump = { millis, seenAt: elapsed, isLogged: false }
    else if (elapsed - jump.seenAt >= Limits.clockJumpPauseMillis) jump = undefined
    if (jump === undefined) offset += millis
    else jump.millis = millis
    return wall
  }

  const now = Effect.gen(function*() {
    while (true) {
      const wall = readWall()
      if (jump === undefined || jump.millis < 0) return Math.floor(wall)
      if (!jump.isLogged) {
        jump.isLogged = true
        yield* Effect.logInfo(
          `the clock has jumped ${minutes(jump.millis)} ahead, so retention waits ${
            minutes(Limits.clockJumpPauseMillis)
          }. ` +
            "If the time is wrong, correct it before then"
        )
      }
      yield* Time.sleepUntil(wall + Limits.clockJumpMillisMin, Limits.clockJumpMillisMin)
    }
  })

  const latest = (): number => readWall() - Math.min(jump?.millis ?? 0, 0)
  const forIds: Clock.Clock = Object.assign(Object.create(clock), { currentTimeMillisUnsafe: latest })
  return { now, forIds }
})

const isSmall = (millis: number): boolean => Math.abs(millis) <= Limits.clockJumpMillisMin

const minutes = (millis: number): string => `${Math.round(millis / 60_000)} min`
