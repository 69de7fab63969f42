/** When a step starts, starts again, and is cut off. */
import * as Format from "../journal/Format.ts"
import * as Aborts from "./Aborts.ts"
import * as Attempts from "./Attempts.ts"
import * as Cleanup from "./inner/Cleanup.ts"
import * as Reopening from "./inner/Reopening.ts"
import * as Suspension from "./inner/Suspension.ts"
import type { Input } from "./Input.ts"
import type { BodyEnd } from "./Phase.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import { mayNeedCompensation, Step } from "./Step.ts"
import * as Unstored from "./Unstored.ts"
import * as Waits from "./Waits.ts"

/** The body asks for a step. It starts after its turn, unless it is within another step. */
export const onAsk = (state: State, { isProtected, parent, request }: Extract<Input, { _tag: "Ask" }>): void => {
  const { cursor, journal, steps, turn } = state
  const key = Format.keyOf(request)
  const recorded = journal.entries.get(key)
  const isRepeat = cursor.taken.has(key)
  const earlier = steps.open.get(key) ?? (parent === undefined ? state.left.get(key) : undefined)
  const step = earlier ?? new Step(request, recorded ?? entryOf(state, request, parent), parent)
  if (!isRepeat && parent === undefined) turn.mismatch ??= cursor.compare(request, recorded)
  cursor.taken.add(key)
  state.dropped.delete(step)
  step.isRepeat = isRepeat && earlier === undefined
  step.isProtected = (step.isAwaited && step.isProtected) || (isProtected && (request.wait?.isBrief ?? !request.wait))
  step.isProtected ||= step.entry.isSpared === true
  step.isAwaited = true
  if (step.entry.exit !== undefined) {
    if (request.kind === "step") Unstored.onAsk(state, request, step.entry)
    if (step.state === "done" || step.state === "parked") Results.offer(state, step)
    return
  }
  // Only late results make the body run after its last turn.
  if (parent === undefined && turn.isClosed) return step.state === "done" ? steps.move(step, "parked") : undefined
  if (step.state !== "done") return
  const mayHaveBegun = recorded !== undefined || (turn.mayHideWork && !state.hasBodyEnded)
  step.isInDoubt = parent?.isInDoubt ?? (state.followsCrash && state.isReplaying && mayHaveBegun)
  if (request.wait !== undefined) Waits.onAsk(state, step, recorded)
  steps.move(step, "new")
  if (parent !== undefined) start(state, step)
  else if (recorded === undefined && !state.unrecorded.has(step)) turn.asked.push(step)
  else if (step.entry.isDropped) setDropped(state, step, undefined)
}

const entryOf = (state: State, { digest, isOptional, kind, name }: Step["request"], parent?: Step): Format.Entry => {
  const { isUndoing, phase, turn } = state
  const entry: { -readonly [Name in keyof Format.Entry]: Format.Entry[Name] } = parent === undefined
    ? { kind, name, digest, startedAt: turn.at, turn: turn.position }
    : { kind, name, digest, startedAt: state.now, ...kind === "sleep" && { isInner: true } }
  // A run whose body has succeeded can still be interrupted, and then needs other finalizers.
  const mayEndOtherwise = phase._tag === "Undoing" && ["Success", "Continue"].includes(phase.ending._tag)
  if (isOptional || parent !== undefined || mayEndOtherwise) entry.isOptional = true
  if (!isUndoing && Cleanup.isPartOfStop(state, parent)) entry.isCleanup = true
  if (isUndoing || entry.isCleanup) entry.isUndo = true
  return entry
}

/** The entry shows operators that the step is not open. */
const setDropped = (state: State, step: Step, isDropped: true | undefined): void => {
  step.entry = { ...step.entry, isDropped }
  if (state.journal.entries.get(step.key)?.isDropped === isDropped && state.journal.entries.has(step.key)) {
    state.unrecorded.delete(step)
  } else state.unrecorded.add(step)
}

/** The entry shows another parent of this child that it need not spare it. */
export const onLose = (state: State, { hasLost, key }: Extract<Input, { _tag: "Lose" }>): void => {
  const step = state.steps.open.get(key)
  if (step === undefined || step.entry.exit !== undefined || (step.entry.hasLost === true) === hasLost) return
  step.entry = { ...step.entry, hasLost: hasLost || undefined }
  if (state.journal.entries.has(key)) state.unrecorded.add(step)
}

export const onDrop = (state: State, { compensation, key }: Extract<Input, { _tag: "Drop" }>): void => {
  const step = state.steps.open.get(key)
  if (step === undefined) return
  step.isAwaited = step.isProtected = false
  step.compensation = compensation
  state.dropped.add(step)
  if (step.state === "ready") Results.park(state, step)
}

/**
 * Ends the steps that the body has stopped waiting for in this turn. One goes on if its result may lead to a compensation: if it is
 * within one, or if the body has failed beside it. A timeout should end the work that it guards, so that is no such failure.
 */
export const endDropped = (state: State, end: BodyEnd | undefined): void => {
  const { dropped, journal, turn } = state
  const hasFailed = end?._tag === "Failure" && !(turn.step !== undefined && Format.isTimer(turn.step.entry))
  for (const step of dropped) {
    if (step.parent !== undefined) continue
    dropped.delete(step)
    const { compensation, request, request: { kind, outlastsBody, policy, wait } } = step
    if (!journal.entries.has(step.key) && !state.unrecorded.has(step)) {
      state.steps.move(step, "done")
      continue
    }
    if (compensation !== undefined && mayNeedCompensation(request, true) && !step.isRepeat) {
      state.left.set(step.key, step)
    }
    // On Effect's engine, a child outlasts the failure of its parent.
    const mayCompensate = compensation?.isAround === true ||
      (hasFailed && (kind !== "child" || end.style !== "plain"))
    const goesOn = wait === undefined && policy?.isInterruptible !== true && kind !== "read" && mayCompensate
    release(state, step, outlastsBody === true || goesOn)
  }
}

/** A run that succeeds needs no compensations, so it does not wait for those steps. */
export const endLeft = (state: State): void => {
  for (const step of state.left.values()) if (step.request.outlastsBody !== true) release(state, step, false)
}

const release = (state: State, step: Step, goesOn: boolean): void => {
  if (step.state === "done" || step.state === "storing") return
  if (step.entry.exit !== undefined) return state.steps.move(step, "done")
  if (goesOn && step.state === "working") state.act({ _tag: "Bound", step })
  if (goesOn) return wake(state, step)
  cut(state, step)
  if (step.parent === undefined && !state.turn.isClosed) setDropped(state, step, true)
}

export const onStop = (state: State, key: string): void => {
  const step = state.steps.open.get(key)
  if (step === undefined) return
  Aborts.abort(state, step, "body")
  wake(state, step)
}

export const cut = (state: State, step: Step): void => {
  const isWorking = step.state === "working"
  Reopening.onCut(state, step)
  if (isWorking) {
    if (step.request.outlastsBody === true) Attempts.keepKey(state, step)
    Attempts.forgetRunning(state, step)
    state.steps.inCleanup.add(step)
  }
  Suspension.end(state, step)
  state.steps.move(step, "done")
  if (isWorking || step.entry.ticket !== undefined) state.act({ _tag: "Cut", step })
}

/** Ends the steps that their attempts have stopped waiting for, and starts what is new or due. */
export const startNew = (state: State): void => {
  for (const step of state.dropped) {
    state.dropped.delete(step)
    release(state, step, step.request.outlastsBody === true)
  }
  const fresh = state.steps.in.new
  if (fresh.size > 0) { for (const step of [...fresh]) if (!state.isReplaying || step.isAdded) start(state, step) }
  if (state.dueAt <= state.now) onWake(state, [])
}

/** Starts the steps whose message or time has come. */
export const onWake = (state: State, topics: ReadonlyArray<string>): void => {
  const woken = new Set(topics.flatMap((topic) => state.steps.listening(topic)))
  for (const step of woken) step.isWoken = true
  if (topics.includes(Format.retryTopic)) { for (const step of Attempts.endBackoffs(state)) woken.add(step) }
  if (state.dueAt <= state.now) {
    state.dueAt = Infinity
    for (const step of state.steps.in.waiting) {
      const { wakeAt = Infinity } = step
      if (wakeAt <= state.now) woken.add(step)
      else state.dueAt = Math.min(state.dueAt, wakeAt)
    }
  }
  const due = woken.values().filter((step) => step.state === "waiting").toArray()
  for (const step of Waits.inOrder(state, due)) wake(state, step)
}

/** A step that waits or has paused looks again. The turn that is open may still drop it, so it then waits for the end of that. */
export const wake = (state: State, step: Step): void => {
  const isIdle = step.state === "waiting" || step.state === "paused" ||
    (step.state === "ready" && step.entry.exit === undefined)
  if (!isIdle) step.isWoken = true
  else if (step.parent === undefined && (state.isBodyBusy || !state.turn.isClosed)) state.steps.move(step, "new")
  else start(state, step)
}

const start = (state: State, step: Step): void => {
  const { journal, phase, steps, turn } = state
  step.isWoken = false
  if (step.isSuspended && Suspension.onWake(state, step)) return
  // In `race(wait, step)`, a run that moves still gives the body the result of the step. So the wait must be able to win.
  const isRival = step.request.wait !== undefined && phase._tag === "Running" &&
    steps.in.working.size + steps.ready.length > 0
  if (step.parent === undefined && turn.isClosed && !journal.entries.has(step.key)) steps.move(step, "parked")
  else if (!state.startsWork && !isRival && step.parent === undefined) {
    // If the run rests, it wakes at once.
    step.wakeAt = 0
  } else if (step.request.wait !== undefined) Waits.run(state, step)
  else Attempts.run(state, step)
}
