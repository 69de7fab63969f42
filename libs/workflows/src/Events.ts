/** Defines and sends events. `Workflows` exports it. */
import { Effect, Predicate, type Schema } from "effect"
import { DurableDeferred, Workflow, type WorkflowEngine } from "effect/workflow"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as RunIds from "./body/RunIds.ts"
import { repeats } from "./steps/WaitSteps.ts"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"
import * as Limits from "@dkv/shards/base/Limits"
import * as Names from "@dkv/shards/base/Names"

/** See `Workflows.event`. */
export const event = <Success extends Schema.Top = Schema.Void>(
  name: string,
  { repeats, success, ...others }: {
    readonly success?: Success | undefined
    readonly repeats?: boolean | undefined
  } = {}
): DurableDeferred.DurableDeferred<Success> => {
  OptionChecks.refuseSurplus(`the event ${name}`, others, ["success", "repeats"])
  if (name.length > Limits.nameLengthMax) throw new Error(Names.tooLong("the name of the event", name))
  if (repeats !== undefined && typeof repeats !== "boolean") {
    throw new Error(`repeats of the event ${name} must be true or false, and is ${ValueText.shown(repeats)}`)
  }
  return Object.assign(DurableDeferred.make(name, { success }), { repeats })
}

export interface EmitOptions {
  /** Of all events of one name for one run with this key, only the first is stored. */
  readonly idempotencyKey?: string | undefined
}

/**
 * Sends an event to the run with this key. In a handler or a body, it is part of the commit.
 *
 * If no run can take it, it fails with an `ActorError` that has a `reason`. From a handler, a step or a body, it is listed as a failed
 * message instead. One that repeats also fails if the cluster does not answer.
 * A single one waits for the cluster. Both may be interrupted when the layer of `Actors` or its client closes. The event may still have
 * been stored then.
 */
export const emit = <Success extends Schema.Top, Error extends Schema.Top>(
  { _tag }: { readonly _tag: string },
  key: string,
  event: DurableDeferred.DurableDeferred<Success, Error>,
  value: Success["Type"],
  { idempotencyKey }: EmitOptions = {}
): Effect.Effect<void, ActorError, WorkflowEngine.WorkflowEngine | Success["EncodingServices"]> => {
  if (idempotencyKey !== undefined && (typeof idempotencyKey !== "string" || idempotencyKey === "")) {
    return Effect.die(new Error("an idempotencyKey must be a string that is not empty: convert a number with String()"))
  }
  if (Predicate.isNullish(key) || String(key).startsWith("[object ")) {
    return Effect.die(
      new Error(
        `emit needs the key of a run as a string, and has ${ValueText.shown(key)}: give what start has returned`
      )
    )
  }
  // The id of a run depends only on the name of its workflow and on its key.
  const workflow = Workflow.make(_tag, { payload: {}, idempotencyKey: () => key })
  const keyed = { ...event, idempotencyKey, runKey: String(key) }
  const token = DurableDeferred.tokenFromPayload(event, { workflow, payload: {} })
  // The events of one handler keep the order of their calls, even if it awaits none of them.
  return (repeats(event) ? Effect.updateContext(token, RunIds.inOrder) : token).pipe(
    Effect.flatMap((token) => DurableDeferred.succeed(keyed, { token, value })),
    Effect.catchDefect((defect) => defect instanceof ActorError ? Effect.fail(defect) : Effect.die(defect))
  )
}
