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

/** The steps for that trial. Once the undoing has begun, further compensations would change the numbers of its steps. */
export const candidates = ({ journal: { entries, isUndoing }, unseen }: State): ReadonlyArray<string> => {
  if (isUndoing) return []
  return [...unseen].filter((key) => {
    const { compensations, exit, isOptional } = entries.get(key) ?? {}
    return exit?._tag === "Success" && !isOptional && compensations === undefined
  })
}

export const record = (state: State, counts: ReadonlyMap<string, number>): void => {
  for (const [key, compensations] of counts) state.note({ ...state.journal.entries.get(key)!, compensations })
}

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
