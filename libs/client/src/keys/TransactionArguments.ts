/** The checks of a transaction as a whole. Its conditions and operations have checked their own arguments. */
import { Predicate } from "effect"
import * as Is from "../arguments/Arguments.ts"

export const condition: Is.Check = Is.must(
  "a condition such as Transaction.exists(key)",
  (value) => Predicate.hasProperty(value, "condition")
)

const step = Is.must(
  "an operation such as Transaction.put(key, value)",
  (value) => Predicate.hasProperty(value, "operation")
)

const steps = Is.optional(Is.each(
  step,
  Is.must(
    "operations with names, such as { saved: Transaction.put(key, value) }",
    (value) => Predicate.isObjectOrArray(value) && !Predicate.isFunction((value as { read?: unknown }).read)
  )
))

const parts = Is.object(
  { if: Is.optional(Is.each(condition, Is.must("an array of conditions", Array.isArray))), then: steps, else: steps },
  "{ if: [], then: {}, else: {} }"
)

/** Conditions under another name would be left out in silence, and the writes would be made. */
export const transaction: Is.Check = (given) => {
  const fault = parts(given)
  if (fault !== undefined) return fault
  for (const [name, value] of Object.entries(given as object)) {
    if (name === "if" || name === "then" || name === "else" || !Predicate.isObjectOrArray(value)) continue
    return ` has the unknown field "${name}": its parts are called if, then and else`
  }
  return undefined
}
