/** Closes two gaps in Effect's engine, in each of which a workflow with an interrupt would miss its compensation. */
import { Cause, Context, Effect, Scope } from "effect"
import { WorkflowEngine } from "effect/workflow"
import { isAbandoned } from "../store/Abandon.ts"

type Engine = WorkflowEngine.WorkflowEngine["Service"]
type Instance = WorkflowEngine.WorkflowInstance["Service"]

export const ensure = (engine: Engine): Engine => ({
  ...engine,
  activityExecute: (activity, attempt) => inFinalizers(engine.activityExecute(activity, attempt)),
  register: (workflow, execute) => engine.register(workflow, (payload, id) => leaveIfAbandoned(execute(payload, id)))
})

/** True within an activity of a finalizer. The scope of the workflow cannot be seen there, because an activity has its own. */
const IsInFinalizer = Context.Reference<boolean>("@dkv/actors/Compensation", { defaultValue: () => false })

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
        instance.scope.state._tag !== "Closed" && !fiber.getRef(IsInFinalizer) ? activity : activity.pipe(
          Effect.provideService(WorkflowEngine.WorkflowInstance, { ...instance, interrupted: true }),
          Effect.provideService(IsInFinalizer, true)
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
  Effect.flatMap(
    WorkflowEngine.WorkflowInstance,
    (instance) =>
      Effect.onError(
        run,
        (cause) =>
          isAbandoned(cause) ? Scope.addFinalizer(instance.scope, withdrawInterrupt(instance, cause)) : Effect.void
      )
  )

/** The failure keeps the engine from storing the result that it has already made. */
const withdrawInterrupt = (instance: Instance, { reasons }: Cause.Cause<unknown>): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (!instance.interrupted) return Effect.void
    instance.interrupted = false
    instance.abandoned = true
    return Effect.failCause(Cause.fromReasons(reasons.filter(Cause.isInterruptReason)))
  })
