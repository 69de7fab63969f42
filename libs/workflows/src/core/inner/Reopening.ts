/**
 * An attempt that only waits for steps within it is _abandoned_ when its pass ends. Its finalizers get no steps then, because the next
 * pass begins it again. A run that stops begins no work, so it would never undo the steps of that attempt:
 *
 *     An activity has `acquireUseRelease(lock, wait "Paid", unlock)`. The run leaves the memory, and is then interrupted.
 *
 * So such a run _reopens_ the attempt. That gets only its recorded results, and is cut off where it waits. `Cleanup.ts` follows.
 * A memo marks the attempt from its abandonment to its end. One that has no step to undo gets none, and is not repeated.
 */
import * as Format from "../../journal/Format.ts"
import type { State } from "../State.ts"
import { mayNeedCompensation, type Step } from "../Step.ts"

/** An attempt gets the result of a step within it. */
export const onResult = (inner: Step): void => {
  if (!mayNeedCompensation(inner.request)) return
  for (let step = inner.parent; step !== undefined; step = step.parent) step.hasInnerEffects = true
}

export const onAbandoned = (state: State, step: Step): void => {
  if (step.hasInnerEffects) mark(state, step, markOf(state, step) ?? "abandoned")
}

/** A step with an undo gets late attempts instead. One with a limit would keep the interrupt waiting for its turn. */
export const isDue = (state: State, step: Step): boolean =>
  markOf(state, step) !== undefined && step.isAwaited && step.request.outlastsBody !== true &&
  step.request.policy?.limit === undefined && !state.journal.events.has(Format.control.interruptNow)

/** After a crash, an attempt may have come further than its journal shows. It then runs as usual, unless its cleanup has begun. */
export const onBegin = (state: State, step: Step): void => {
  step.hasInnerEffects = false
  step.isReopened = isDue(state, step) && state.isUnwanted(step) && (!step.isInDoubt || markOf(state, step) === "cut")
}

/** The end of a pass abandons an attempt. Any other cut runs the finalizers that the attempt has added in this pass. */
export const onCut = (state: State, step: Step): void => {
  if (state.phase._tag === "Over") return onAbandoned(state, step)
  if (step.state === "working" && step.hasInnerEffects) {
    if (state.phase._tag === "Stopping" && step.isAwaited) mark(state, step, "cut")
  } else if (markOf(state, step) !== undefined) {
    state.act({ _tag: "Warn", step, text: skipped, isLoss: false })
    forget(state, step)
  }
}

const skipped = "has waited, and is cut off before its replay has come so far. " +
  "If it has finalizers with steps, those are skipped: move them into the body"

export const forget = (state: State, step: Step): void => mark(state, step, undefined)

const memoOf = ({ journal }: State, { key }: Step): Format.Entry | undefined =>
  journal.entries.get(Format.memoKeyOf(key))

const markOf = (state: State, step: Step): Format.Entry["unfinished"] => memoOf(state, step)?.unfinished

const mark = (state: State, step: Step, unfinished: Format.Entry["unfinished"]): void => {
  const memo = memoOf(state, step)
  if (memo?.unfinished !== unfinished) state.note(Format.memo(step.key, memo?.startedAt ?? state.now, { unfinished }))
}
