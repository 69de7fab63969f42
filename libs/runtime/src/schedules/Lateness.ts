/** Tells whether a schedule is late by two of its times, or silenced by a wrong clock. It is pure. */
import * as Limits from "@dkv/shards/base/Limits"
import { nextTime, type Progress } from "./Progress.ts"
import type { Situation } from "./Starts.ts"
import * as Timing from "./Timing.ts"

/** A failover may delay a schedule for so long, and one that is due each second must not report it. */
const graceMillis = 3 * Limits.leaseMillis

/**
 * Adds the lateness to what `Starts.choose` has made of `before`. Only times that a runner has seen waiting count, so those of an
 * outage do not. A time that is left out for the last run counts, because a run that never ends would stop that schedule too.
 */
export const note = (before: Progress, after: Progress, { heldUntil, isWorking, now }: Situation): Progress => {
  const wasDue = before.behindSince !== undefined || nextTime(before) <= now
  const isBehind = after.pausedAt === undefined && (nextTime(after) <= now || (wasDue && isWorking))
  const since = catchesUp(before, after, now) ? now : Math.min(Math.max(before.behindSince ?? now, heldUntil), now)
  const next = Timing.nextOf(after.definition.timing)
  const hasLostTwo = isBehind && now - since >= graceMillis && next(next(since - graceMillis)) <= now
  const behindSince = isBehind ? since : undefined
  const isLate = hasLostTwo || isSilenced(after, now) || undefined
  return behindSince === after.behindSince && isLate === after.isLate ? after : { ...after, behindSince, isLate }
}

/** One that is behind looks again soon. Otherwise a rare look would make it late, or keep it so after its run has ended. */
export const wakeAt = ({ behindSince }: Progress, wanted: number | undefined, now: number): number | undefined => {
  if (behindSince === undefined) return wanted
  const millis = Math.min(Math.max(now - behindSince, Limits.tickMillis), Limits.schedulePollMillisMax)
  return Math.min(wanted ?? Infinity, now + millis)
}

/** The wait for a rolling deploy does not count. */
export const excuse = (progress: Progress): Progress =>
  progress.isLate || progress.behindSince === undefined ? progress : { ...progress, behindSince: undefined }

/** A clock that was ahead has moved the cursor past times that are still to come. Or this clock is behind. */
export const isSilenced = ({ cursor, definition, pausedAt }: Progress, now: number): boolean =>
  pausedAt === undefined && cursor > now + Limits.scheduleLateMillis && Timing.nextOf(definition.timing)(now) <= cursor

/** Why it is late, and what to do. Undefined if it is not. */
export const reasonOf = (progress: Progress, now: number): string | undefined => {
  const { behindSince, cursor, isLate, last, pausedAt, removedAt } = progress
  if (pausedAt !== undefined || removedAt !== undefined) return undefined
  if (isSilenced(progress, now)) {
    return `It starts nothing until ${Timing.utcText(cursor)}, because a clock has shown that time already. ` +
      "Correct the clock. If that was ahead, give the schedule a new name."
  }
  if (!isLate || behindSince === undefined) return undefined
  const run = last === undefined ? "its runs" : `its last run, ${last.workflow} ${JSON.stringify(last.key)},`
  return `It has been behind since ${Timing.utcText(behindSince)}. ` +
    `Check that ${run} can end before the next time, and that a runner with this schedule is up.`
}

/** It starts its times at least twice as fast as they become due. */
const catchesUp = (before: Progress, after: Progress, now: number): boolean =>
  after.last !== before.last && nextTime(after) - nextTime(before) >= 2 * (now - (before.last?.startedAt ?? now))
