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
import * as Format from "../../journal/Format.ts"
import * as Pauses from "../Pauses.ts"

export const isPending = ({ steps }: State): boolean =>
  steps.inCleanup.size > 0 && steps.inCleanup.values().some(({ inner, isOverdue }) => inner !== undefined && !isOverdue)

/** A run that goes on loses nothing yet, so it pauses only at the end of its pass. */
export const onOverdue = (state: State): void => {
  for (const step of state.steps.inCleanup) step.isOverdue = true
}

export const end = (state: State, step: Step): void => {
  if (state.steps.inCleanup.delete(step)) Reopening.forget(state, step)
}

/** The run pauses at the attempts that are left, and goes on without them after a resume. Returns true if it pauses. */
export const giveUp = (state: State): boolean => {
  const { inCleanup } = state.steps
  if (inCleanup.size === 0) return false
  const isCutOff = state.journal.events.has(Format.control.interruptNow)
  const attempts = isCutOff ? [] : [...inCleanup].filter(({ inner }) => inner !== undefined)
  if (Pauses.atUnreached(state, attempts, unfinished)) return true
  for (const step of inCleanup) end(state, step)
  return false
}

/**
 * A run that stops cuts its attempts off. The steps of their cleanups count as undos:
 *
 *     After an interrupt, a finalizer within an activity starts the child "refund". The interrupt must not reach that child.
 */
export const isPartOfStop = ({ steps }: State, parent: Step | undefined): boolean =>
  parent !== undefined && (parent.entry.isCleanup === true || (parent.isAwaited && steps.inCleanup.has(parent)))

const unfinished = "was cut off, and its finalizers or uninterruptible parts have not ended. " +
  "Finish by hand what they have left undone, and move their waits into the body"
