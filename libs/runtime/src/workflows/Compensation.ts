/**
 * Effect's engine runs compensations as finalizers of a workflow's scope, and stores nothing about them. This module adds four rules:
 *
 * 1. A run that is abandoned compensates nothing more, and has no result. The next owner does it all.
 * 2. A workflow that has begun to compensate for an interrupt does not succeed.
 * 3. A compensation can start activities and children.
 * 4. A compensation that tries to suspend gets a defect.
 */
import { Effect, Exit, Option, Scope } from "effect"
import { DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import * as Abandon from "../store/Abandon.ts"
import { Current, type Engine, Run } from "./Run.ts"

/** @param ownership gives a test of whether this runner still owns the shard of the present handler. */
export const ensure = (engine: Engine, ownership: Effect.Effect<() => boolean>): Engine => ({
  ...engine,
  activityExecute: (activity, attempt) => step(engine.activityExecute(activity, attempt), despiteInterrupt),
  execute: (workflow, options) => step(engine.execute(workflow, options), unlinked),
  register: (workflow, execute) =>
    engine.register(
      workflow,
      Effect.fnUntraced(function*(payload, id) {
        const run = new Run(yield* WorkflowEngine.WorkflowInstance, yield* Effect.fiber, yield* ownership)
        return yield* Effect.provideService(execute(payload, id), Current, run).pipe(
          Effect.tap(() => suspendIfBegun(engine, run)),
          Effect.onExit((exit) => run.hasFinalizers || isAbandoned(exit) ? prepareFinalizers(engine, run) : Effect.void)
        )
      })
    )
})

/** This deferred is stored before the first compensation for an interrupt. */
const Begun = DurableDeferred.make("dkv/Compensating")

const isAbandoned = (exit: Exit.Exit<unknown, unknown>): boolean => Exit.isFailure(exit) && Abandon.isCause(exit.cause)

/** The event that a workflow waited for may come before its replay. A suspension makes the engine apply the interrupt again. */
const suspendIfBegun = Effect.fnUntraced(function*(engine: Engine, { hasFinalizers, instance }: Run) {
  if (hasFinalizers && Option.isSome(yield* engine.deferredResult(Begun))) return yield* Workflow.suspend(instance)
})

/**
 * Adds the finalizer that runs first. It stores `Begun`, and it ends an abandoned run. The engine would store a result for such a run if
 * it has an interrupt or an error. But the run may not have replayed all steps, so their compensations would be missing.
 */
const prepareFinalizers = (engine: Engine, run: Run): Effect.Effect<void> =>
  Scope.addFinalizerExit(run.instance.scope, (exit) =>
    Effect.withFiber((fiber) => {
      const { abandoned, executionId, interrupted, workflow } = run.instance
      run.fiber = fiber
      // The scope of a suspended run closes with success, too.
      if (Exit.isSuccess(exit)) return Effect.void
      if (abandoned) return Abandon.now
      const begun = { workflowName: workflow._tag, executionId, deferredName: Begun.name, exit: Exit.void }
      return interrupted ? engine.deferredDone(Begun, begun) : Effect.void
    }))

/** Runs an activity or a child, and abandons the run together with it. A timeout, a race or a finalizer could hide that from the engine. */
const step = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  inFinalizer: (effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const run = fiber.getRef(Current)
    return run === undefined ? effect : Effect.onExit(
      run.isClosing ? inFinalizer(effect) : effect,
      (exit) => Effect.sync(() => isAbandoned(exit) ? run.abandon() : undefined)
    )
  })

/**
 * The engine starts no activity of a workflow with an interrupt, until `interrupted` says that it has applied that interrupt. It applies
 * none to a run that has failed by itself, or within an activity. So it would refuse such a compensation, and repeat the run for ever.
 */
const despiteInterrupt = <A, E, R>(
  activity: Effect.Effect<A, E, R | WorkflowEngine.WorkflowInstance>
): Effect.Effect<A, E, R | WorkflowEngine.WorkflowInstance> =>
  Effect.updateService(activity, WorkflowEngine.WorkflowInstance, (instance) => ({ ...instance, interrupted: true }))

/** The engine interrupts the child of an interrupted workflow when this scope closes. That must not hit the child of a compensation. */
const unlinked = <A, E, R>(child: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Scope.provide(child, Scope.makeUnsafe())
