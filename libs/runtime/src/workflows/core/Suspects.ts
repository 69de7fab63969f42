/**
 * While the cause of a failure is held, the loser of its race wins the replay. The code after that race is then _astray_. It may
 * add compensations, but must start no work, although other uninterruptible parts still run:
 *
 *     In `raceFirst(pay, cancel)` and then `uninterruptible(ship)`, `cancel` has failed. The result of `pay` must not start `ship`.
 *
 * The driver only knows the _suspects_, which follow some race. Before one of them starts, a trial shows whether it is astray.
 */
import type { Phase } from "./Phase.ts"
import type { State } from "./State.ts"
import type { Step } from "./Step.ts"

/** Returns true if the new steps must wait for a trial. */
export const beginTrial = (state: State): boolean => {
  const { journal, phase, startsWork, steps } = state
  if (phase._tag !== "Stopping" || !startsWork) return false
  const suspects = [...steps.in.new].filter((step) => step.isSuspect && (step.isProtected || step.isInDoubt))
  // All that were not astray have ended before the undoing began.
  if (journal.isUndoing) suspects.forEach(refuse)
  if (journal.isUndoing || suspects.length === 0) return false
  state.phase = { ...phase, suspects }
  state.act({ _tag: "TrySuspects" })
  return true
}

/** The body gets no result meanwhile, because the trial compares itself with it. */
export const areOnTrial = (phase: Phase): boolean => phase._tag === "Stopping" && phase.suspects !== undefined

export const onTried = (
  state: State,
  { end, suspects = [] }: Extract<Phase, { readonly _tag: "Stopping" }>,
  astray: ReadonlySet<string>
): void => {
  state.phase = { _tag: "Stopping", end }
  for (const step of suspects) {
    step.isSuspect = false
    if (!astray.has(step.key)) continue
    if (step.isProtected) state.act({ _tag: "Warn", step, text: warning, isLoss: false })
    refuse(step)
  }
}

/** No pass starts such a step, so no crash can have hidden an attempt. */
const refuse = (step: Step): void => {
  step.isProtected = step.isInDoubt = false
}

const warning = "does not begin, because its run has failed before it. " +
  "If the loser of a race needs an undo, put withCompensation within the race"
