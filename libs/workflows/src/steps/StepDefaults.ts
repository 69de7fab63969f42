/**
 * The `timeout` and `retry` that a workflow gives to all its steps. They are chosen for the work of the body, so they never cut short
 * the work that reverses it:
 *
 * - A step of a compensation gets none. With `attempts: 1, then: "fail"`, one outage would otherwise end a refund.
 * - A step with an `undo` does not get `then: "fail"`. If "charge" times out after the bank has booked it, the run would fail without
 *   a refund. It pauses instead, unless the step itself says `then: "fail"`.
 */
import { Context, type Duration } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Body } from "../body/Body.ts"

export interface Defaults {
  readonly timeout?: Duration.Input | undefined
  readonly retry?: {
    readonly attempts?: number | undefined
    readonly for?: Duration.Input | undefined
    readonly delay?: Duration.Input | undefined
    readonly maxDelay?: Duration.Input | undefined
    readonly then?: "pause" | "fail" | undefined
  } | undefined
}

/** An annotation of a workflow. */
export const OfWorkflow: Context.Reference<Defaults | undefined> = Context.Reference<Defaults | undefined>(
  "@dkv/actors/StepDefaults",
  { defaultValue: () => undefined }
)

/** The options of a step that dkv makes itself, such as `uuid`. They switch the defaults of its workflow off. */
export const none: Defaults = { retry: {}, timeout: Limits.stepMillis }

/** The options of a step with the defaults of its workflow. Its own `retry` replaces the default as a whole. */
export const fill = <Options extends Defaults>(
  { instance, state }: Body,
  options: Options,
  hasUndo: boolean
): Options => {
  const defaults = Context.get(instance.workflow.annotations, OfWorkflow)
  if (defaults === undefined || state.isUndoing) return options
  const inherited = hasUndo ? { ...defaults.retry, then: "pause" as const } : defaults.retry
  const { retry = inherited, timeout = defaults.timeout } = options
  return { ...options, retry, timeout }
}
