/** Finds the options of a step that would have no effect, although their writer relies on them. */
import { Schedule } from "effect"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"
import * as LimitRules from "../limits/LimitRules.ts"

type Limits = LimitRules.Rule | ReadonlyArray<LimitRules.Rule> | undefined

interface Options {
  readonly retry?: object | boolean | undefined
  readonly limit?: Limits
  readonly undo?: unknown
}

const limitFields: ReadonlyArray<string> = ["key", "concurrent", "perMinute", "priority"]
const limitSynonyms = { concurrent: /concurren|parallel|^(?:max|limit)$/i, perMinute: /^per[A-Z_]|^(?:rate|rp[ms])$/ }

const retryFields = ["attempts", "for", "maxDelay", "delay", "then"]
const retrySynonyms = {
  attempts: /attempt|tries|^(?:max|limit|times|count)$/i,
  for: /duration/i,
  maxDelay: /^max.*(?:delay|interval)/i,
  delay: /^(?:initial|min|base)?(?:delay|interval)(?:ms|millis|seconds)?$/i
}

export const mistakeOf = ({ limit, retry, undo }: Options): string | undefined => {
  if (undo && typeof undo !== "function") {
    return `undo is ${ValueText.shown(undo)}: write a function, as in undo: () => refund()`
  }
  if (Schedule.isSchedule(retry)) {
    return `retry of a step takes no Schedule: write for example { attempts: 3, delay: "1 second" }`
  }
  if (retry === false) {
    return "retry is false: write retry: { attempts: 1 } for one attempt, or undefined for the default"
  }
  const inRetry = typeof retry === "boolean"
    ? undefined
    : OptionChecks.mistyped("retry", retry, retryFields, retrySynonyms)
  if (inRetry !== undefined || limit === undefined) return inRetry
  return [limit].flat().map((rule) => OptionChecks.mistyped("limit", rule, limitFields, limitSynonyms)).find(Boolean)
}

/** Throws at a mistake, and shows what was given. */
export const rulesOf = (given: Limits): ReadonlyArray<LimitRules.Rule> => {
  if (Array.isArray(given) && given.some((rule) => !rule)) {
    throw new Error(
      `the list of limits ${ValueText.shown(given)} has an empty entry: remove it, as with .filter(Boolean)`
    )
  }
  if ([given].flat().some((rule) => rule !== undefined && rule?.key === undefined)) {
    throw new Error(
      `the limit ${ValueText.shown(given)} has no key: write for example { key: "mail", concurrent: 5 }`
    )
  }
  try {
    return LimitRules.of(given)
  } catch (cause) {
    throw new Error(`${(cause as Error).message}. The limit is ${ValueText.shown(given)}`)
  }
}
