/**
 * The stored state of a schedule, and what deploys and operators do to it. It is pure. `Starts.ts` takes the times out of it.
 *
 * No time starts twice, unless a backfill is forced:
 *
 * 1. The _cursor_ never goes back. The times after it are still to come.
 * 2. A time up to the cursor starts only from a _batch_. When the cursor jumps, the times that it passes become a batch, or are left out.
 * 3. A backfill makes batches only of times up to the cursor that have not run, and are in no other batch.
 * 4. One commit starts a time, takes it out of its batch or moves the cursor, and adds it to `ran`.
 */
import { Result } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Declared } from "./Definition.ts"
import * as Periods from "./Periods.ts"
import * as Timing from "./Timing.ts"

export interface Progress extends Declared {
  readonly cursor: number
  /** Times that were due, and had not started when the schedule was changed or resumed. The oldest come first. */
  readonly backlog: ReadonlyArray<Batch>
  readonly backfills: ReadonlyArray<Backfill>
  /** The times of the triggers that wait. */
  readonly triggers: ReadonlyArray<number>
  readonly triggeredAt?: number | undefined
  /** Each time that has started stands for the period up to the next one. So a schedule without gaps has one period. */
  readonly ran: ReadonlyArray<Periods.Period>
  /** `ran` has lost its periods before this time. */
  readonly knownFrom?: number | undefined
  /** A deploy has changed its timing then. `ran` does not show which earlier times of the present timing have run. */
  readonly retimedAt?: number | undefined
  readonly last?: Last | undefined
  /** While `last` is from a backfill: the last run that was not. */
  readonly beforeBackfill?: Last | undefined
  /** Since when its times wait, and whether that is reported (`Lateness.ts`). */
  readonly behindSince?: number | undefined
  readonly isLate?: true | undefined
  /** The rate allows no start before this time. */
  readonly restsUntil?: number | undefined
  readonly pausedAt?: number | undefined
  readonly removedAt?: number | undefined
  /** Only a script may have lacked it. So its times since the removal are missed ones, and are not left out. */
  readonly mayReturn?: true | undefined
}

/** The times of a timing after one time, and up to another. It has at least one. */
export interface Batch {
  readonly timing: Timing.Timing
  readonly after: number
  readonly to: number
}

export interface Backfill extends Batch {
  /** Its times that have not started. */
  readonly count: number
  readonly isForced: boolean
}

export interface Last {
  readonly workflow: string
  readonly key: string
  readonly due: number
  readonly startedAt: number
  readonly cause: "schedule" | "trigger" | "backfill"
}

/** Why an operator's request is refused. */
export type Refusable<A> = Result.Result<A, string>

/** The new definition counts from now on. The times of the old one that are due still run. */
export const define = (before: Progress | undefined, declared: Declared, now: number): Progress => {
  if (before === undefined) return { ...declared, cursor: now, backlog: [], backfills: [], triggers: [], ran: [] }
  const moved = moveCursor(before, now)
  // The last daily run must not stand for the hourly times of that day that are still to come.
  const ran = Periods.remove(moved.ran, [moved.cursor + 1, Infinity])
  const isSameTiming = Timing.isSame(before.definition.timing, declared.definition.timing)
  const hasPast = moved.ran.length + moved.backlog.length + moved.backfills.length > 0
  return {
    ...moved,
    ...declared,
    ...!isSameTiming && hasPast && { ran, retimedAt: moved.cursor },
    removedAt: undefined,
    mayReturn: undefined
  }
}

/** It keeps its record, its pause and the times that wait, in case that it is declared again. */
export const remove = (progress: Progress, now: number): Progress => ({ ...progress, removedAt: now, mayReturn: true })

/** The times since the removal are left out. Those that were due before it still run if the schedule returns. */
export const confirmRemoval = (progress: Progress): Progress => ({
  ...moveCursor(progress, progress.removedAt!),
  mayReturn: undefined
})

export const pause = (progress: Progress, now: number): Progress => ({
  ...progress,
  pausedAt: progress.pausedAt ?? now
})

/** The times of the pause are left out. Those that were due before it still run. */
export const resume = (progress: Progress, now: number): Progress =>
  progress.pausedAt === undefined ? progress : { ...moveCursor(progress, now), pausedAt: undefined }

/** Each trigger has a time of its own, which is `triggeredAt` of the result. */
export const trigger = (progress: Progress, now: number): Refusable<Progress> => {
  if (progress.triggers.length >= Limits.scheduleTriggersMax) {
    return Result.fail(
      `${progress.triggers.length} triggers wait already, which is the limit: wait for them, or cancel them`
    )
  }
  const triggeredAt = Math.max(now, (progress.triggeredAt ?? -1) + 1)
  return Result.succeed({ ...progress, triggers: [...progress.triggers, triggeredAt], triggeredAt })
}

/** `times` are all times of the present timing within some period up to `now`, in their order. */
export const backfill = (
  before: Progress,
  times: ReadonlyArray<number>,
  isForced: boolean,
  now: number
): Refusable<Progress> => {
  if (times.length === 0) return Result.succeed(before)
  if (!isForced && times[0]! < (before.knownFrom ?? -Infinity)) {
    return Result.fail(
      `it no longer has a record of the runs before ${
        Timing.utcText(before.knownFrom!)
      }: begin there, or force the backfill`
    )
  }
  // Monday has run at 03:00. Whether that was the run for 02:00 of that day, only its owner knows.
  if (!isForced && times[0]! <= (before.retimedAt ?? -Infinity)) {
    return Result.fail(
      `a deploy has changed its times at ${
        Timing.utcText(before.retimedAt!)
      }, so it cannot tell which earlier ones have run: ` +
        "begin after that, or force a backfill of only the missing times"
    )
  }
  // Such a schedule may leave out times that are due, so the backfill takes them over.
  const cursor = before.definition.missed === "all" ? before.cursor : Math.max(before.cursor, times.at(-1)!)
  const progress = before.pausedAt === undefined ? { ...before, cursor } : moveCursor(before, now)
  const waiting = [...progress.backlog, ...progress.backfills.filter((one) => one.isForced || !isForced)]
  const taken = [
    ...isForced ? [] : progress.ran,
    ...waiting.map(({ after, to }): Periods.Period => [after + 1, to + 1])
  ]
  const open = taken.reduce(Periods.remove, [[times[0]!, progress.cursor + 1]] as ReadonlyArray<Periods.Period>)
  const added = open.flatMap((period): Array<Backfill> => {
    const own = times.filter((time) => Periods.has(period, time))
    const { timing } = progress.definition
    return own.length === 0 ? [] : [{ timing, after: own[0]! - 1, to: own.at(-1)!, count: own.length, isForced }]
  })
  const backfills = [...progress.backfills, ...added]
  return backfills.length <= Limits.scheduleBatchesMax ? Result.succeed({ ...progress, backfills }) : Result.fail(
    `its backfills would have ${backfills.length} separate periods, and the limit is ${Limits.scheduleBatchesMax}: ` +
      "wait for the earlier ones, or choose a shorter period"
  )
}

/** Drops the backfills and the triggers that wait. */
export const cancel = (progress: Progress): Progress => ({ ...progress, backfills: [], triggers: [] })

/** The number of times that its backfills have not started. */
export const backfillCount = ({ backfills }: Progress): number => backfills.reduce((sum, { count }) => sum + count, 0)

/** The first of its own times that has not started. It may be in the past. */
export const nextTime = ({ backlog: [first], cursor, definition }: Progress): number =>
  Timing.nextOf(first?.timing ?? definition.timing)(first?.after ?? cursor)

export const hasWaiting = (progress: Progress, now: number): boolean =>
  progress.triggers.length + progress.backfills.length > 0 ||
  (progress.pausedAt === undefined && nextTime(progress) <= now)

/** The last run that is not from a backfill. */
export const lastRun = ({ beforeBackfill, last }: Progress): Last | undefined =>
  last?.cause === "backfill" ? beforeBackfill : last

/** Puts the times that are due into the backlog. Beyond its limit, the newest are left out, and a backfill can start them. */
export const moveCursor = (progress: Progress, now: number): Progress => {
  const { backlog, cursor, definition: { timing }, pausedAt = now, removedAt } = progress
  const to = Math.min(pausedAt, now)
  const isOwed = (removedAt === undefined || progress.mayReturn) && Timing.nextOf(timing)(cursor) <= to
  const last = backlog.at(-1)
  const joined = last?.to === cursor && Timing.isSame(last.timing, timing)
    ? backlog.with(-1, { ...last, to })
    : [...backlog, { timing, after: cursor, to }].slice(0, Limits.scheduleBatchesMax)
  return { ...progress, cursor: Math.max(cursor, now), backlog: isOwed ? joined : backlog }
}
