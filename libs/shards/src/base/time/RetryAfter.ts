/** The pause that an error asks for with its field `retryAfter`. Source: RFC 9110, 10.2.3 "Retry-After". */
import { Predicate, Result } from "effect"
import * as Dates from "./Dates.ts"
import * as Durations from "./Durations.ts"
import * as ProcessWarnings from "../ProcessWarnings.ts"
import * as ValueText from "../ValueText.ts"
import * as Limits from "../Limits.ts"

/** `isLeast`: it only lengthens the usual pause. Libraries give their errors such numbers, also in seconds. */
export type RetryAfter = { readonly millis: number; readonly isLeast?: true } | { readonly at: number }

/** One that cannot be read gets a warning, and has no effect. */
export const of = (error: unknown): RetryAfter | undefined => {
  const given = Result.getOrUndefined(
    Result.try(() => Predicate.hasProperty(error, "retryAfter") ? error.retryAfter : undefined)
  )
  // `headers.get` returns null.
  if (Predicate.isNullish(given) || given === "") return undefined
  const found = read(typeof given === "string" ? given.trim() : given)
  if (found === undefined) {
    ProcessWarnings.warn(
      "retryAfter",
      `retryAfter ${
        ValueText.shown(given)
      } of an error has no effect: give the text of the header, a Date, or a time such as "30 seconds"`
    )
  } else if (typeof given === "number" && given > 0 && given < 1000) {
    ProcessWarnings.warn(
      "retryAfter in milliseconds",
      `retryAfter ${given} of an error means milliseconds: for seconds, write "${given} seconds"`
    )
  } else if ("millis" in found && found.millis > Limits.retryAfterMillisMax) {
    ProcessWarnings.warn(
      "long retryAfter",
      `retryAfter ${ValueText.shown(given)} of an error counts as one day. For a point in time, give a Date`
    )
  }
  return found
}

/** The pause after an attempt that has failed `now`. */
export const pauseMillis = (asked: RetryAfter | undefined, usualMillis: number, now: number): number => {
  if (asked === undefined) return usualMillis
  const millis = Math.min("at" in asked ? asked.at - now : asked.millis, Limits.retryAfterMillisMax)
  // A server that always answers 0, or whose clock is behind, must not get attempts without a backoff.
  return "isLeast" in asked || millis < Limits.attemptPauseMillis ? Math.max(millis, usualMillis) : millis
}

const read = (given: unknown): RetryAfter | undefined => {
  if (typeof given === "number") return given >= 0 ? { millis: given, isLeast: true } : undefined
  if (typeof given === "string" && /^\d+(?:\.\d+)?$/.test(given)) return { millis: Number(given) * 1000 }
  if (Dates.isDate(given)) {
    return Result.getOrUndefined(Result.map(Dates.millisOf("retryAfter", given, 0), (at) => ({ at })))
  }
  if (typeof given === "string" && /^[a-z]{3}.* \d\d:\d\d:\d\d /i.test(given)) {
    // The third form of RFC 9110, 5.6.7 names no zone, and is in UTC too.
    const at = Date.parse(given.replace(/:\d\d \d{4}$/, "$& GMT"))
    return Number.isNaN(at) ? undefined : { at }
  }
  return Result.getOrUndefined(Result.map(Durations.millisOf("retryAfter", given as string), (millis) => ({ millis })))
}
