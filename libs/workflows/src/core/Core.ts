/**
 * The rules of one pass of a run. `step` takes one input, changes the state, and returns what the runtime has to do. It
 * is synchronous, and has no clock, no fiber and no I/O. The caller passes the time.
 *
 * Read `Phase.ts` first. `Turns.ts` has the turns of the body and the replay, `Flow.ts` what happens between turns, `Attempts.ts` and
 * `Waits.ts` the work of a step, and `Ending.ts` the way to the end. `journal/Format.ts` explains the fields of an entry.
 * `test/core` has transcripts.
 *
 * Three parts surround the core. A _driver_ runs the body, and reports `Rest` when that cannot go on without a result. The
 * _runtime_ (`pass/`) carries out the actions. The _owner_ (`owner/`) loads the journal, and commits its entries.
 *
 * A step can end early in three ways. The body _drops_ one that it no longer waits for, such as the loser of a race. The core
 * _cuts_ one off, and it then has no result. It _aborts_ one that may still return something, as after the input `Stop`.
 * `inner/` has the rules for attempts with steps within them.
 */
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as Aborts from "./Aborts.ts"
import type { Action } from "./Action.ts"
import * as Attempts from "./Attempts.ts"
import * as Ending from "./Ending.ts"
import * as Flow from "./Flow.ts"
import * as Guards from "./Guards.ts"
import * as Cleanup from "./inner/Cleanup.ts"
import * as Suspension from "./inner/Suspension.ts"
import type { Input } from "./Input.ts"
import * as Results from "./Results.ts"
import { invariant, type State } from "./State.ts"
import * as StepStarts from "./StepStarts.ts"
import * as Turns from "./Turns.ts"
import * as Unstored from "./Unstored.ts"
import * as Pauses from "./Pauses.ts"

/** `jitter` is a random number in [0, 1). */
export const step = (state: State, input: Input, now: number, jitter: number): ReadonlyArray<Action> => {
  const actions = state.actions = []
  if (state.phase._tag === "Over") return actions
  state.now = now
  state.jitter = jitter
  dispatch(state, input)
  if (advances(input)) Flow.advance(state)
  for (const action of actions) check(state, action)
  return actions
}

/** Any other input may come from the middle of an attempt, so the runtime sends a `Look` after it. */
export const advances = (input: Input): boolean =>
  input._tag === "Rest" || input._tag === "Look" ||
  ((input._tag === "Attempted" || input._tag === "Stored") && input.step.parent === undefined)

const dispatch = (state: State, input: Input): void => {
  // The answer for a step that was cut off meanwhile.
  if ("step" in input && input.step.state !== (input._tag === "Stored" ? "storing" : "working")) return
  const { phase, turn } = state
  switch (input._tag) {
    case "Begin":
      return Turns.openMemo(state, "start")
    case "Ask":
      return StepStarts.onAsk(state, input)
    case "Drop":
      return StepStarts.onDrop(state, input)
    case "Stop":
      return StepStarts.onStop(state, input.key)
    case "Lose":
      return StepStarts.onLose(state, input)
    case "Throw":
      return void (turn.isThrown = true)
    case "Label":
      if (input.isInStep) return state.act({ _tag: "Note", entries: [], labels: input.edits })
      return void (turn.labels = { ...turn.labels, ...input.edits })
    case "Mark":
      return Guards.onMark(state, input.marker)
    case "BodyEnded":
    case "FinalizersEnded":
      return void (turn.end ??= input)
    case "Rest":
      return Turns.onRest(state, input)
    case "Breach":
      return Pauses.atBreach(state, input.reason)
    case "Refused":
      return void (turn.kind === "new" && (turn.refused ??= []).push(input.reason))
    case "Unstored":
      return phase._tag === "Draining" ? undefined : Unstored.onUse(state, input.name, input.text)
    case "Admitted":
      return Attempts.onAdmitted(state, input.step, input.turn)
    case "Attempted":
      return Attempts.onAttempted(state, input.step, input.attempted)
    case "CleanedUp":
      return Cleanup.end(state, input.attempt)
    case "CleanupOverdue":
      return Cleanup.onOverdue(state)
    case "Save":
      return state.save(input.step, input.fields)
    case "Stored":
      return onStored(state, input)
    case "Marked":
      if (phase._tag !== "Marking") return
      Ending.onMarked(state, phase)
      return Flow.finalize(state)
    case "Wake":
      if (phase._tag === "Running" && state.journal.isInterrupted) Ending.stop(state, undefined)
      return StepStarts.onWake(state, input.topics)
    case "Hurry":
      return Aborts.abortInterruptible(state)
    case "Suspend":
      return Suspension.begin(state, input.steps)
    case "Slow":
      return Attempts.onSlow(state, input.step)
    case "Close":
      return void (state.isClosing = true)
    case "Drain":
      return state.drain(input.outcome)
    case "Look":
      return
  }
}

const onStored = (state: State, { step, stored }: Extract<Input, { readonly _tag: "Stored" }>): void => {
  if (stored === "committed") return Results.onCommitted(state, step)
  step.entry = Format.reopened(step.entry)
  if (stored !== "conflict") return Results.end(state, step, Exits.defect(stored.message))
  step.conflicts++
  state.steps.move(step, "working")
  state.act({ _tag: "Attempt", step, key: state.keyOf(step), attempt: 1 })
}

/** What must hold for each action, whichever rule has made it. */
const check = (state: State, action: Action): void => {
  const { journal, phase, steps } = state
  switch (action._tag) {
    case "Attempt": {
      const { key, parent } = action.step
      const entry = journal.entries.get(key)
      invariant(entry?.exit === undefined, `${key} works again, although it has a result`)
      return invariant(
        parent !== undefined || (entry !== undefined && (!state.isReplaying || action.step.isAdded)),
        `${key} works before its turn is stored`
      )
    }
    case "Finalize":
      invariant(phase._tag === "Undoing" && steps.open.size === 0, "the finalizers begin beside steps of the body")
      return invariant(action.ending._tag !== "Success" || !journal.isUndoing, "a run succeeds after it was undone")
    case "End":
      return invariant(steps.in.working.size + steps.in.storing.size === 0, "the pass ends while a step works")
  }
}
