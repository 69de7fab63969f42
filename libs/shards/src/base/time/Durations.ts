/** Reads a time as a program gives it. */
import { TimeText } from "@dkv/protocol"
import { Duration, Option, Predicate, Result } from "effect"
import { ActorsError } from "../errors/ActorsError.ts"
import * as Dates from "./Dates.ts"
import * as OptionChecks from "../OptionChecks.ts"
import * as ValueText from "../ValueText.ts"

/** Options whose times may be any string, such as `"5m"` or a variable. */
export type WithTexts<Options> = {
  [Name in keyof Options]: Name extends "retry" | "retention" ? WithTexts<Options[Name]> : OrText<Options[Name]>
}

type OrText<A> = A extends Duration.Duration ? A | string : A

/** The milliseconds, or the cause of a refusal with its remedy. */
type Reading = number | string

/** `docs/reference/times.md` has the forms. `Duration` alone takes much that it does not know for no time at all. */
export const millisOf = (
  name: string,
  input: Duration.Input | string,
  least = 0
): Result.Result<number, ActorsError> => {
  const reading = read(input)
  if (typeof reading === "number" && reading >= least) return Result.succeed(reading)
  const why = typeof reading === "string" ? reading : reading < least ? `it must be at least ${least} ms` : example
  const value = ValueText.shown(typeof input === "number" ? String(input) : input)
  return Result.fail(new ActorsError({ message: `${name} ${value} is no time: ${why}` }))
}

/** The same for a time that people often give as a small number of a larger unit. A number alone counts milliseconds. */
const unlessBare = (unit: string): typeof millisOf => (name, input, least) =>
  typeof input === "number" && input > 0 && input < 1000
    ? Result.fail(
      new ActorsError({
        message: `${name} ${input} has no unit: write for example "${input} ${unit}" or "${input} ms"`
      })
    )
    : millisOf(name, input, least)

export const retentionMillisOf: typeof millisOf = unlessBare("days")
export const timeoutMillisOf: typeof millisOf = unlessBare("seconds")

/** The remedy for a unit that is given as a further argument. */
export const asOneValue = `give the time as one value, such as "2 days". A number alone counts milliseconds`

const example = `write for example "30 seconds"`
const noMonths = `months and years have no fixed length. Write for example "30 days" or { days: 30 }`

const read = (input: unknown): Reading => {
  if (typeof input === "string") return ofText(input.trim())
  if (Dates.isDate(input)) return `it is a date, and a length is needed: ${example}`
  if (Predicate.isObject(input) && !Duration.isDuration(input)) return ofFields(input)
  return Number.isNaN(input) || (Array.isArray(input) && input.some(Number.isNaN)) ? NaN : ofEffect(input)
}

const ofEffect = (input: unknown): number =>
  Option.match(Duration.fromInput(input as Duration.Input), { onNone: () => NaN, onSome: Duration.toMillis })

const ofText = (text: string): Reading => {
  if (/^-?\d+(?:\.\d+)?$/.test(text)) {
    return Number(text) === 0 ? 0 : `it has no unit. Write for example "${text} seconds" or "${text} ms"`
  }
  if (/\d\s*(?:mo|y)|^P[^T]*M/i.test(text)) return noMonths
  if (/^[\d.]+\s*M(?![a-zA-Z])(?!.*S$)/.test(text)) {
    return `M may mean months or minutes. Write "min", or a number of days`
  }
  // Without its P and T, a duration of ISO 8601 is a short form: PT1H30M is 1H30M.
  const short = TimeText.parse(
    text.replace(/^P([\d.WD]*)T?/, "$1").replace(/hrs?(?![a-z])/i, "h")
      .replace(/^(\d+)\s*w(?:eeks?)?(?![a-z])/i, (_, weeks) => `${7 * weeks}d`)
  )
  return short?.hasUnit === true ? short.millis : ofEffect(text)
}

const units = ["weeks", "days", "hours", "minutes", "seconds", "milliseconds", "microseconds", "nanoseconds"]

/** The units of Temporal and Luxon are getters, and the own fields of such a class are no units. */
const ofFields = (input: Readonly<Record<string, unknown>>): Reading => {
  if (["years", "quarters", "months"].some((unit) => Number(input[unit]))) return noMonths
  const remedy = "Write for example { days: 30 }"
  const other = input.constructor?.name === "Object"
    ? OptionChecks.surplusOf(input, units).find((field) => input[field] !== 0)
    : undefined
  if (other !== undefined) return `"${other}" is none of ${units.join(", ")}. ${remedy}`
  const given = units.filter((unit) => Predicate.isNotNullish(input[unit]))
  if (given.length === 0) return `it has no unit with a number. ${remedy}`
  const wrong = given.find((unit) =>
    input[unit] === true || String(input[unit]).trim() === "" || Number.isNaN(Number(input[unit]))
  )
  if (wrong !== undefined) return `its ${wrong} are no number. ${remedy}`
  return ofEffect(Object.fromEntries(given.map((unit) => [unit, Number(input[unit])])))
}
