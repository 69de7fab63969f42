/** The changes of a run's status that need no pass. `PassOutcomes.ts` has the others. */
import { Clock, Effect, Exit } from "effect"
import { nothing } from "../body/Body.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as Children from "../steps/Children.ts"
import * as Admission from "./Admission.ts"
import * as PassOutcomes from "./PassOutcomes.ts"

/** A run that is blocked counts too. */
export const isListedAsRunning = ({ events, head, result, start }: Journal): boolean =>
  result === undefined && (head === undefined
    ? (start!.isListed ?? start!.isDirect) === true && !events.has(Format.control.restart)
    : head.status === "running" || head.status === "blocked")

/** An event also wakes a run that is in the queue of a limit. It stays listed there. */
export const markRunning = ({ journal, rows, writer }: PassOutcomes.Loaded): Effect.Effect<void> => {
  const { excused = [], failing, unreached } = journal.head ?? {}
  const waiting = { limit: Admission.waitsFor(journal), failing }
  // Only a resume has removed the result.
  const passed = unreached !== undefined && journal.result === undefined && { excused: [...excused, ...unreached] }
  return Effect.flatMap(
    Clock.currentTimeMillis,
    (since) =>
      writer.commit((changes) => rows.setStatus(changes, { status: "running", since, ...passed }, undefined, waiting))
  )
}

/** Ends a run that has the kill of an operator, and interrupts its children. */
export const kill = Effect.fnUntraced(function*(run: PassOutcomes.Loaded): Effect.fn.Return<void> {
  const { exit } = run.journal.events.get(Format.control.kill)!
  const given = exit._tag === "Success" ? exit.value as Format.Kill | null : null
  yield* Children.interruptAll(run.shared, run.journal, () => true, new Set(given?.spared))
  yield* PassOutcomes.finish(run, nothing, Exit.die(new Error("an operator has killed the workflow")))
})
