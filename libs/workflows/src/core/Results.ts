/**
 * The way of a result to the body. It commits with its turn. Only one that has writes of its own commits first, because that may fail.
 * So does one within another step, which has no turns.
 */
import type * as Exits from "../journal/Exits.ts"
import * as OlderEntries from "../journal/OlderEntries.ts"
import * as Reopening from "./inner/Reopening.ts"
import { invariant, type State } from "./State.ts"
import type { Step } from "./Step.ts"

/** Gives a step its result. */
export const end = (state: State, step: Step, exit: Exits.Json, hasWrites = false): void => {
  const { entry, parent } = step
  step.entry = {
    ...entry,
    exit,
    endedAt: state.now,
    ...parent && { position: state.cursor.nextPosition() },
    ...(entry.attempts ?? entry.ticket) && {
      attempts: entry.attempts && { ...entry.attempts, isRunning: undefined },
      ticket: undefined
    }
  }
  if (parent === undefined && !hasWrites) {
    step.isUnsaved = true
    return offer(state, step)
  }
  state.steps.move(step, "storing")
  state.act({ _tag: "Store", step })
}

export const onCommitted = (state: State, step: Step): void => {
  state.journal.entries.set(step.key, step.entry)
  offer(state, step)
}

/** A result within another step goes to that at once, because a replay skips both. */
export const offer = (state: State, step: Step): void => {
  if (step.parent !== undefined) return deliver(state, step)
  const isWithheld = OlderEntries.isWithheld(state.journal, step.entry)
  if (isWithheld || !step.isAwaited || state.phase._tag === "Draining") return park(state, step)
  step.readyAt = step.entry.endedAt ?? 0
  state.steps.move(step, "ready")
}

export const park = (state: State, step: Step): void => {
  keep(state, step)
  state.steps.move(step, "parked")
}

/** Stores a result without a turn. */
export const keep = (state: State, step: Step): void => {
  if (step.isUnsaved) state.noteAll({ _tag: "Note", entries: [step.entry], ended: takeUnsaved(step) })
}

/** Returns the step if its result is about to be stored for the first time. */
export const takeUnsaved = (step: Step | undefined): Step | undefined => {
  if (step?.isUnsaved !== true) return undefined
  step.isUnsaved = false
  return step
}

export const deliver = (state: State, step: Step): void => {
  invariant(step.entry.exit !== undefined, `the body gets ${step.key}, which has no result`)
  state.steps.move(step, "done")
  if (!step.isAwaited) return
  if (step.parent === undefined) {
    state.last = step
    state.left.delete(step.key)
    state.journal.entries.set(step.key, step.entry)
    state.isBodyBusy = true
  } else {
    const { exit, kind } = step.entry
    step.parent.hasInterruptedChild ||= kind === "child" && exit._tag === "Failure" &&
      exit.cause.some(({ _tag }) => _tag === "Interrupt")
    Reopening.onResult(step)
  }
  if (step.request.kind === "event") state.received.add(step.key)
  state.act({ _tag: "Deliver", step, isLate: false })
}

/** See `LateResults.ts`. */
export const deliverLate = (state: State, step: Step): void => {
  state.last = step
  state.isBodyBusy = true
  state.act({ _tag: "Deliver", step, isLate: true })
}
