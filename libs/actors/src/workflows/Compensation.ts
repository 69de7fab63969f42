/**
 * Effect's engine runs compensations as finalizers of a workflow's scope, and stores nothing about them. This module adds four rules:
 *
 * 1. A run that is abandoned compensates nothing more, and has no result. The next owner does it all.
 * 2. A workflow that has begun to compensate for an interrupt does not succeed.
 * 3. A compensation can start activities.
 * 4. A compensation that tries to suspend gets a defect.
 */
import { Context, Effect, Exit, Option, Scope } from "effect"
import { DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import * as Abandon from "../store/Abandon.ts"
import { type Engine, guardFlags, type Instance, isClosing } from "./Flags.ts"

type InRun<A, E, R> = Effect.Effect<A, E, R | WorkflowEngine.WorkflowInstance>

/** @param ownership gives a test of whether this runner still owns the shard of the present handler. */
export const ensure = (engine: Engine, ownership: Effect.Effect<() => boolean>): Engine => ({
  ...engine,
  activityExecute: (activity, attempt) => inFinalizers(engine.activityExecute(activity, attempt)),
  register: (workflow, execute) =>
    engine.register(
      workflow,
      Effect.fnUntraced(function*(payload, id) {
        const instance = yield* WorkflowEngine.WorkflowInstance
        guardFlags(instance, yield* ownership)
        return yield* execute(payload, id).pipe(
          Effect.tap(() => suspendIfBegun(engine, instance)),
          Effect.onExit((exit) => addFirstFinalizer(engine, instance, exit))
        )
      })
    )
})

/** Is stored before the first compensation for an interrupt. */
const Begun = DurableDeferred.make("dkv/Compensating")

const hasFinalizers = ({ scope }: Instance): boolean => scope.state._tag !== "Empty"

const isAbandoned = (exit: Exit.Exit<unknown, unknown>): boolean => Exit.isFailure(exit) && Abandon.isCause(exit.cause)

/** The event that a workflow waited for may come before its replay. A suspension makes the engine apply the interrupt again. */
const suspendIfBegun = (engine: Engine, instance: Instance): InRun<void, never, never> =>
  hasFinalizers(instance)
    ? Effect.flatMap(
      engine.deferredResult(Begun),
      (begun) => Option.isSome(begun) ? Workflow.suspend(instance) : Effect.void
    )
    : Effect.void

/**
 * The engine makes a result of an abandoned run that has an interrupt or an error. That run may not have replayed all steps, so their
 * compensations would be missing.
 */
const addFirstFinalizer = (
  engine: Engine,
  instance: Instance,
  ofBody: Exit.Exit<unknown, unknown>
): Effect.Effect<void> => {
  if (!hasFinalizers(instance) && !isAbandoned(ofBody)) return Effect.void
  const { executionId, scope, workflow } = instance
  return Scope.addFinalizerExit(scope, (exit) => {
    if (Exit.isSuccess(exit)) return Effect.void
    if (instance.abandoned) return Abandon.now
    if (!instance.interrupted) return Effect.void
    const begun = { workflowName: workflow._tag, executionId, deferredName: Begun.name, exit: Exit.void }
    return engine.deferredDone(Begun, begun)
  })
}

/** The engine does not look at how a finalizer ends, and would go on with the next. */
const noteAbandonment = <A, E, R>(step: Effect.Effect<A, E, R>, instance: Instance): Effect.Effect<A, E, R> =>
  Effect.onExit(step, (exit) => Effect.sync(() => void (instance.abandoned ||= isAbandoned(exit))))

/** True within an activity of a finalizer. That activity has its own scope, which is still open. */
const IsInFinalizer = Context.Reference<boolean>("@dkv/actors/Compensation", { defaultValue: () => false })

/**
 * The engine starts no activity of a workflow with an interrupt, until `interrupted` says that it has applied that interrupt. It applies
 * none to a run that has failed by itself, or within an activity. So it would refuse such a compensation, and repeat the run for ever.
 */
const inFinalizers = <A, E, R>(activity: Effect.Effect<A, E, R>): InRun<A, E, R> =>
  Effect.withFiber((fiber) =>
    Effect.flatMap(
      WorkflowEngine.WorkflowInstance,
      (instance) =>
        !isClosing(instance) && !fiber.getRef(IsInFinalizer) ? activity : noteAbandonment(activity, instance).pipe(
          Effect.provideService(WorkflowEngine.WorkflowInstance, { ...instance, interrupted: true }),
          Effect.provideService(IsInFinalizer, true)
        )
    )
  )
