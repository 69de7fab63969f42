/**
 * Chooses the times of a schedule that start now. It is pure. Triggers come first. The times that are due take turns with those of
 * backfills, because a schedule that is always behind would never get to a backfill.
 */
import * as Limits from "@dkv/shards/base/Limits"
import { keyOf, type Scheduled, triggerKeyOf } from "./Definition.ts"
import * as Periods from "./Periods.ts"
import { type Batch, type Last, lastRun, moveCursor, type Progress } from "./Progress.ts"
import * as Timing from "./Timing.ts"

export interface Situation {
  readonly now: number
  /** The last run has not finished. */
  readonly isWorking: boolean
  /** The end of the last hold of its workflow. A run that was held is no reason to skip a time. */
  readonly heldUntil: number
}

export interface Start extends Scheduled {
  /** A finished run with its key begins again. */
  readonly isForced: boolean
}

export interface Outcome {
  readonly progress: Progress
  readonly starts: ReadonlyArray<Start>
  /** When to choose again. Undefined if only an operator or a deploy can give it work. */
  readonly wakeAt: number | undefined
}

export const choose = (before: Progress, situation: Situation): Outcome => {
  const { now } = situation
  const { overlap, timing } = before.definition
  const next = Timing.nextOf(timing)
  const isActive = before.pausedAt === undefined
  let progress = isActive ? skipOverlaps(skipMissed(before, next, now), next, situation) : before
  const isWaiting = situation.isWorking && overlap !== "allow"
  const startsMax = isWaiting || isResting(progress, now) ? 0 : overlap === "allow" ? Limits.scheduleStartsPerSecond : 1
  const starts: Array<Start> = []
  while (starts.length < startsMax) {
    const taken = take(progress, next, now)
    if (taken === undefined) break
    starts.push(taken.start)
    progress = { ...taken.progress, restsUntil: now + starts.length * 1000 / Limits.scheduleStartsPerSecond }
  }
  const comesAt = isActive ? next(progress.cursor) : undefined
  if (take(progress, next, now) === undefined) return { progress, starts, wakeAt: comesAt }
  const again = isResting(progress, now) ? progress.restsUntil! : now + pollMillis(progress, now)
  // A time that is to be skipped, or may not be late, needs a look when it is due.
  return { progress, starts, wakeAt: comesAt !== undefined && comesAt > now ? Math.min(comesAt, again) : again }
}

/** A rest is never longer than a second, unless the clock was set back. */
const isResting = ({ restsUntil = 0 }: Progress, now: number): boolean => now < restsUntil && restsUntil <= now + 1000

/** The longer the last run has worked, the less often it is looked at. */
const pollMillis = ({ last }: Progress, now: number): number =>
  Math.min(Math.max(Math.ceil((now - last!.startedAt) / 4), Limits.schedulePollMillisMin), Limits.schedulePollMillisMax)

/** Leaves at most the latest of the times that are due, unless all must run. */
const skipMissed = (progress: Progress, next: Timing.Next, now: number): Progress => {
  const { backlog, cursor, definition: { missed } } = progress
  if (missed === "all") return progress
  const isTooLate = (time: number): boolean => missed === "none" && now - time > Limits.scheduleLateMillis
  if (next(cursor) <= now) {
    const latest = Timing.lastOf(next, next(cursor), now)
    return { ...progress, backlog: [], cursor: isTooLate(latest) ? latest : latest - 1 }
  }
  const batch = backlog.at(-1)
  if (batch === undefined) return progress
  const nextOfBatch = Timing.nextOf(batch.timing)
  const latest = Timing.lastOf(nextOfBatch, nextOfBatch(batch.after), batch.to)
  return { ...progress, backlog: isTooLate(latest) ? [] : [{ ...batch, after: latest - 1 }] }
}

/** A time that was due before the last run began is a missed one, and waits. So does one behind a trigger or a backfill. */
const skipOverlaps = (progress: Progress, next: Timing.Next, { heldUntil, isWorking, now }: Situation): Progress => {
  const { cursor, definition, last } = progress
  if (definition.overlap !== "skip" || !isWorking || last?.cause !== "schedule") return progress
  const first = next(cursor)
  if (first > now || first <= Math.max(last.startedAt, heldUntil)) return progress
  // Each time gets a look when it is due. So several of them show an outage, in which the last run could not finish.
  return next(first) <= now ? moveCursor(progress, now) : { ...progress, cursor: now }
}

interface Taken {
  readonly progress: Progress
  readonly start: Start
}

const take = (progress: Progress, next: Timing.Next, now: number): Taken | undefined => {
  const { backfills, backlog, cursor, definition: { timing, workflow }, name, pausedAt, triggers } = progress
  const taken = (left: Progress, from: Timing.Timing, due: number, cause: Last["cause"], isForced = false): Taken => {
    const key = cause === "trigger" ? triggerKeyOf(name, due) : keyOf(name, due)
    const beforeBackfill = cause === "backfill" ? lastRun(left) : undefined
    return {
      progress: { ...left, beforeBackfill, last: { workflow, key, due, startedAt: now, cause } },
      start: { key, due: Timing.localText(from, due), isForced }
    }
  }
  if (triggers.length > 0) return taken({ ...progress, triggers: triggers.slice(1) }, timing, triggers[0]!, "trigger")
  const hasTurn = pausedAt === undefined && (backfills.length === 0 || progress.last?.cause !== "schedule")
  if (hasTurn && backlog.length > 0) {
    const { period, rest } = split(backlog[0]!, timing)
    const left = { ...progress, backlog: [...rest, ...backlog.slice(1)] }
    return taken(noteRun(left, period), backlog[0]!.timing, period[0], "schedule")
  }
  const due = next(cursor)
  if (hasTurn && due <= now) {
    return taken(noteRun({ ...progress, cursor: due }, [due, next(due)]), timing, due, "schedule")
  }
  const [batch, ...later] = backfills
  if (batch === undefined) return undefined
  const { period, rest } = split({ ...batch, count: batch.count - 1 }, timing)
  const left = { ...progress, backfills: [...rest, ...later] }
  return taken(noteRun(left, period), batch.timing, period[0], "backfill", batch.isForced)
}

/** The period of its first time, and what is left. A time of an earlier timing stands for none beyond its batch. */
const split = <B extends Batch>(batch: B, present: Timing.Timing): { period: Periods.Period; rest: Array<B> } => {
  const next = Timing.nextOf(batch.timing)
  const due = next(batch.after)
  const following = next(due)
  return {
    period: [due, Timing.isSame(batch.timing, present) ? following : Math.min(following, batch.to + 1)],
    rest: following <= batch.to ? [{ ...batch, after: due }] : []
  }
}

const noteRun = (progress: Progress, period: Periods.Period): Progress => {
  const ran = Periods.add(progress.ran, period)
  if (ran.length <= Limits.schedulePeriodsMax) return { ...progress, ran }
  return { ...progress, ran: ran.slice(1), knownFrom: Math.max(progress.knownFrom ?? 0, ran[0]![1]) }
}
