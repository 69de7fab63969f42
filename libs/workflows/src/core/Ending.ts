/** How a run ends: from the end of its body, or from an interrupt, to the end of its finalizers. */
import * as Format from "../journal/Format.ts"
import * as Aborts from "./Aborts.ts"
import * as Attempts from "./Attempts.ts"
import * as Cleanup from "./inner/Cleanup.ts"
import * as LateResults from "./LateResults.ts"
import type { BodyEnd, Ending, Failure, Phase } from "./Phase.ts"
import type { State } from "./State.ts"
import { mustEnd, type Step } from "./Step.ts"
import * as StepStarts from "./StepStarts.ts"
import * as Pauses from "./Pauses.ts"

type In<Tag extends Phase["_tag"]> = Extract<Phase, { readonly _tag: Tag }>

export const stop = (state: State, end: BodyEnd | undefined): void => {
  state.phase = { _tag: "Stopping", end }
  Aborts.abortInterruptible(state)
  for (const step of [...state.steps.open.values()]) StepStarts.wake(state, step)
}

/** The body has ended in this turn. If it is to wait for a fix or an operator, the turn is dropped. */
export const onBodyEnded = (state: State, end: BodyEnd): void => {
  const { cursor, journal, last, turn } = state
  const isRunning = state.phase._tag === "Running"
  if (end._tag === "Suspend" && isRunning) return
  if (end._tag !== "Failure" || journal.isUndoing || journal.heldCause !== undefined) return stop(state, end)
  const cause = last?.entry.exit
  // An earlier pass has died of the same result. Layout 1 does not show which steps belong to the compensations after a failure.
  const isRecorded = cause?._tag === "Failure" &&
    (journal.hasLayout1Steps || cause.cause.some(({ _tag }) => _tag === "Die"))
  const waits = isRunning && end.next !== "undo"
  const isEarly = (waits && cursor.missing(false) !== undefined) ||
    (end.defect !== undefined && turn.kind === "loose" && turn.position < cursor.lastOfBody && !isRecorded)
  if (isEarly) return blockAtDefect(state, end)
  if (!waits) return stop(state, end)
  if (end.next === "block") {
    return state.drain({ _tag: "Blocked", reason: `it has died: ${end.defect}`, stack: end.stack })
  }
  if (end.next === "pause") return state.drain({ _tag: "Suspended", pause: { status: "paused", error: end.error } })
  const isRetried = cause?._tag === "Failure" && ["step", "call"].includes(last!.request.kind)
  // The retry begins a new generation of keys. A step that is cut off may have taken effect with its old one.
  for (const step of isRetried ? state.dropped : []) Attempts.keepKey(state, step)
  const pause = { status: "suspended", error: end.error } as const
  state.drain({ _tag: "Suspended", pause, retried: isRetried ? last!.entry : undefined })
  for (const step of state.dropped) {
    if (step.state === "working" && !step.request.outlastsBody) StepStarts.cut(state, step)
  }
}

export const blockAtDefect = (state: State, { defect = "it has failed", stack }: Failure): void =>
  state.drain({
    _tag: "Blocked",
    reason: `its code has died before the end of its journal: ${defect}`,
    stack,
    isMismatch: true
  })

/** The turn in which the body has ended is stored. */
export const afterBody = (state: State, end: BodyEnd): void => {
  if (state.phase._tag === "Running") return state.drain({ _tag: "Suspended" })
  if (end._tag !== "Success" && end._tag !== "Continue") return
  if (!isUndone(endingOf(state, end))) StepStarts.endLeft(state)
  if (state.replaysAtEnd && state.hasRecorded && !state.steps.isWorking) state.drain({ _tag: "Again" })
}

/** A run that stops has all results, and no step works. Returns false if it has to wait all the same. */
export const settle = (state: State, { end }: In<"Stopping">): boolean => {
  const { steps } = state
  // The run no longer waits for an overdue cleanup, nor for its child.
  const isNeeded = (step: Step): boolean => mustEnd(step) && (step.parent?.state ?? "working") === "working"
  if (state.isReplaying || steps.in.paused.size > 0 || steps.in.waiting.values().some(isNeeded)) return false
  const attempts = [...steps.in.working]
  if (attempts.length === 0) finalize(state, end)
  // Only attempts that wait are left. Their finalizers end before those of the run begin, the innermost first.
  const outer = new Set(attempts.map(({ parent }) => parent))
  for (const step of attempts.filter((step) => !outer.has(step))) {
    StepStarts.cut(state, step)
    steps.move(step, "parked")
  }
  return true
}

/** Without an `end`, the body is cut off where it waits. */
export const finalize = (state: State, end: BodyEnd | undefined): void => {
  const ending = unlessInDoubt(state, endingOf(state, end))
  if (ending === undefined) return
  if (Cleanup.giveUp(state) || pausesAtUnknown(state, ending) || (isUndone(ending) && LateResults.deliverNext(state))) {
    return
  }
  const marking = state.phase = { _tag: "Marking", ending }
  if (!isUndone(ending) || state.journal.isUndoing) onMarked(state, marking)
  else state.act({ _tag: "MarkUndoing", failure: ending._tag === "Failure" ? ending.exit : undefined })
}

/** Pauses a run that may succeed by mistake. A resume then completes it, and an interrupt undoes it. */
const unlessInDoubt = (state: State, ending: Ending): Ending | undefined => {
  const { entries, head, isInterrupted } = state.journal
  const doubts = isUndone(ending) ? [] : state.doubts()
  const keys = doubts.map(({ key }) => Format.excuses.doubt + key).filter((key) =>
    head?.excused?.includes(key) !== true
  )
  if (keys.length === 0 || entries.values().some(({ isCleanup, isUndo }) => isUndo && !isCleanup)) return ending
  if (isInterrupted) return { _tag: "Interrupt" }
  const error = new Error(`${doubts.map(({ text }) => text).join(". Also, ")}. ${choice}`)
  return void state.drain({ _tag: "Suspended", pause: { status: "paused", error, unreached: keys } })
}

const choice = "Before you deploy the fix, resume this run to complete it as it is, or interrupt it to undo its steps"

/**
 * A step without a result may have taken effect, but its undo needs that result. One without an undo may spoil the others:
 *
 *     The bank's answer to "payout" is lost, and the run is interrupted before the next attempt. The wallet must not get its money back.
 */
const pausesAtUnknown = (state: State, ending: Ending): boolean => {
  const { journal, steps } = state
  if (journal.isUndoing || state.late !== undefined) return false
  const unknown = steps.in.parked.values().filter(Attempts.isUnknown).toArray()
  const text = (step: Step | undefined): string =>
    `has no result after its last attempt, so it cannot be undone: ${
      step?.entry.attempts!.error
    }. If it has taken effect, undo it by hand`
  const cut = ending._tag === "Interrupt" ? steps.in.parked.values().filter(Attempts.isCutInBackoff).toArray() : []
  // After an error, the step may be the cleanup of a `catch`.
  const matters = cut.length > 0 &&
    (state.hasFinalizers() ||
      journal.entries.values().some(({ exit, next }) => exit?._tag === "Failure" && next !== undefined))
  if (matters) return Pauses.atUnreached(state, [...unknown, ...cut], text(unknown[0] ?? cut[0]))
  for (const step of cut) state.act({ _tag: "Warn", step, text: text(step), isLoss: true })
  return Pauses.atUnreached(state, unknown, text(unknown[0]))
}

export const isUndone = ({ _tag }: Ending): boolean => _tag !== "Success" && _tag !== "Continue"

const endingOf = ({ journal }: State, end: BodyEnd | undefined): Ending => {
  const held = journal.heldCause?.failure
  if (end?._tag === "Failure" && held === undefined) return end
  // New code may no longer come to the failure.
  const exit = held ?? journal.head?.undoing?.failure
  if (exit !== undefined) return { _tag: "Stored", exit }
  // A run that is interrupted in its last step still succeeds.
  const mayEnd = !journal.isUndoing && (end?._tag === "Success" || (end?._tag === "Continue" && !journal.isInterrupted))
  return mayEnd ? end : { _tag: "Interrupt" }
}

export const onMarked = (state: State, { ending }: In<"Marking">): void => {
  for (const step of [...state.steps.open.values()]) StepStarts.cut(state, step)
  // Only `interruptUnsafe` leaves attempts up to here, and it does not wait for them.
  state.steps.inCleanup.clear()
  state.dropped.clear()
  state.phase = { _tag: "Undoing", ending }
}

export const onFinalizersEnded = (state: State, hasFailed: boolean): void => {
  const { ending } = state.phase as In<"Undoing">
  if (ending._tag !== "Continue" || hasFailed) return state.drain({ _tag: "Finished" })
  state.drain({ _tag: "Continued", restart: { payload: ending.payload, untaken: untaken(state, ending.unread) } })
}

/**
 * The events that have ended a wait, but that the body has not used. The next round gets them:
 *
 *     In `race([wait(Cancel), sleep("month")])` the sleep wins. `Cancel` comes later, and then the body continues.
 */
const untaken = ({ journal, received }: State, unread: ReadonlyArray<string>): Array<string> | undefined => {
  const names = new Map<string, boolean>()
  for (const [key, entry] of journal.entries) {
    if (!Format.hasEvent(entry)) continue
    // An optional wait is within another step, and this pass has not seen it.
    const isTaken = (entry.isOptional === true && !entry.isUnused) || (received.has(key) && !unread.includes(key))
    const name = entry.event ?? entry.name
    names.set(name, isTaken || names.get(name) === true)
  }
  const found = [...names].flatMap(([name, isTaken]) => isTaken ? [] : name)
  return found.length > 0 ? found : undefined
}
