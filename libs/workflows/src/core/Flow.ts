/** What a pass does next while its body has no turn. */
import * as Format from "../journal/Format.ts"
import type { Idle } from "./Action.ts"
import * as Ending from "./Ending.ts"
import * as Cleanup from "./inner/Cleanup.ts"
import * as Suspension from "./inner/Suspension.ts"
import type { Phase } from "./Phase.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import type { Step } from "./Step.ts"
import * as StepStarts from "./StepStarts.ts"
import * as Turns from "./Turns.ts"
import * as Unstored from "./Unstored.ts"
import * as Waits from "./Waits.ts"

export const advance = (state: State): void => {
  const { journal, phase, steps } = state
  if (state.isBodyBusy) return
  if (Suspension.needsReplay(state)) state.drain({ _tag: "Again" })
  else if (phase._tag === "Running" || phase._tag === "Undoing") {
    if (follow(state)) rest(state)
  } else if (phase._tag === "Stopping") {
    const isSettled = follow(state)
    // Effect's `interruptUnsafe` does not wait for the steps that work.
    const isCutOff = journal.events.has(Format.control.interruptNow) && state.phase === phase && !state.isBodyBusy &&
      steps.in.storing.size === 0
    if (isCutOff) Ending.finalize(state, phase.end)
    else if (isSettled && !Ending.settle(state, phase)) rest(state)
  }
  if (state.phase._tag === "Undoing" && phase._tag !== "Undoing") finalize(state)
  if (state.phase._tag === "Draining" && !state.isBodyBusy) end(state)
}

/** The finalizers begin in a turn of their own. */
export const finalize = (state: State): void => {
  const { ending } = state.phase as Extract<Phase, { readonly _tag: "Undoing" }>
  const isUndone = Ending.isUndone(ending)
  if (!isUndone && !state.hasFinalizers()) return Ending.onFinalizersEnded(state, false)
  state.isReplaying = true
  Turns.openMemo(state, isUndone ? "undo" : "finish")
  state.act({ _tag: "Finalize", ending })
}

/** Starts the new steps, and opens the next turn. Returns true if the body has all results that it can have, and no step works. */
const follow = (state: State): boolean => {
  const { steps } = state
  StepStarts.startNew(state)
  if (state.phase._tag === "Draining") return false
  const next = nextResult(state)
  if (next !== undefined) (next === state.repeat ? Unstored.onRepeated : Turns.open)(state, next)
  if (next !== undefined || steps.isWorking) return false
  if (Cleanup.isPending(state)) idle(state, "InCleanup")
  else if (steps.in.new.size > 0 && !state.isReplaying) idle(state, "Waiting")
  else return true
  return false
}

/** The step that has ended first, if the body may get one. */
const nextResult = (state: State): Step | undefined => {
  const { journal, steps: { ready } } = state
  while (ready.length > 0) {
    const step = state.isReplaying ? ready.find(({ isAdded }) => isAdded) : ready[0]
    if (step === undefined) return undefined
    if (step.entry.exit === undefined) {
      const ended = Waits.end(state, step)
      if (ended !== undefined) return ended
      continue
    }
    // The body gets the interrupt in the place of an error. It does not get that of a child which its stopping run has interrupted.
    // Once the undoing has begun, the body must add no further compensation.
    const { exit } = step.entry
    const isStopped = state.stops(step) && exit._tag === "Failure" &&
      (journal.isInterrupted || exit.cause.some(({ _tag }) => _tag === "Interrupt"))
    if (!isStopped && (!journal.isUndoing || step.entry.isUndo)) return step
    Results.park(state, step)
  }
  return undefined
}

/** The run waits, or it pauses. */
const rest = (state: State): void => {
  const paused = state.steps.in.paused.values().find(({ request }) => request.hasLost?.() !== true)
  if (paused === undefined) idle(state, "Waiting")
  else state.drain({ _tag: "Suspended", pause: paused.pause! })
}

/** A run that moves does not wait here. */
const idle = (state: State, idle: Idle): void =>
  state.isClosing ? state.drain({ _tag: "Again" }) : state.act({ _tag: "Idle", idle })

const end = (state: State): void => {
  const { steps } = state
  for (const step of steps.ready) if (step.request.wait === undefined) Results.keep(state, step)
  if (steps.isWorking) return
  if (Cleanup.isPending(state)) return state.act({ _tag: "Idle", idle: "InCleanup" })
  Cleanup.giveUp(state)
  if (state.phase._tag !== "Draining") return
  const { outcome } = state.phase
  state.phase = { _tag: "Over" }
  // These attempts only wait for steps within them, and begin again in the next pass.
  for (const step of [...steps.in.working]) StepStarts.cut(state, step)
  state.act({ _tag: "End", outcome })
}
