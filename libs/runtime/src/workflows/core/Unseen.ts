/**
 * The compensations of steps that have succeeded after Effect had interrupted the wait for them:
 *
 *     In `all(withCompensation(pay, refund), ship)`, `ship` fails. A `tapError` sends a mail, and meanwhile the call `pay` succeeds.
 *
 * The body has gone on, so the failure cannot be held. Before the run is undone, a trial finds such compensations. The next pass
 * gives each of those results to its fiber at once, and stops that fiber after them. The body later interrupts it, as it did before.
 */
import type { Journal } from "../journal/Journal.ts"
import type { State } from "./State.ts"
import { isJob, Step } from "./Step.ts"

/**
 * The steps for that trial. It can only report a child or a job without a result, and a call that a replay skips. Once the undoing
 * has begun, further compensations would change the numbers of its steps.
 */
export const candidates = ({ journal: { entries, isUndoing }, steps, unseen }: State): ReadonlyArray<Step> => {
  if (isUndoing) return []
  const jobs = steps.open.values().filter(({ request }) => isJob(request))
  const skipped = entries.values().filter(({ isLate, isOptional, isSkipped }) => isLate && isOptional && !isSkipped)
    .map((entry) => new Step(entry, entry, undefined))
  return [...unseen.values(), ...jobs, ...skipped].filter(({ key, parent, request }) => {
    const { child, compensations, exit, isOptional } = entries.get(key) ?? {}
    if (exit === undefined) return parent === undefined && (child !== undefined || isJob(request))
    return exit._tag === "Success" && (!isOptional || request.kind === "call") && compensations === undefined
  })
}

export const record = (state: State, counts: ReadonlyMap<string, number>): void => {
  for (const [key, compensations] of counts) state.note({ ...state.journal.entries.get(key)!, compensations })
}

/** Stores the number of late compensations with the last result, unless an earlier pass has had more. See `body/Debts.ts`. */
export const onLateCompensation = (state: State, total: number, isSafe: boolean): void => {
  const { journal, last, newest, phase } = state
  const step = last?.isRepeat ? newest : last
  const isNew = !isSafe && phase._tag !== "Undoing" && phase._tag !== "Draining" && !lacksLateOnes(state)
  state.lateCompensations = total
  if (isNew && step?.entry.position !== undefined) {
    state.save(step, { ...journal.entries.get(step.key), lateCompensations: total })
  }
}

/** Whether an earlier pass has had more of those. */
export const lacksLateOnes = (state: State): boolean =>
  state.journal.entries.values().some(({ lateCompensations = 0 }) => lateCompensations > state.lateCompensations)

export const areRecorded = ({ entries }: Journal): boolean =>
  entries.values().some(({ compensations }) => compensations !== undefined)

/** Returns false if no such result is due. */
export const compensateNext = (state: State): boolean => {
  const step = state.uncompensated.shift()
  if (step === undefined) return false
  if (!step.isAwaited || step.state === "done") return compensateNext(state)
  state.steps.move(step, "done")
  state.act({ _tag: "Compensate", step })
  return true
}
