/** Effect's engine keeps the state of a run in mutable flags, and has no hook where it sets them. So two of them become accessors. */
import type { WorkflowEngine } from "effect/workflow"

export type Engine = WorkflowEngine.WorkflowEngine["Service"]
export type Instance = WorkflowEngine.WorkflowInstance["Service"]

/** Whether the run has come to its finalizers. */
export const isClosing = ({ scope }: Instance): boolean => scope.state._tag === "Closed"

/**
 * - `abandoned` makes the engine skip a compensation. It becomes true when the shard is lost, and never false again.
 * - `suspended` cannot be set in a finalizer. The engine would repeat the run without a pause, and might never end it.
 */
export const guardFlags = (instance: Instance, isOwner: () => boolean): void => {
  let { abandoned, suspended } = instance
  Object.defineProperties(instance, {
    abandoned: { get: () => abandoned ||= !isOwner(), set: (value: boolean) => abandoned ||= value },
    suspended: {
      get: () => suspended,
      set: (value: boolean) => {
        if (value && isClosing(instance)) throw cannotSuspend(instance)
        suspended = value
      }
    }
  })
}

const cannotSuspend = ({ workflow }: Instance): Error =>
  new Error(
    `a compensation of the workflow ${workflow._tag} has stopped, because it cannot be suspended: ` +
      "put durable waits, and activities that suspend on failure, into another workflow, and start that with { discard: true }"
  )
