/**
 * While the cause of a failure is held, the body gets the results beside it. Each may lead to its compensations, and to little else.
 * If its branch goes too far, the body begins again, and that branch then stops after its compensations.
 */
import * as Format from "../journal/Format.ts"
import type { Input, Progress } from "./Input.ts"
import type { State } from "./State.ts"
import { mustEnd, type Step } from "./Step.ts"

/**
 * No result may end a branch that has yet to register its compensation. A race between the other steps goes as usual.
 *
 *     In `all(taxi, hotel)`, each branch registers a compensation and then fails. `taxi` is held, and `hotel` would interrupt it.
 */
export const onDrop = (state: State, key: string, { compensations, hasFailed }: Progress): void => {
  const { journal, last, phase, steps } = state
  const dropped = steps.open.get(key)
  if (phase._tag !== "Stopping" || journal.isUndoing || dropped === undefined || last === undefined) return
  const isLoss = dropped.entry.isHeld ? dropped.entry.isCompensated : hasFailed && mayStillSucceed(dropped)
  if (!(isLoss || dropped.entry.isHeld) || last.entry.isHeld) return
  const cause = journal.heldCause
  if (cause === undefined || cause.isInOrder || (last.entry.position ?? 0) <= cause.position!) return
  if (isLoss) stopAfter(state, last, compensations)
  else last.isAstray ||= !hasFailed
}

/**
 * A result that overtakes a held one in a race must lead to no work, although uninterruptible parts run while a run stops:
 *
 *     In `raceFirst(pay, cancel)` and then `uninterruptible(ship)`, `cancel` has failed. The result of `pay` would start `ship`.
 */
export const onAsk = (state: State, { by, isProtected, parent, request }: Extract<Input, { _tag: "Ask" }>): void => {
  const { journal, last, phase } = state
  if (phase._tag !== "Stopping" || last?.isAstray !== true || !isProtected || parent !== undefined) return
  if (!journal.entries.has(Format.keyOf(request))) stopAfter(state, last, by?.compensations ?? 0)
}

const stopAfter = (state: State, step: Step, compensations: number): void => {
  const { position = state.cursor.nextPosition(), stopsAfter } = step.entry
  // If two fibers share the result, stopping one is not enough. The number then falls, which bounds the passes.
  if (stopsAfter !== undefined) {
    state.act({ _tag: "Warn", step, text: "ends several branches, and one gets no compensation", isLoss: true })
  }
  state.save(step, { position, stopsAfter: Math.min(compensations, (stopsAfter ?? Infinity) - 1) })
  state.drain({ _tag: "Again" })
}

const mayStillSucceed = (step: Step): boolean =>
  step.parent === undefined && step.state !== "parked" && step.entry.isLate !== true &&
  (step.entry.exit === undefined ? mustEnd(step) : step.entry.exit._tag === "Success")
