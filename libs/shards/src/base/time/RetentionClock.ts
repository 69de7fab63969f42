/**
 * The clock by which retention removes records.
 *
 * A removal is final, so retention follows a jump of the wall clock only once the new time has lasted for a while:
 *
 *     The clock is a week ahead for a second. All idempotency keys seem to be due, and the next repeat of a payment would be a new one.
 *     The clock is a week behind for a second. The key of a payment in that second would be due at once.
 *
 * A process has one such clock from its start, because it may take retention over during a jump.
 */
import { Monotonic } from "@dkv/protocol"
import { Clock, Duration, Effect } from "effect"
import * as Limits from "../Limits.ts"
import * as RuntimeClock from "./RuntimeClock.ts"

/** After a jump, the clock is read at this interval. */
const clockCheckMillis = 10_000

/** Times are in milliseconds since 1970. A jump is in doubt until it has lasted for `Limits.clockJumpPauseMillis`. */
export interface RetentionClock {
  /** What is due at this time can be removed. It ignores a jump ahead that is in doubt. */
  readonly forRemovals: () => number
  /** The same, but it first waits until such a jump is over or has lasted. A second jump may then still be in doubt. */
  readonly afterJump: Effect.Effect<number>
  /** Whether a time has passed. It waits while the answer depends on a jump ahead. */
  readonly hasPassed: (at: number) => Effect.Effect<boolean>
  /** The time from which the age of a new record counts. It ignores a jump back that is in doubt. */
  readonly forRecords: () => number
}

export const make: Effect.Effect<RetentionClock> = Effect.gen(function*() {
  const clock = (yield* RuntimeClock.Skipping)?.program ?? (yield* Clock.Clock)
  // A test sets its clock on purpose.
  if (RuntimeClock.isTestClock(clock)) return following(clock)
  let readAt = Monotonic.millis(clock)
  /** The wall clock less the monotonic one. Only a jump changes that quickly. */
  let offset = clock.currentTimeMillisUnsafe() - readAt
  /** The size of the jump that is in doubt, or 0. */
  let jump = 0
  /** The least size that it has had. If the clock jumps again meanwhile, only this part has lasted. */
  let least = 0
  let lasted = 0
  let isLogged = false

  const readWall = (): number => {
    const wall = clock.currentTimeMillisUnsafe()
    const elapsed = Monotonic.millis(clock)
    let found = wall - elapsed - offset
    const goesOn = Math.sign(found) === Math.sign(jump)
    // The clock may have been right between two reads that are far apart. So only a part of a long interval counts.
    lasted = goesOn ? lasted + Math.min(elapsed - readAt, clockCheckMillis) : 0
    readAt = elapsed
    if (!goesOn || Math.abs(found) < Math.abs(least)) least = found
    if (lasted >= Limits.clockJumpPauseMillis) {
      offset += least
      found -= least
      least = found
      lasted = 0
    }
    jump = Math.abs(found) > Limits.clockJumpMillisMin ? found : 0
    offset += found - jump
    return wall
  }

  const forRemovals = (): number => Math.floor(readWall() - Math.max(jump, 0))
  const afterJump = Effect.gen(function*() {
    let now = forRemovals()
    // The offset changes once the jump has lasted.
    const before = offset
    const isInDoubt = (): boolean => jump > 0 && offset === before
    for (; isInDoubt(); now = forRemovals()) {
      if (!isLogged) {
        isLogged = true
        yield* Effect.logInfo(
          `the clock has jumped ${minutes(jump)} ahead, so retention waits ${minutes(Limits.clockJumpPauseMillis)}. ` +
            "If the time is wrong, correct it before then"
        )
      }
      yield* clock.sleep(Duration.millis(clockCheckMillis))
    }
    isLogged = false
    return now
  })
  const hasPassed = Effect.fnUntraced(function*(at: number) {
    for (let now = forRemovals(); now < at; now = yield* afterJump) if (now + jump < at) return false
    return true
  })
  return { forRemovals, afterJump, hasPassed, forRecords: () => Math.floor(readWall() - Math.min(jump, 0)) }
})

/** Follows each jump at once. */
export const following = (clock: Clock.Clock): RetentionClock => {
  const now = (): number => Math.floor(clock.currentTimeMillisUnsafe())
  return {
    forRemovals: now,
    afterJump: Effect.sync(now),
    hasPassed: (at) => Effect.sync(() => now() >= at),
    forRecords: now
  }
}

/** For Effect's generator of ids, which calls only `currentTimeMillisUnsafe`. The age of a run or a reply counts from the time in its id. */
export const forIds = ({ forRecords }: RetentionClock): Effect.Effect<Clock.Clock> =>
  Effect.map(Clock.Clock, (clock) => Object.assign(Object.create(clock), { currentTimeMillisUnsafe: forRecords }))

const minutes = (millis: number): string => `${Math.round(millis / 60_000)} min`
