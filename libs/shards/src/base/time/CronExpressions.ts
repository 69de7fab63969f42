/** Cron expressions as people write them. A timer stores a form that Effect's `Cron` parses, so that each release can read it. */
import { Cron, DateTime, Option, Result } from "effect"
import * as ValueText from "../ValueText.ts"

export type Stored = readonly [expression: string, timeZone: string]

/** Throws at a mistake. An expression that `Cron` parses stays as it is, because a timer that is set again is compared by its text. */
export const read = (expression: string, timeZone: string, now: number): Stored => {
  const refusal = (why: string): Error =>
    new Error(`the cron expression ${ValueText.shown(expression)} is not valid: ${why}`)
  if (typeof expression !== "string") throw refusal(form)
  checkZone(timeZone)
  const text = parses(expression) ? expression : Result.getOrThrowWith(rewritten(expression), refusal)
  if (Result.isFailure(Result.try(() => next([text, timeZone], now)))) {
    throw refusal("none of its months has such a day. Choose an earlier day")
  }
  return [text, timeZone]
}

/**
 * Parses once, for many times. The function returns the first time after the given one.
 *
 * When the clocks go forward, a skipped time keeps the old offset: 02:30 is due at 03:30. When they go back, an hour comes twice. A
 * schedule for all hours runs in both, and any other only in the first.
 *
 * `Cron` gets no zone, because it loses skipped times. At 03:10, it says that 02:30 is next due tomorrow.
 */
export const nextOf = ([expression, timeZone]: Stored): (after: number) => number => {
  const cron = Cron.parseUnsafe(expression, DateTime.zoneMakeOffset(0))
  const isHourly = cron.hours.size === 0 || cron.hours.size === 24
  const offsetAt = offsetsOf(timeZone)
  const nextWith = (offset: number, after: number): number => Cron.next(cron, after + offset).getTime() - offset
  /** It is exact up to `shiftMillisMax` ahead. A later time may have another offset. */
  const nextNear = (after: number): number => {
    const oldOffset = offsetAt(after - shiftMillisMax)
    const newOffset = offsetAt(after + shiftMillisMax)
    const oldTime = nextWith(oldOffset, after)
    if (oldOffset === newOffset) return oldTime
    const changeAt = firstChange(offsetAt, after - shiftMillisMax, after + shiftMillisMax)
    const oldEndsAt = changeAt + Math.max(newOffset - oldOffset, 0)
    const newBeginsAt = isHourly ? changeAt : changeAt + Math.max(oldOffset - newOffset, 0)
    const newTime = nextWith(newOffset, Math.max(after, newBeginsAt - 1))
    return oldTime < oldEndsAt ? Math.min(oldTime, newTime) : newTime
  }
  return function next(after): number {
    const time = nextNear(Math.floor(after))
    return time <= after + shiftMillisMax ? time : next(time - shiftMillisMax)
  }
}

export const next = (stored: Stored, after: number): number => nextOf(stored)(after)

/** It is the same for all wordings of the same times, such as `1-5` and `MON-FRI`, or `*` and `0-59`. */
export const meaningOf = ([expression, timeZone]: Stored): string => {
  const { days, hours, minutes, months, seconds, weekdays } = Cron.parseUnsafe(expression)
  const flags = (set: ReadonlySet<number>, min: number, max: number): Array<boolean> =>
    Array.from({ length: max - min + 1 }, (_, at) => set.size === 0 || set.has(min + at))
  // A date must fit both its day and its weekday if one of these fields begins with `*`.
  const needsBoth = days.size === 0 || weekdays.size === 0 || /(?:^|\s)\*\S*(?:\s+\S+\s+\S+)?$/.test(expression.trim())
  const dates = flags(days, 1, 31).map((day) => flags(weekdays, 0, 6).map((is) => needsBoth ? day && is : day || is))
  const times = [flags(seconds, 0, 59), flags(minutes, 0, 59), flags(hours, 0, 23), flags(months, 1, 12)]
  return JSON.stringify([dates, times, zoneNameOf(timeZone)])
}

/** No zone moves its clocks by this much for daylight saving time. */
const shiftMillisMax = 3 * 3_600_000

const offsetsOf = (timeZone: string): (time: number) => number => {
  const zone = Option.getOrThrow(DateTime.zoneFromString(timeZone))
  return (time) => DateTime.zonedOffset(DateTime.setZone(DateTime.makeUnsafe(time), zone))
}

/** The first time that has the offset of `until`. `from` has another one. */
const firstChange = (offsetAt: (time: number) => number, from: number, until: number): number => {
  if (until - from <= 1) return until
  const middle = Math.floor((from + until) / 2)
  return offsetAt(middle) === offsetAt(from)
    ? firstChange(offsetAt, middle, until)
    : firstChange(offsetAt, from, middle)
}

const form = `write minute, hour, day, month and weekday, such as "30 9 * * MON-FRI", or a name such as "@daily"`

const shorthands: ReadonlyMap<string, string> = new Map(Object.entries({
  "@yearly": "0 0 1 1 *",
  "@annually": "0 0 1 1 *",
  "@monthly": "0 0 1 * *",
  "@weekly": "0 0 * * 0",
  "@daily": "0 0 * * *",
  "@midnight": "0 0 * * *",
  "@hourly": "0 * * * *"
}))

interface Field {
  readonly title: string
  readonly min: number
  readonly max: number
  readonly names?: ReadonlyArray<string>
}

const months = "january february march april may june july august september october november december".split(" ")
const weekdays = "sunday monday tuesday wednesday thursday friday saturday".split(" ")

const fields: ReadonlyArray<Field> = [
  { title: "second", min: 0, max: 59 },
  { title: "minute", min: 0, max: 59 },
  { title: "hour", min: 0, max: 23 },
  { title: "day", min: 1, max: 31 },
  { title: "month", min: 1, max: 12, names: months },
  { title: "weekday", min: 0, max: 7, names: weekdays }
]

const parses = (text: string): boolean => Result.isSuccess(Cron.parse(text))

const rewritten = (expression: string): Result.Result<string, string> => {
  const given = (shorthands.get(expression.trim().toLowerCase()) ?? expression).trim().replaceAll(/,\s+/g, ",").split(
    /\s+/
  )
  if (given.length !== 5 && given.length !== 6) return Result.fail(form)
  if (given.includes("?") && /\d/.test(given.at(-1)!)) {
    return Result.fail(`schedulers with "?" differ in how they number weekdays. Write a name, such as MON`)
  }
  const used = fields.slice(-given.length)
  const parts = given.map((part, at) => plainOf(part.toLowerCase(), used[at]!))
  const wrong = parts.findIndex((part, at) => !parses(parts.map(() => "*").with(at, part).join(" ")))
  if (wrong < 0) return Result.succeed(parts.join(" "))
  const { max, min, title } = used[wrong]!
  const remedy = /^\d*[lw]+\b|#/.test(parts[wrong]!)
    ? "L, W and # are not supported: run on each day that may fit, and check the date in the handler"
    : `Write *, a number from ${min} to ${max}, a list or a rising range. For a step above ${max}, use every()`
  return Result.fail(`"${given[wrong]}" is no ${title}. ${remedy}`)
}

/** Replaces `?` and names, and divides a range that wraps around, such as `FRI-MON`. */
const plainOf = (part: string, { max, min, names = [], title }: Field): string => {
  if (part === "?" && (title === "day" || title === "weekday")) return "*"
  const numbered = part.replaceAll(/\b[a-z]{3,}\b/g, (word) => {
    const index = names.findIndex((name) => name.startsWith(word))
    return index < 0 ? word : String(min + index)
  })
  // "9-5" may mean office hours, so only months and weekdays wrap around.
  if (names.length === 0) return numbered
  return numbered.replaceAll(
    /(?<=^|,)(\d+)-(\d+)(?=,|$)/g,
    (range, from, to) => Number(from) > Number(to) ? `${from}-${max},${min}-${to}` : range
  )
}

const checkZone = (timeZone: string): void => {
  const remedy = `write a name such as "Europe/Berlin"`
  const zone = typeof timeZone === "string" ? DateTime.zoneFromString(timeZone) : Option.none()
  if (Option.isNone(zone)) throw new Error(`the time zone ${ValueText.shown(timeZone)} is unknown: ${remedy}`)
  // BST is in Bangladesh, ART in Egypt, ECT in France, and EST has no summer time.
  if (/^(?:[a-z]st|act|art|ect)$/i.test(timeZone)) {
    throw new Error(`the time zone "${timeZone}" would be read as ${zoneNameOf(timeZone)}: ${remedy}`)
  }
  // These names have the sign of POSIX, which is the opposite of the usual one.
  const [, sign, hours] = /^Etc\/GMT([+-])([1-9]\d?)$/i.exec(timeZone) ?? []
  if (sign !== undefined) {
    const offset = `${sign === "+" ? "-" : "+"}${hours!.padStart(2, "0")}:00`
    throw new Error(`the time zone "${timeZone}" would be read as UTC${offset}: ${remedy}, or the offset "${offset}"`)
  }
}

const zoneNameOf = (timeZone: string): string => new Intl.DateTimeFormat("en", { timeZone }).resolvedOptions().timeZone
