/** Reads a time as a program gives it. */
import { TimeText } from "@dkv/protocol"
import { Duration, Option, Predicate, Result } from "effect"
import { ActorsError } from "./ActorsError.ts"

/** `"30s"` works as in `dkvctl`. */
export const millisOf = (
  name: string,
  input: Duration.Input | string,
  least = 0
): Result.Result<number, ActorsError> => {
  // `Duration` takes both for no time at all.
  const isMistake = Number.isNaN(input) || input instanceof Date
  const unknown = unknownUnitOf(input)
  if (unknown !== undefined) {
    const message = `${name} ${JSON.stringify(input)} is no time: ${unknown}. Write for example { days: 30 }`
    return Result.fail(new ActorsError({ message }))
  }
  const short = typeof input === "string" ? TimeText.parse(input) : undefined
  const millis = short?.hasUnit === true
    ? short.millis
    : Option.getOrElse(Option.map(Duration.fromInput(input as Duration.Input), Duration.toMillis), () => NaN)
  return !isMistake && millis >= least
    ? Result.succeed(millis)
    : Result.fail(new ActorsError({ message: `${name} "${String(input)}" is no time: write for example "30 seconds"` }))
}

const units = ["weeks", "days", "hours", "minutes", "seconds", "milliseconds", "microseconds", "nanoseconds"]

/** `Duration` ignores other fields, so `{ years: 1 }` would be no time at all. */
const unknownUnitOf = (input: unknown): string | undefined => {
  if (!Predicate.isObject(input) || Duration.isDuration(input) || input instanceof Date) return undefined
  const fields = Object.entries(input)
  const other = fields.find(([unit, count]) => !units.includes(unit) && count !== 0 && count !== undefined)?.[0]
  if (other !== undefined) return `"${other}" is none of ${units.join(", ")}`
  return units.some((unit) => unit in input) ? undefined : "it has no unit"
}
