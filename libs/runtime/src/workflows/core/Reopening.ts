/**
 * An attempt that only waits for steps within it is abandoned when its pass ends. Its finalizers get no steps then, because the next
 * pass begins it again. A run that stops begins no work, so it would never undo the steps of that attempt:
 *
 *     An activity has `acquireUseRelease(lock, wait "Paid", unlock)`. The run leaves the memory, and is then interrupted.
 *
 * So such a run _reopens_ the attempt. That gets its recorded results and no new work, and is cut off where it waits. An attempt
 * without such steps stays closed, because it would only repeat its own effects.
 */
import * as Format from "../journal/Format.ts"
import type { State } from "./State.ts"
import { mayNeedCompensation, type Step } from "./Step.ts"

/** An attempt gets the result of a step within it. */
export const onResult = (inner: Step): void => {
  if (!mayNeedCompensation(inner.request)) return
  for (let step = inner.parent; step !== undefined; step = step.parent) step.hasInnerEffects = true
}

export const onAbandoned = (state: State, step: Step): void => {
  if (step.hasInnerEffects) note(state, step, true)
}

export const onBegin = (state: State, step: Step): void => {
  const wasAbandoned = isAbandoned(state, step)
  step.hasInnerEffects = false
  // After a crash, an attempt may have come further than its journal shows.
  step.isReopened = wasAbandoned && state.isUnwanted(step) && !step.isInDoubt
  if (wasAbandoned) note(state, step, undefined)
}

/** Whether the last attempt of this step was abandoned, and the body still waits for it. */
export const isAbandoned = (state: State, step: Step): boolean =>
  step.isAwaited && memoOf(state, step)?.isAbandoned === true

const memoOf = ({ journal }: State, { key }: Step): Format.Entry | undefined =>
  journal.entries.get(Format.memoKeyOf(key))

/** The memo keeps its first time. Otherwise each replay would count as progress. */
const note = (state: State, step: Step, isAbandoned: true | undefined): void =>
  state.note(Format.memo(step.key, memoOf(state, step)?.startedAt ?? state.now, { isAbandoned }))
