/**
 * An attempt that waits for steps within it may be busy in another branch. Only Effect's suspension of those waits shows that:
 *
 *     An activity has `race(wait "Cancel", upload)`. To leave the memory would cut off the upload, and no event may ever come.
 *
 * An attempt that ends with its suspension is parked, and begins again in a replay. One that goes on works, and its result counts.
 * As on Effect's engine, its suspended waits can no longer win.
 */
import type { State } from "../State.ts"
import type { Step } from "../Step.ts"

/** The runtime is about to suspend the waiters of these inner steps. They still wake the run. */
export const begin = (state: State, steps: ReadonlyArray<Step>): void => {
  for (const step of steps) {
    step.isAwaited = false
    step.isSuspended = true
    step.parent!.suspension ??= "open"
    // A replay must not begin a short sleep again.
    if (step.entry.dueAt !== undefined && state.journal.entries.get(step.key) !== step.entry) state.note(step.entry)
  }
}

/** The message or the time of a suspended wait has come. Returns true if it takes nothing, because only a replay can use that. */
export const onWake = (state: State, step: Step): boolean => {
  if (step.parent!.suspension !== undefined) step.parent!.suspension = "over"
  // An interrupt reaches a child at once, even if the attempt has gone on.
  if (step.request.kind === "child" && state.journal.isInterrupted && state.stops(step)) return false
  if (!step.isAwaited) state.steps.move(step, "done")
  return !step.isAwaited
}

/** An attempt has ended in another way, or its step is cut off. So its suspended waits are dropped. */
export const end = (state: State, step: Step): void => {
  if (step.suspension === undefined) return
  step.suspension = undefined
  for (const inner of step.inner ?? []) if (!inner.isAwaited) state.dropped.add(inner)
}

/** Whether a parked attempt has to begin again now. An interrupted run needs that too, because it waits for the children of the attempt. */
export const needsReplay = ({ journal, phase, steps }: State): boolean => {
  const isInterrupted = phase._tag === "Stopping" && journal.isInterrupted
  if (!isInterrupted && phase._tag !== "Running" && phase._tag !== "Undoing") return false
  const isDue = ({ suspension }: Step): boolean => suspension === "over" || (suspension === "open" && isInterrupted)
  return steps.in.parked.size > 0 && !steps.isWorking && steps.in.parked.values().some(isDue)
}
