/** Checks the lists of definitions that a program gives. */
import { Predicate } from "effect"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { shown } from "@dkv/shards/base/ValueText"

/** Throws unless each entry has one of these fields. */
export const check = (name: string, list: unknown, ...fields: ReadonlyArray<string>): void => {
  if (list === undefined) return
  if (typeof list === "string" || !Predicate.isIterable(list)) {
    throw new ActorsError({ message: `${name} is no list: write its definitions in brackets, as in [A, B]` })
  }
  // Any other iterable may give its entries only once.
  if (!Array.isArray(list)) return
  const index = list.findIndex((entry) => !fields.some((field) => Predicate.hasProperty(entry, field) && entry[field]))
  if (index < 0) return
  const remedy = list[index] === undefined
    ? "check its import"
    : name === "schedules"
    ? "give what schedule has returned. One that is written with Effect belongs in layer"
    : "give what actor, workflow, event or stream has returned. Handlers that are written with Effect belong in layer"
  throw new ActorsError({
    message: `entry ${index + 1} of ${name} is ${shown(list[index])}, and no definition: ${remedy}`
  })
}
