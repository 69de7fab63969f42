/** The times of a schedule: those of a cron expression in a time zone, or the multiples of an interval since 1970. */
import { DateTime } from "effect"
import * as CronExpressions from "@dkv/shards/base/time/CronExpressions"

export type Timing = { readonly cron: CronExpressions.Stored } | { readonly everyMillis: number }

/** Returns the first time after the given one. */
export type Next = (after: number) => number

/** Parses once, for many times. */
export const nextOf = (timing: Timing): Next =>
  "cron" in timing
    ? CronExpressions.nextOf(timing.cron)
    : (after) => (Math.floor(after / timing.everyMillis) + 1) * timing.everyMillis

export const isSame = (one: Timing, other: Timing): boolean =>
  JSON.stringify(one) === JSON.stringify(other) ||
  ("cron" in one && "cron" in other && CronExpressions.meaningOf(one.cron) === CronExpressions.meaningOf(other.cron))

/** The last time up to `until`. `first` is a time that is not later. It needs few steps, however many times lie between. */
export const lastOf = (next: Next, first: number, until: number): number => {
  let last = first
  for (let bound = until; next(last) <= bound;) {
    const middle = Math.floor((last + bound) / 2)
    const found = next(middle)
    if (found <= bound) last = found
    else bound = middle
  }
  return last
}

/** A time in the zone of its schedule, such as `2030-01-04T02:00:00+01:00`. So its first ten characters are the local day. */
export const localText = (timing: Timing, time: number): string =>
  "cron" in timing && timing.cron[1] !== "UTC"
    ? withoutZeros(DateTime.formatIsoOffset(zonedIn(timing.cron[1])(time)))
    : utcText(time)

export const utcText = (time: number): string => withoutZeros(DateTime.formatIso(DateTime.makeUnsafe(time)))

const withoutZeros = (text: string): string => text.replace(".000", "")

const zonedIn = (name: string): (time: number) => DateTime.Zoned => {
  const { zone } = DateTime.makeZonedUnsafe(0, { timeZone: name })
  return (time) => DateTime.setZone(DateTime.makeUnsafe(time), zone)
}

/** The moment at which the clocks in the zone of a timing show what those in UTC show at `time`. */
export const inZone = (timing: Timing, time: number): number =>
  "cron" in timing
    ? DateTime.toEpochMillis(DateTime.makeZonedUnsafe(time, { timeZone: timing.cron[1], adjustForTimeZone: true }))
    : time
