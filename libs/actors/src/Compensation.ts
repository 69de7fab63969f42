/** Closes two gaps in Effect's engine, in each of which a workflow with an interrupt would miss its compensation. */
import { Cause, Context, Effect, Scope } from "effect"
import { WorkflowEngine } from "effect/workflow"
import { isAbandoned } from "./store/Commits.ts"

type Engine = WorkflowEngine.WorkflowEngine["Service"]

export const ensure = (engine: Engine): Engine => ({
  ...engine,
  activityExecute: (activity, attempt) => inFinalizers(engine.activityExecute(activity, attempt)),
  register: (workflow, execute) => engine.register(workflow, (payload, id) => leaveIfAbandoned(execute(payload, id)))
})

/** Whether this is an activity of a finalizer. */
const IsWithin = Context.Reference<boolean>("@dkv/actors/Compensation", { defaultValue: () => false })

/**
 * The engine starts no activity of a workflow with an interrupt, until it has applied that interrupt. It applies none to a run that has
 * failed by itself, or within an activity. So it would refuse the activities of such a compensation, and repeat the run for ever.
 */
const inFinalizers = <A, E, R>(
  activity: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R | WorkflowEngine.WorkflowInstance> =>
  Effect.withFiber((fiber) =>
    Effect.flatMap(
      WorkflowEngine.WorkflowInstance,
      (instance) =>
        instance.scope.state._tag !== "Closed" && !fiber.getRef(IsWithin) ? activity : activity.pipe(
          Effect.provideService(WorkflowEngine.WorkflowInstance, { ...instance, interrupted: true }),
          Effect.provideService(IsWithin, true)
        )
    )
  )

/**
 * A run is abandoned when its shard moves. The engine still applies an interrupt to it, although the run may not have reached all steps
 * that were done, so their compensations are missing. This finalizer runs first, and leaves the whole workflow to the next owner.
 */
const leaveIfAbandoned = <A, E, R>(
  run: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R | WorkflowEngine.WorkflowInstance> =>
  Effect.onError(
    run,
    (cause) =>
      !isAbandoned(cause) ?
        Effect.void :
        Effect.flatMap(
          WorkflowEngine.WorkflowInstance,
          (instance) =>
            Scope.addFinalizer(
              instance.scope,
              Effect.suspend(() => {
                if (!instance.interrupted) return Effect.void
                instance.interrupted = false
                instance.abandoned = true
                return Effect.failCause(Cause.fromReasons(cause.reasons.filter(Cause.isInterruptReason)))
              })
            )
        )
  )
