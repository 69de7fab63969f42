/** How a handler ends when its runner has lost the shard. Its message then stays for the next owner. */
import { type Cause, Context, Effect } from "effect"
import { ClusterSchema } from "effect/cluster"
import { WorkflowEngine } from "effect/workflow"
import * as Limits from "../Limits.ts"

/**
 * An error would not do: the workflow engine repeats what fails, also where it cannot be interrupted. The pause lets `Sharding` notice
 * the loss first.
 */
export const abandon: Effect.Effect<never> = Effect.andThen(
  Effect.sleep(Limits.lockCheckMillis),
  Effect.withFiber((fiber) => {
    // The engine does not notice it while a run exits, and would compensate a workflow that has succeeded.
    const run = Context.getOrUndefined(fiber.context, WorkflowEngine.WorkflowInstance)
    if (run !== undefined) run.abandoned = true
    fiber.interruptUnsafe(fiber.id, ClusterSchema.Abandon.annotation)
    return Effect.interruptible(Effect.never)
  })
)

export const isAbandoned = ({ reasons }: Cause.Cause<unknown>): boolean =>
  reasons.some(({ annotations }) => annotations.has(ClusterSchema.Abandon.key))
