/**
 * One run of a workflow, from its start or replay to its last finalizer. Effect's engine keeps the state of a run in mutable flags, and
 * has no hook where it sets them. So two of them become accessors:
 *
 * - `abandoned` makes the engine skip finalizers. It is also true without the shard, and never becomes false again.
 * - `suspended` cannot be set in a finalizer. The engine would repeat the run without a pause, and might never end it.
 */
import { Context, type Fiber } from "effect"
import type { WorkflowEngine } from "effect/workflow"
import * as Abandon from "../store/Abandon.ts"

export type Engine = WorkflowEngine.WorkflowEngine["Service"]
export type Instance = WorkflowEngine.WorkflowInstance["Service"]

/** Mutable. */
export class Run {
  readonly instance: Instance
  /** The fiber of the body, and later that of the finalizers. */
  fiber: Fiber.Fiber<unknown, unknown>

  constructor(instance: Instance, fiber: Fiber.Fiber<unknown, unknown>, isOwner: () => boolean) {
    this.instance = instance
    this.fiber = fiber
    let { abandoned, suspended } = instance
    Object.defineProperties(instance, {
      abandoned: {
        get: () => abandoned ||= !isOwner(),
        set: (value: boolean) => {
          abandoned ||= value
        }
      },
      suspended: {
        get: () => suspended,
        set: (value: boolean) => {
          if (value && this.isClosing) throw cannotSuspend(instance)
          suspended = value
        }
      }
    })
  }

  get hasFinalizers(): boolean {
    return this.instance.scope.state._tag !== "Empty"
  }

  /** Whether the run has come to its finalizers. */
  get isClosing(): boolean {
    return this.instance.scope.state._tag === "Closed"
  }

  /** Ends the run without further finalizers, and without a result. */
  abandon(): void {
    this.instance.abandoned = true
    Abandon.interrupt(this.fiber)
  }
}

/** Activities and races have an instance of their own. This still names their run. */
export const Current: Context.Reference<Run | undefined> = Context.Reference<Run | undefined>("@dkv/actors/Run", {
  defaultValue: () => undefined
})

const cannotSuspend = ({ workflow }: Instance): Error =>
  new Error(
    `a compensation or finalizer of the workflow ${workflow._tag} has stopped, because it cannot be suspended: ` +
      "put durable waits, and activities that suspend on failure, into another workflow, and start that with { discard: true }"
  )
