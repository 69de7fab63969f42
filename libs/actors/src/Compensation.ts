/**
 * Effect's engine starts no activity of a workflow with an interrupt, until it has applied that interrupt. It applies none to a run that
 * has failed by itself, or within an activity. An activity of the compensation is then refused, and the run is repeated for ever.
 */
import { Context, Effect } from "effect"
import { WorkflowEngine } from "effect/workflow"

type Engine = WorkflowEngine.WorkflowEngine["Service"]

/** Whether this is an activity of a finalizer. */
const IsWithin = Context.Reference<boolean>("@dkv/actors/Compensation", { defaultValue: () => false })

/** The same engine, but the activities of a workflow's finalizers always run. */
export const always = (engine: Engine): Engine => ({
  ...engine,
  activityExecute: (activity, attempt) =>
    Effect.withFiber((fiber) =>
      Effect.flatMap(WorkflowEngine.WorkflowInstance, (instance) => {
        const executed = engine.activityExecute(activity, attempt)
        return instance.scope.state._tag !== "Closed" && !fiber.getRef(IsWithin) ? executed : executed.pipe(
          Effect.provideService(WorkflowEngine.WorkflowInstance, { ...instance, interrupted: true }),
          Effect.provideService(IsWithin, true)
        )
      })
    )
})
