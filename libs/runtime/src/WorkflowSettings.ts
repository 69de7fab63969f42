/** What dkv adds to the definition of a workflow. `Workflows` exports it. */
import { only } from "@dkv/client/internal"
import { type Duration, Predicate, type Schema } from "effect"
import type { Workflow } from "effect/workflow"
import { withRetention } from "./retention/WorkflowRetentions.ts"
import type * as Labels from "@dkv/workflows/journal/Labels"
import type * as LimitRules from "@dkv/workflows/limits/LimitRules"
import { TermsOf } from "@dkv/workflows/owner/Admission"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"
import * as StepOptions from "@dkv/workflows/steps/StepOptions"
import * as StepDefaults from "@dkv/workflows/steps/StepDefaults"
import * as Steps from "@dkv/workflows/steps/Steps"
import { OnError } from "@dkv/workflows/body/Errors"

/** All steps and runs with the same key share a limit, on all runners. */
export interface Limit {
  readonly key: string
  /** The attempts or the runs at the same time, up to 10 000. */
  readonly concurrent?: number | undefined
  /** Those that start in a minute, evenly spaced. */
  readonly perMinute?: number | undefined
  /** A higher one leaves the queue first. Default 0. */
  readonly priority?: number | undefined
}

/** The places of a list are taken in its order. */
export type Limits = Limit | ReadonlyArray<Limit> | undefined

export interface Retry {
  /** The most attempts. By default only the time counts. */
  readonly attempts?: number | undefined
  /** How long the step is tried after its first failure. Default 1 day. */
  readonly for?: Duration.Input | undefined
  /** The pause after the first failure. It doubles each time. Default 100 ms. */
  readonly delay?: Duration.Input | undefined
  /** The longest pause. Default 1 minute. */
  readonly maxDelay?: Duration.Input | undefined
  /** After the last attempt, the run pauses until it is resumed, or the step fails with a defect. Default `pause`. */
  readonly then?: "pause" | "fail" | undefined
}

/** What each step of a workflow gets, unless it has that option itself. Undos, calls of actors and child workflows get neither. */
export interface ForSteps {
  /** The time for one attempt. Default 10 minutes. */
  readonly timeout?: Duration.Input | undefined
  /** The `retry` of a step replaces it as a whole. A step with an `undo` does not get `then: "fail"` from here. */
  readonly retry?: Retry | undefined
}

export interface Settings<Payload> {
  /** The default `timeout` and `retry` of its steps. */
  readonly steps?: ForSteps | undefined
  /** How long its finished runs are kept. Default: `retention.workflows` of the application. */
  readonly retention?: Duration.Input | undefined
  /** A run begins when it has a place, and keeps that until it finishes. */
  readonly limit?: Limits | ((payload: Payload) => Limits)
  /** The first labels of a run. It has them also while it waits for a limit. */
  readonly labels?: ((payload: Payload) => Labels.Given) | undefined
  /** What follows if the body throws an error that is no `Failure`, or dies. A paused run undoes nothing, and waits for a resume. Default `pause`. */
  readonly onError?: "pause" | "fail" | undefined
}

/**
 * Gives a workflow a retention, limits, labels and defaults for its steps. Throws at a wrong setting.
 *
 * **Example** (Two runs at a time for each tenant)
 *
 * ```ts
 * import { Workflows } from "dkv/actors"
 * import { Schema } from "effect"
 * import { Workflow } from "effect/workflow"
 *
 * const Encode = Workflows.configure(
 *   Workflow.make("Encode", { payload: { id: Schema.String, tenant: Schema.String }, idempotencyKey: ({ id }) => id }),
 *   { retention: "1 hour", limit: ({ tenant }) => ({ key: `encode/${tenant}`, concurrent: 2 }) }
 * )
 * ```
 */
export const configure = <
  Name extends string,
  Payload extends Workflow.AnyStructSchema,
  Success extends Schema.Top,
  Error extends Schema.Top
>(
  workflow: Workflow.Workflow<Name, Payload, Success, Error>,
  { labels, limit, onError, retention, steps, ...others }: Settings<Payload["Type"]>
): Workflow.Workflow<Name, Payload, Success, Error> => {
  refuseStepOptions(workflow._tag, others)
  OptionChecks.refuseSurplus(`the settings of ${workflow._tag}`, others, fields)
  if (onError !== undefined && onError !== "pause" && onError !== "fail") {
    throw new Error(`onError of ${workflow._tag} is ${ValueText.shown(onError)}: write "pause" or "fail"`)
  }
  const pausing = onError === undefined ? workflow : workflow.annotate(OnError, onError)
  const filled = steps === undefined
    ? pausing
    : pausing.annotate(StepDefaults.OfWorkflow, defaultsOf(workflow._tag, steps))
  const kept = retention === undefined ? filled : withRetention(filled, retention)
  if (limit === undefined && labels === undefined) return kept
  if (typeof limit !== "function") rulesOf(limit)
  if (labels !== undefined && typeof labels !== "function") {
    throw new Error(`labels of ${workflow._tag} must be a function, such as ({ customer }) => ({ customer })`)
  }
  return kept.annotate(TermsOf, (payload) => ({
    rules: rulesOf(typeof limit === "function" ? limit(payload) : limit),
    labels: () => labels?.(payload) ?? {}
  }))
}

/** Beside `retention`, a `timeout` would read as that of the whole run. So the options of steps have their own field. */
export const refuseStepOptions = (name: string, settings: unknown): void => {
  const field = OptionChecks.surplusOf(settings, []).find((one) => stepFields.includes(one))
  if (field === undefined) return
  throw new Error(`the workflow ${name} has ${field}, which is an option of steps: write steps: { ${field}: … }`)
}

const fields: ReadonlyArray<string> = ["retention", "limit", "labels", "onError", "steps"]
const stepFields: ReadonlyArray<string> = ["timeout", "retry"]

/** Returns a copy, so that a later change of the object cannot pass unchecked. */
const defaultsOf = (name: string, steps: ForSteps): StepDefaults.Defaults => {
  const title = `steps of ${name}`
  if (!Predicate.isObject(OptionChecks.record(title, steps))) {
    throw new Error(`${title} is ${ValueText.shown(steps)}: write for example { timeout: "30 seconds" }`)
  }
  const mistake = OptionChecks.mistyped(title, steps, stepFields, { retry: /attempt|retries/i })
  if (mistake !== undefined) throw new Error(mistake)
  const { retry, timeout } = steps
  if (retry === null) throw new Error(`in ${title}, retry is null: leave it out, or write for example { attempts: 3 }`)
  try {
    Steps.checkOptions({ retry, timeout })
  } catch (cause) {
    throw new Error(`in ${title}, ${(cause as Error).message}`, { cause })
  }
  return { retry: retry && { ...retry }, timeout }
}

const checkLimit = only({ key: true, concurrent: true, perMinute: true, priority: true })

const rulesOf = (given: Limits): ReadonlyArray<LimitRules.Rule> =>
  StepOptions.rulesOf(given).map((rule) => {
    const fault = checkLimit(rule) ??
      ((rule.concurrent ?? rule.perMinute) ? undefined : " needs concurrent or perMinute")
    if (fault !== undefined) throw new Error(`the limit "${rule.key}"${fault}`)
    return rule
  })
