/** Reads a date as a program gives it. `Date` alone takes February 30 for a day in March, and "tomorrow 9" for one in 2001. */
import { DateTime, Option, Predicate, Result } from "effect"
import { ActorsError } from "../errors/ActorsError.ts"
import * as ValueText from "../ValueText.ts"

/** An `Instant` or a `ZonedDateTime` of Temporal. */
export interface Instant {
  readonly epochMilliseconds: number
}

/** Tells a date from a length of time, where both are allowed. */
export const isDate = (input: unknown): boolean =>
  typeof input === "string"
    ? /^\s*\d{4}-\d/.test(input)
    : typeof input === "object" &&
      ["getTime", "epochMilliseconds", "toDate", "toJSDate"].some((field) => Predicate.hasProperty(input, field))

/** Milliseconds since 1970. `docs/reference/times.md` has the forms. */
export const millisOf = (name: string, input: unknown, now: number): Result.Result<number, ActorsError> => {
  const millis = read(input)
  // The clock of a test may begin in 1970.
  const isDoubtful = now > 1e11 && typeof input === "number" && input > 0 && (input < 1e12 || input >= 1e13)
  if (!Number.isNaN(millis) && !isDoubtful) return Result.succeed(millis)
  const why = isDoubtful
    ? "as milliseconds since 1970, it is before 2001 or after 2286. Multiply seconds by 1000, or give a Date"
    : `give a Date, or a day that exists with its year first, and a time with its zone, such as "2030-03-01T09:00+01:00"`
  return Result.fail(new ActorsError({ message: `${name} ${ValueText.shown(input)} is no date: ${why}` }))
}

/** Whether a delay is rather a date, as `Date.now() + 5000` is. */
export const isTimestamp = (millis: number, now: number): boolean =>
  millis > 1e12 && Math.abs(millis - now) < 400 * 86_400_000 && millis % (365 * 86_400_000) !== 0

/** A day, or a time with its offset (RFC 3339 §5.6). Temporal adds the name of the zone (RFC 9557). */
const iso = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d))(?:\[.*\])?)?$/i

const read = (input: unknown): number => {
  if (typeof input === "string") return ofText(input.trim())
  if (typeof input === "number") return ofEffect(input)
  if (!Predicate.isObject(input)) return NaN
  if ("epochMilliseconds" in input) return ofEffect(input)
  const convert = input.getTime ?? input.toDate ?? input.toJSDate
  return typeof convert === "function" ? Number(convert.call(input)) : NaN
}

const ofText = (text: string): number => {
  const [, day = "", time = "00:00Z"] = iso.exec(text) ?? []
  const exists = Option.exists(DateTime.make(day), (date) => DateTime.formatIsoDateUtc(date) === day)
  return exists ? Date.parse(`${day}T${time}`) : NaN
}

const ofEffect = (input: unknown): number =>
  Option.match(DateTime.make(input as DateTime.DateTime.Input), { onNone: () => NaN, onSome: DateTime.toEpochMillis })
