/**
 * An attempt that is cut off is _closing_ until its finalizers have ended. If it has steps within it, it counts as working meanwhile:
 *
 *     An activity has `acquireUseRelease(lock, wait "Paid", unlock)`, and loses a race. Its run must not end within `unlock`.
 *
 * No replay begins such an attempt again. So a finalizer that waits gets only as long as the pass lasts anyway.
 */
import type { State } from "./State.ts"

/** Whether this input has cut off an attempt with steps within it. Only the next rest shows whether its finalizers work. */
export const hasBegun = ({ actions, steps }: State): boolean =>
  steps.closing.size > 0 &&
  actions.some((action) => action._tag === "Cut" && action.step.inner !== undefined && steps.closing.has(action.step))

/** The run goes on without these attempts. */
export const giveUp = (state: State): void => {
  for (const step of state.steps.closing) {
    if (step.inner !== undefined) state.act({ _tag: "Warn", step, text: unfinished, isLoss: true })
  }
  state.steps.closing.clear()
}

const unfinished = "was cut off, and its run goes on before its finalizers or uninterruptible parts have ended. " +
  "Check what they have left undone, and move their waits into the body"
