/**
 * When a run that stops waits for a _gap_. That is a wait after a result, for something that is no step:
 *
 *     A branch pays, awaits the promise `audit`, and then adds `refund`. To cut it off at `audit` would lose the refund.
 *
 * Each `Rest` shows the gaps. The rules here return what to wait for, or undefined to go on. The runtime bounds the wait with
 * `GapOverdue`, because a gap may never end. `Ending.onJudged` explains how a failure is held.
 */
import type { Idle } from "./Action.ts"
import type { Gap, OpenGaps, Trail } from "./Input.ts"
import type { State } from "./State.ts"

/** Each result after a held failure passes its gap before the next one comes. `Branches.ts` must know which of them ends another branch. */
export const beforeResult = (state: State, gaps: OpenGaps | undefined): Idle | undefined => {
  const { heldCause: cause, steps } = state
  if (gaps?.last === undefined || cause === undefined || cause.isInOrder || steps.ready.length === 0) return undefined
  if (positionOf(gaps.last) < cause.position!) return undefined
  return waitFor(state, gaps.find((trail) => trail === gaps.last), false)
}

/** A body that has all results but the held ones passes each gap that may lead to a compensation. A replay of the undoing knows which do. */
export const beforeEnd = (state: State, gaps: OpenGaps | undefined): Idle | undefined => {
  const lacking = state.journal.hasOrder ? gaps?.lacking() : undefined
  if (gaps === undefined || lacking?.size === 0) return undefined
  // In Effect, a held failure has interrupted the gaps before it.
  const from = gaps.outlastFailure ? 0 : state.heldCause?.position ?? 0
  const mayCompensate = (trail: Trail): boolean =>
    (trail.isUncompensated && positionOf(trail) >= from) || lacking?.has(positionOf(trail)) === true
  return waitFor(state, gaps.find(mayCompensate), state.journal.isInterrupted)
}

const waitFor = (state: State, gap: Gap | undefined, waitsForAnyLock: boolean): Idle | undefined => {
  const { isGapOverdue, journal, steps } = state
  if (gap === undefined || isGapOverdue) return undefined
  // A branch that awaits a step may hold the lock for good. A semaphore around steps is common, and must not delay each failure.
  if (gap === "lock" && !waitsForAnyLock && steps.awaitsSome(({ entry }) => !entry.isHeld)) return undefined
  // Version 0.2.0 has begun this undoing without waiting. A further compensation would take the records of another (`body/Order.ts`).
  return journal.isUnorderedUndoing ? undefined : { _tag: "InGap", gap }
}

/** A short timer may have none. */
const positionOf = ({ step }: Trail): number => step.entry.position ?? 0
