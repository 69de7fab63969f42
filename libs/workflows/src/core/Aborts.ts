/**
 * Ends a step before its work has. That work gets a signal and a short time to return, and has no further attempt. Whatever the body
 * gets is in the journal first, so a replay has the same outcome.
 */
import * as Exits from "../journal/Exits.ts"
import type { Attempted } from "./Input.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import type { Step } from "./Step.ts"

export const abort = (state: State, step: Step, by: NonNullable<Step["abortedBy"]>): void => {
  if (step.abortedBy !== undefined || step.entry.exit !== undefined) return
  step.abortedBy = by
  step.isWoken = true
  if (step.state === "working") state.act({ _tag: "Abort", step })
}

/** The run is ending. It still needs its compensations. */
export const abortInterruptible = (state: State): void => {
  for (const step of state.steps.in.working) {
    const isNeeded = step.entry.isUndo === true || step.isProtected
    if (step.request.policy?.isInterruptible === true && !isNeeded) abort(state, step, "run")
  }
}

/**
 * Ends an aborted step, after its last attempt or without one. The body of a run that ends gets no result:
 *
 *     An interrupt aborts the last step, which returns half an answer. The run must not succeed with that.
 */
export const end = (state: State, step: Step, attempted?: Attempted): void => {
  const { abortedBy, entry, request: { outlastsBody = false } } = step
  if (attempted?._tag === "Result" && (abortedBy === "body" || outlastsBody)) {
    if (abortedBy === "run") step.entry = { ...entry, isLate: true }
    return Results.end(state, step, attempted.exit)
  }
  // The result drops the ticket from the journal, so the step releases its place first.
  if (entry.ticket !== undefined && attempted === undefined) {
    state.steps.move(step, "working")
    return state.act({ _tag: "Release", step, attempted: { _tag: "Parked" } })
  }
  const mayHaveEffect = outlastsBody && (step.isInDoubt || attempted?._tag === "Error" || entry.attempts !== undefined)
  if (mayHaveEffect && abortedBy === "run" && step.request.policy!.atEnd === "pause") {
    // The run pauses before its undoing, also in a later pass.
    const attempts = entry.attempts ?? { count: 0, key: state.keyOf(step) }
    state.save(step, { attempts: { ...attempts, error: attempts.error ?? "it was aborted", isRunning: undefined } })
  } else if (mayHaveEffect) {
    const text = "was stopped without a result, so it is not undone. Check whether it has taken effect"
    state.act({ _tag: "Warn", step, text, isLoss: true })
  }
  if (abortedBy === "run") return state.steps.move(step, "parked")
  step.entry = { ...entry, isStopped: true }
  Results.end(state, step, Exits.success())
}
