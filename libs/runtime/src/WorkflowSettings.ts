/** What dkv adds to the definition of a workflow. `Workflows` exports it. */
import { only } from "@dkv/client/internal"
import type { Duration, Schema } from "effect"
import type { Workflow } from "effect/workflow"
import { withRetention } from "./retention/WorkflowRetentions.ts"
import type * as Labels from "@dkv/workflows/journal/Labels"
import type * as LimitRules from "@dkv/workflows/journal/LimitRules"
import { TermsOf } from "@dkv/workflows/owner/Admission"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"
import * as StepOptions from "@dkv/workflows/steps/StepOptions"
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

export interface Settings<Payload> {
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
 * Gives a workflow a retention, limits and labels.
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
  { labels, limit, onError, retention, ...others }: Settings<Payload["Type"]>
): Workflow.Workflow<Name, Payload, Success, Error> => {
  OptionChecks.refuseSurplus(`the settings of ${workflow._tag}`, others, ["retention", "limit", "labels", "onError"])
  if (onError !== undefined && onError !== "pause" && onError !== "fail") {
    throw new Error(`onError of ${workflow._tag} is ${ValueText.shown(onError)}: write "pause" or "fail"`)
  }
  const pausing = onError === undefined ? workflow : workflow.annotate(OnError, onError)
  const kept = retention === undefined ? pausing : withRetention(pausing, retention)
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

const checkLimit = only({ key: true, concurrent: true, perMinute: true, priority: true })

const rulesOf = (given: Limits): ReadonlyArray<LimitRules.Rule> =>
  StepOptions.rulesOf(given).map((rule) => {
    const fault = checkLimit(rule) ??
      ((rule.concurrent ?? rule.perMinute) ? undefined : " needs concurrent or perMinute")
    if (fault !== undefined) throw new Error(`the limit "${rule.key}"${fault}`)
    return rule
  })
