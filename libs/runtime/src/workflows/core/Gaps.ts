/**
 * When a run that stops waits for a _gap_. That is a wait after a result, for something that is no step:
 *
 *     A branch pays, awaits the promise `audit`, and then adds `refund`. To cut it off at `audit` would lose the refund.
 *
 * The driver shows the gaps with each `Rest`. The runtime bounds the wait with `GapOverdue`, because a gap may never end.
 */
import * as Format from "../journal/Format.ts"
import type { Idle } from "./Action.ts"
import type { Gaps, Trail } from "./Input.ts"
import type { State } from "./State.ts"

/** Each result beside a held failure passes its gap before the next one comes. `Branches.ts` must know which of them ends another branch. */
export const beforeResult = (state: State, gaps: Gaps | undefined): Idle | undefined => {
  const { heldCause: cause, steps } = state
  if (gaps?.last === undefined || cause === undefined || cause.isInOrder || steps.ready.length === 0) return undefined
  if ((gaps.last.step.entry.position ?? 0) < cause.position!) return undefined
  return waitFor(state, gaps, (trail) => trail === gaps.last, awaitsOthers(state))
}

/** The body has all results but the held ones. In Effect, a held failure has interrupted the gaps before it. */
export const beforeEnd = (state: State, gaps: Gaps | undefined): Idle | undefined => {
  if (gaps === undefined) return undefined
  const from = gaps.outlastFailure ? 0 : state.heldCause?.position ?? 0
  const isMeant = ({ isUncompensated, step }: Trail): boolean => isUncompensated && step.entry.position! >= from
  // A semaphore around steps is common, and must not delay each failure. An interrupt takes that time.
  return waitFor(state, gaps, isMeant, !state.journal.isInterrupted && awaitsOthers(state))
}

const waitFor = (
  state: State,
  gaps: Gaps,
  isMeant: (trail: Trail) => boolean,
  mayHoldLock: boolean
): Idle | undefined =>
  state.isGapOverdue || !gaps.mayEnd(isMeant, mayHoldLock) || hasUndoneWithoutGaps(state)
    ? undefined
    : { _tag: "Busy", isStopping: false, gap: gaps.mayEnd(isMeant, true) ? "promise" : "lock" }

/** Such a branch may hold a lock, and never release it. */
const awaitsOthers = ({ steps }: State): boolean => steps.awaitsSome(({ entry }) => !entry.isHeld)

/** A further compensation would come before the recorded ones, and take the numbers of their calls. Version 0.2.0 waits for no gap. */
const hasUndoneWithoutGaps = ({ journal: { entries, isUndoing } }: State): boolean =>
  isUndoing && !entries.has(Format.keyOf(Format.orderStep)) && entries.values().some(({ isUndo }) => isUndo)
