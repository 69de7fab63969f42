/**
 * The finalizers of an attempt run after it is cut off. If it has steps within it, its pass waits for that _cleanup_:
 *
 *     An activity has `acquireUseRelease(lock, wait "Paid", unlock)`, and loses a race. Its run must not end within `unlock`.
 *
 * The body goes on meanwhile. A cleanup may hang, so the runtime bounds the time in which none of its steps works.
 */
import * as Reopening from "./Reopening.ts"
import type { State } from "../State.ts"
import type { Step } from "../Step.ts"

export const isPending = ({ steps }: State): boolean =>
  steps.inCleanup.size > 0 && steps.inCleanup.values().some(({ inner, isOverdue }) => inner !== undefined && !isOverdue)

/** A run that goes on loses nothing yet, so the error waits for the end of its pass. */
export const onOverdue = (state: State): void => {
  if (state.phase._tag !== "Running") return giveUp(state)
  for (const step of state.steps.inCleanup) step.isOverdue = true
}

export const end = (state: State, step: Step): void => {
  if (state.steps.inCleanup.delete(step)) Reopening.forget(state, step)
}

/** The run goes on without these attempts. */
export const giveUp = (state: State): void => {
  for (const step of state.steps.inCleanup) {
    if (step.inner !== undefined) state.act({ _tag: "Warn", step, text: unfinished, isLoss: true })
    end(state, step)
  }
}

/**
 * A run that stops cuts its attempts off. The steps of their cleanups count as undos:
 *
 *     After an interrupt, a finalizer within an activity starts the child "refund". The interrupt must not reach that child.
 */
export const isPartOfStop = ({ steps }: State, parent: Step | undefined): boolean =>
  parent !== undefined && (parent.entry.isCleanup === true || (parent.isAwaited && steps.inCleanup.has(parent)))

const unfinished = "was cut off, and its run goes on before its finalizers or uninterruptible parts have ended. " +
  "Check what they have left undone, and move their waits into the body"
