/** What a body asks for: the request for the core, and the work that finds its result. */
import { Cause, Context, Effect, Exit, type Fiber, Predicate, Result, Scope } from "effect"
import { WorkflowEngine } from "effect/workflow"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import * as RetryAfter from "@dkv/shards/base/time/RetryAfter"
import type { Appended, Changes } from "@dkv/shards/storage/Changes"
import type { Attempted } from "../core/Input.ts"
import type { State } from "../core/State.ts"
import type { Request, Step } from "../core/Step.ts"
import * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"
import type { StepOfRun } from "@dkv/shards/storage/Records"
import type { AsyncResource } from "node:async_hooks"
import * as Shutdown from "@dkv/shards/base/Shutdown"

export interface Task extends Request, Exits.Schemas {
  /** The services of the code that asks. */
  readonly context: Context.Context<never>
  /** The values that its `AsyncLocalStorage`s have there. */
  readonly asyncContext?: AsyncResource | undefined
  /** A wait has none. */
  readonly work?: Work | undefined
  /** It commits with the result. */
  readonly appended?: Appended | undefined
  /** The time for one attempt. */
  readonly timeoutMillis?: number | undefined
  /** It usually ends soon. So its run stays in memory where a replay would repeat effects. */
  readonly isBrief?: boolean | undefined
  /** Effect keeps such a sleep in memory, so its program may not expect a replay. */
  readonly isResident?: boolean | undefined
}

export const of = ({ request }: Step): Task => request as Task

/** Begins an attempt, and returns how to cancel it. It calls `end` once, also after that. */
export type Work = (job: Job) => () => void

/** One attempt of a step. */
export interface Job {
  readonly state: State
  readonly step: Step
  /** The idempotency key. */
  readonly key: string
  readonly attempt: number
  /** The services of its task, with the real clock. */
  readonly context: () => Context.Context<never>
  /** Returns when these fields of its entry are committed. */
  readonly save: (fields: Partial<Format.Entry>) => Effect.Effect<void>
  /** Calls `next` when there is space for more. After the end of the attempt, it does nothing else. */
  readonly append: (entry: Appended, next: () => void) => void
  /** Work that sets this has a short time to return when its step is aborted. Any other is cancelled at once. */
  onAbort?: () => void
  readonly end: (ended: Ended) => void
}

/** The changes commit with the result. At a conflict, the work runs again. */
export type Ended = Attempted & { readonly changes?: Changes | undefined }

/** The attempt that this fiber belongs to. */
export const Within: Context.Reference<Job | undefined> = Context.Reference<Job | undefined>("@dkv/actors/Step", {
  defaultValue: () => undefined
})

export { Mistake }

const unstorables = new WeakSet<object>()

/** Marks the error for a result or a payload of a run that cannot be stored. A body that ends with it pauses, and undoes nothing. */
export const unstorable = <E>(error: E): E => {
  if (Predicate.isObjectKeyword(error)) unstorables.add(error)
  return error
}

export const isUnstorable = (error: unknown): boolean => unstorables.has(error as object)

export const result = (exit: Exits.Json, changes?: Changes): Ended => ({ _tag: "Result", exit, changes })

export const failure = (cause: Cause.Cause<unknown>): Ended => ({
  _tag: "Error",
  reason: Result.getOrElse(Result.try(() => Exits.reasonOf(cause)), () => "its error cannot be read"),
  cause: Cause.squash(cause),
  stack: Exits.stackIn(cause),
  retryAfter: RetryAfter.of(Cause.squash(cause)),
  isMistake: Cause.squash(cause) instanceof Mistake,
  isByShutdown: Shutdown.hasCaused(Cause.squash(cause))
})

export const inFiber = (run: (job: Job) => Effect.Effect<Ended, unknown>): Work => (job) => {
  const fiber = Effect.runForkWith(job.context())(Effect.suspend(() => run(job)))
  fiber.addObserver((exit) => job.end(Exit.isSuccess(exit) ? exit.value : failure(exit.cause)))
  return () => fiber.interruptUnsafe()
}

export type Instance = WorkflowEngine.WorkflowInstance["Service"]

/** For the work of a program. It gets an instance of its own, so its suspension and its finalizers are not those of the body. */
export const withInstance =
  (run: (job: Job, instance: Instance) => Effect.Effect<Ended, unknown, WorkflowEngine.WorkflowInstance>): Work =>
  (job) => {
    const { executionId, workflow } = Context.getUnsafe(job.context(), WorkflowEngine.WorkflowInstance)
    const instance = WorkflowEngine.WorkflowInstance.initial(workflow, executionId)
    const end = (ended: Ended): void =>
      job.end(ended._tag === "Error" && instance.suspended ? { _tag: "Parked" } : ended)
    const work = inFiber(() => Effect.provideService(run(job, instance), WorkflowEngine.WorkflowInstance, instance))
    const cancel = work({ ...job, end })
    return () => {
      // Once a pass is over, the next one begins this attempt again. Only then must its compensations not run.
      instance.suspended = instance.abandoned = job.state.phase._tag === "Over"
      cancel()
    }
  }

/** The attempt of a step or a call, in Effect. Any failure leads to the next one. */
export const attempting = (attempt: (job: Job) => Effect.Effect<Exits.Json, unknown>): Work =>
  withInstance((job, instance) =>
    Effect.suspend(() => attempt(job)).pipe(
      Effect.onExit((exit) => {
        // The attempt may have gone on after the suspension of one branch.
        instance.suspended &&= Exit.hasInterrupts(exit)
        instance.abandoned ||= instance.suspended
        return instance.scope.state._tag === "Open"
          ? Scope.close(instance.scope, instance.suspended ? Exit.void : Exit.asVoid(exit))
          : Effect.void
      }),
      Effect.map((exit) => result(exit))
    )
  )

/** The attempt whose code uses the application itself, and not its run. Its idempotency keys last as long all the same. */
export const Around: Context.Reference<Job | undefined> = Context.Reference<Job | undefined>("@dkv/actors/Around", {
  defaultValue: () => undefined
})

/** The step that may repeat what this fiber sends. */
export const repeaterOf = (fiber: Fiber.Fiber<unknown, unknown>): StepOfRun | undefined => {
  const job = fiber.getRef(Within) ?? fiber.getRef(Around)
  return job && stepOf(job)
}

export const stepOf = ({ state: { journal: { head, start } }, step }: Job): StepOfRun => {
  const { entityId, entityType } = start!.envelope.address
  return [entityType, entityId, step.key, head?.generation ?? 0]
}
