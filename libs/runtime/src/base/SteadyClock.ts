/**
 * A removal is final, so retention follows a jump of the wall clock only once the new time has lasted for a while:
 *
 *     The clock is a week ahead for a second. All idempotency keys seem to be due, and the next repeat of a payment would be a new one.
 *     The clock is a week behind for a second. The key of a payment in that second would be due at once.
 *
 * A process has one such clock from its start, because it may take retention over during a jump.
 */
import { Monotonic } from "@dkv/protocol"
import { Clock, Effect } from "effect"
import * as Limits from "./Limits.ts"
import * as Time from "./Time.ts"

/** Times are in milliseconds since 1970. */
export interface SteadyClock {
  /** The time of the wall clock. After a jump ahead, it waits until the clock is back, or until the jump has lasted. */
  readonly forRemovals: Effect.Effect<number>
  /** The time from which the age of a new record counts. It ignores a jump back until that has lasted. */
  readonly forRecords: () => number
}

export const make: Effect.Effect<SteadyClock> = Effect.gen(function*() {
  const skipping = yield* Time.Skipping
  const clock = skipping?.program ?? (yield* Clock.Clock)
  // A test sets its clock on purpose.
  if (skipping !== undefined || Time.isTestClock(clock)) return following(clock)
  let readAt = Monotonic.millis(clock)
  /** The wall clock less the monotonic one. Only a jump changes that quickly. */
  let offset = clock.currentTimeMillisUnsafe() - readAt
  /** The size of a jump that has not lasted yet, or 0. */
  let jump = 0
  let lasted = 0
  let isLogged = false

  const readWall = (): number => {
    const wall = clock.currentTimeMillisUnsafe()
    const elapsed = Monotonic.millis(clock)
    const found = wall - elapsed - offset
    // The clock may have been right between two reads that are far apart.
    lasted = Math.sign(found) === Math.sign(jump) ? lasted + Math.min(elapsed - readAt, Limits.clockCheckMillis) : 0
    readAt = elapsed
    jump = Math.abs(found) > Limits.clockJumpMillisMin && lasted < Limits.clockJumpPauseMillis ? found : 0
    offset += found - jump
    return wall
  }

  const isAhead = (): boolean => jump > 0
  const forRemovals = Effect.gen(function*() {
    let wall = readWall()
    for (; isAhead(); wall = readWall()) {
      if (!isLogged) {
        isLogged = true
        yield* Effect.logInfo(
          `the clock has jumped ${minutes(jump)} ahead, so retention waits ${minutes(Limits.clockJumpPauseMillis)}. ` +
            "If the time is wrong, correct it before then"
        )
      }
      yield* Effect.sleep(Limits.clockCheckMillis)
    }
    isLogged = false
    return Math.floor(wall)
  })
  return { forRemovals, forRecords: () => Math.floor(readWall() - Math.min(jump, 0)) }
})

/** Follows each jump at once. */
export const following = (clock: Clock.Clock): SteadyClock => {
  const now = (): number => Math.floor(clock.currentTimeMillisUnsafe())
  return { forRemovals: Effect.sync(now), forRecords: now }
}

/** For Effect's generator of ids, which reads only this. The age of a run or a reply counts from the time in its id. */
export const forIds = ({ forRecords }: SteadyClock): Effect.Effect<Clock.Clock> =>
  Effect.map(Clock.Clock, (clock) => Object.assign(Object.create(clock), { currentTimeMillisUnsafe: forRecords }))

const minutes = (millis: number): string => `${Math.round(millis / 60_000)} min`
