/**
 * Effect may interrupt the wait for a step before the code after it has added a compensation:
 *
 *     In `all(withCompensation(pay, refund), ship)`, `ship` fails while `pay` works.
 *
 * The driver keeps what that fiber would have done next (`body/KeptFrames.ts`). Before the run is undone, that code gets the real
 * result, and runs up to its next step. The body is over by then, so nothing can change its path.
 */
import * as OlderEntries from "../journal/OlderEntries.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import { isJob } from "./Step.ts"
import * as Pauses from "./Pauses.ts"

/** Returns false if no such result is left. */
export const deliverNext = (state: State): boolean => {
  const { journal, left } = state
  if (state.late === undefined) {
    const succeeded = [...left.values()].filter(({ entry }) =>
      entry.exit?._tag === "Success" && !entry.isStopped && !OlderEntries.isPassedOver(journal, entry)
    )
    state.late = succeeded.sort((one, other) => other.entry.endedAt! - one.entry.endedAt!)
    const above = succeeded.filter(({ compensation }) => compensation!.isUnreached())
    if (!journal.isUndoing && Pauses.atUnreached(state, above, unreachable)) return true
    if (!journal.isUndoing) warnOfJobs(state)
  }
  const step = state.late.pop()
  if (step !== undefined) Results.deliverLate(state, step)
  return step !== undefined
}

/** Nothing can stop a job of a queue, and it may never end. */
const warnOfJobs = (state: State): void => {
  for (const step of new Set([...state.left.values(), ...state.steps.open.values()])) {
    if (!isJob(step.request) || step.entry.exit !== undefined || step.parent !== undefined) continue
    state.act({ _tag: "Warn", step, text: "has no result, so its job goes on without a compensation", isLoss: true })
  }
}

const unreachable =
  "has succeeded after its fiber was interrupted, so the withCompensation of another fiber around it is not added. " +
  "Undo that work by hand, and put withCompensation directly around the step"
