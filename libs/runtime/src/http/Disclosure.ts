/**
 * What an answer may show. The `cause` of an error and the message of a defect may have secrets, such as a row of a database.
 * A member's user may read the whole prefix, and gets both. A program's server may be public, and gives out neither.
 */
import { Predicate } from "effect"
import type { Call, Catalog } from "@dkv/shards/delivery/relay/Catalog"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import type { Target } from "@dkv/shards/delivery/relay/Target"

const unexpected = "an unexpected error: see the log of the application"

const publicForms = new WeakMap<Problem.Problem, Problem.Problem>()

/** For a problem whose message may quote an error, such as the one that has paused an inbox. */
export const withPublicMessage = (whole: Problem.Problem, message: string): Problem.Problem => {
  publicForms.set(whole, Problem.make(whole.code, message))
  return whole
}

export const problem = ({ isLocal }: Target, whole: Problem.Problem): Problem.Problem => {
  if (!isLocal) return whole
  if (whole.code === "internal") return Problem.make("internal", `the request has ended with ${unexpected}`)
  return publicForms.get(whole) ??
    (whole.error === undefined ? whole : { ...whole, error: withoutCauses(whole.error, true) })
}

/** The JSON of a result, a state or an entry. It may have errors, as after `Promise.allSettled`. */
export const value = ({ isLocal }: Target, json: unknown): unknown => isLocal ? withoutCauses(json, false) : json

/** A generated client must not require the `cause` of a declared error. */
export const catalog = ({ isLocal }: Target, whole: Catalog): Catalog =>
  !isLocal ? whole : {
    actors: whole.actors.map((actor) => ({ ...actor, calls: actor.calls.map(withOptionalCause) })),
    workflows: whole.workflows.map(withOptionalCause)
  }

/** Within an error, each field `cause` is dropped, also from its data. Elsewhere it is dropped only if it holds an error. */
const withoutCauses = (json: unknown, isInError: boolean): unknown => {
  if (Array.isArray(json)) return json.map((part) => withoutCauses(part, isInError))
  if (!Predicate.isObject(json)) return json
  // The program has not written these texts. The second form is that of Effect's `Cause`.
  if ("$error" in json && json._tag !== "Failure") return { name: "Error", message: unexpected, $error: json.$error }
  if (json._tag === "Die" && "defect" in json) return { ...json, defect: unexpected }
  const isError = isInError || "$error" in json
  return Object.fromEntries(
    Object.entries(json)
      .filter(([name, field]) => name !== "cause" || !(isError || hasFormOfError(field)))
      .map(([name, field]) => [name, withoutCauses(field, isError)])
  )
}

/** Both the async API and `Schema.Defect` store these two fields of an error. */
const hasFormOfError = (json: unknown): boolean =>
  Predicate.isObject(json) && typeof json.name === "string" && typeof json.message === "string"

const withOptionalCause = <A extends Call>(call: A): A => ({
  ...call,
  error: JSON.parse(
    JSON.stringify(
      call.error,
      (name, part: unknown) => name === "required" && Array.isArray(part) ? part.filter((one) => one !== "cause") : part
    )
  )
})
