/** The rules for `until` and `interruptible`. Source: `steps.md`, "Stop a step". The rule `replay` covers their outcomes. */
import type { Moment, Visit, Work } from "../execution/History.ts"
import { commitMillis, crashes, type Facts, stops, titleOf } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"

export function* check(run: Facts): Breaches {
  if (run.restarts > 0) return
  for (const visit of run.seen.filter(({ ended, op }) => op.kind === "step" && ended.text.endsWith("=stopped"))) {
    if ((signalOf(run, visit)?.order ?? Infinity) > visit.ended.order) {
      yield breach("stopped", `${titleOf(visit)} has no result, although nothing has stopped it`)
    }
  }
  const interrupt = run.accepted("interrupt")[0]?.ended
  for (const work of run.works) {
    const { begun, step, visit } = work
    const signal = signalOf(run, visit, run.seen)
    if (signal !== undefined && (begun.order > signal.order || outlasts(work, signal))) {
      yield breach("stopped", `${titleOf(visit)} has worked after its until had settled`)
    }
    // A run that ends still needs its compensations, and the steps that lead to recorded ones.
    if (interrupt === undefined || !step.isInterruptible || visit.isUndo || run.hasChanges) continue
    const mayBeUnaware = run.has([...crashes, ...stops, "join"], interrupt.millis, interrupt.millis + commitMillis)
    if (outlasts(work, interrupt) && (!mayBeUnaware || begun.millis > interrupt.millis + commitMillis)) {
      yield breach("stopped", `${titleOf(visit)} has worked after the interrupt of its run`)
    }
  }
}

/** When the `until` of a step has first settled. */
export const signalOf = (
  run: Facts,
  { op, parent }: Visit,
  visits: ReadonlyArray<Visit> = run.visits
): Moment | undefined =>
  parent?.op.kind === "race" && parent.op.isUntil
    ? visits.find((other) => other.parent?.address === parent.address && other.op.id !== op.id && other.ended)?.ended
    : undefined

const outlasts = ({ begun, ended }: Work, { millis }: Moment): boolean =>
  (ended ?? begun).millis > millis + commitMillis
