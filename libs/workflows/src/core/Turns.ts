/**
 * A body runs only in _turns_. A turn gives it one result, and lasts until it can go no further.
 *
 * 1. What the body asks for is only collected.
 * 2. A recorded turn must fit the journal (`Cursor.ts`). If it does not, the run is blocked before anything begins.
 * 3. One commit stores a new turn: its result, and an entry for each step that it has asked for. Work begins after that commit.
 * 4. A turn that pauses or blocks its run is dropped. Its result is kept, and opens a new turn when the run goes on.
 */
import * as Limits from "@dkv/shards/base/Limits"
import * as Format from "../journal/Format.ts"
import * as Ending from "./Ending.ts"
import type { Input } from "./Input.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import { runsWhileStopping, type Step, titleOf } from "./Step.ts"
import * as StepStarts from "./StepStarts.ts"
import { type Kind, Turn } from "./Turn.ts"
import * as Waits from "./Waits.ts"
import * as Pauses from "./Pauses.ts"
import * as Detours from "./Detours.ts"
import * as Reopening from "./inner/Reopening.ts"

type Rest = Extract<Input, { readonly _tag: "Rest" }>

/** Opens the first turn of the body, or of its finalizers. */
export const openMemo = (state: State, name: keyof typeof Format.turnMemos): void => {
  const { cursor, isUndoing, journal: { entries }, now } = state
  const stored = entries.get(Format.memoKeyOf(name))
  const steps = stored !== undefined ?
    [] :
    entries.values().filter(({ isCleanup, isUndo, kind }) =>
      kind !== "marker" && kind !== "limit" && !isCleanup && (isUndo === true) === isUndoing
    ).toArray()
  const kind = stored !== undefined ? kindOf(state, stored) : steps.length > 0 ? "loose" : "new"
  const at = kind === "new"
    ? now
    : stored?.startedAt ?? steps.reduce((first, one) => Math.min(first, one.startedAt), now)
  const fields = isUndoing ? { position: stored?.position ?? cursor.nextPosition(), isUndo: true } as const : {}
  // A finished run keeps no memo of its first generation. After a restart from a step, the earlier results show that turn.
  const isFirstTime = kind === "new" || (stored === undefined && steps.every(({ exit }) => exit === undefined))
  const entry = { ...stored, ...Format.memo(name, at, {}), ...fields, ...isFirstTime && generationOf(state) }
  state.turn = new Turn(kind, entry, at)
  state.turn.mayHideWork = stored?.next === undefined
  state.isBodyBusy = true
}

/** Gives the body a result, in a turn of its own. */
export const open = (state: State, step: Step): void => {
  const { cursor, now } = state
  if (step.isAdded && state.isReplaying) {
    state.save(step, { position: Detours.nextPosition(state), isAdded: true, ...generationOf(state) })
    Results.keep(state, step)
  }
  const { endedAt = now, next, position, turnAt } = step.entry
  const kind = position === undefined ? "new" : kindOf(state, step.entry)
  const at = kind === "new" ? now : turnAt ?? state.olderTimers?.timeAfter(step.key) ?? endedAt
  if (kind !== "exact") {
    const time = step.isUnsaved && kind === "new" ? { endedAt: at } : { turnAt: at === endedAt ? undefined : at }
    const generation = kind === "new" && generationOf(state)
    step.entry = { ...step.entry, ...time, ...generation, position: position ?? cursor.nextPosition() }
  }
  state.turn = new Turn(kind, step.entry, at, step)
  state.turn.mayHideWork = position !== undefined && next === undefined
  Results.deliver(state, step)
}

/** A restart gives new random values to the turns that it drops, and only to those. */
const generationOf = ({ journal: { head, seed } }: State): Pick<Format.Entry, "generation"> | undefined =>
  seed === undefined || head?.generation === undefined ? undefined : { generation: head.generation }

const kindOf = ({ cursor, isUndoing }: State, { next, position = 0 }: Format.Entry): Kind =>
  next !== undefined
    ? position <= cursor.sealed ? "exact" : "loose"
    : cursor.endsAt(position, isUndoing)
    ? "new"
    : "loose"

/** The body has gone as far as it can. */
export const onRest = (state: State, rest: Rest): void => {
  const { steps: { ready: [first] }, turn } = state
  state.isBodyBusy = false
  if (rest.breach !== undefined) Pauses.atBreach(state, rest.breach)
  if (state.phase._tag === "Draining") return drop(state)
  if (state.repeat !== undefined) return void (turn.isClosed = true)
  // The body has asked for a result that has had its turn, such as that of a child.
  if ((first?.entry.position ?? Infinity) <= (turn.isClosed ? Number.MAX_VALUE : turn.position)) {
    return Results.deliver(state, first!)
  }
  if (turn.isClosed) return
  close(state, rest)
  if (!turn.isClosed) drop(state)
}

const close = (state: State, rest: Rest): void => {
  const { cursor, isUndoing, steps, turn, turn: { end } } = state
  if (end === undefined && (isUndoing || !state.hasBodyEnded) && !steps.isAwaited && !rest.waitsForever) {
    return Pauses.atBreach(state, rest.whyStalled(turn.step && titleOf(turn.step)))
  }
  if (end?._tag === "BodyEnded") Ending.onBodyEnded(state, end.end)
  if (state.phase._tag === "Draining") return
  const asked = turn.asked.filter((step) => step.isAwaited && mayBegin(state, step))
  const reason = turn.mismatch ?? differenceOf(state, asked, rest.draws)
  if (reason !== undefined) return block(state, reason)
  for (const step of asked) state.unrecorded.add(step)
  StepStarts.endDropped(state, end?._tag === "BodyEnded" ? end.end : undefined)

  const recorded = steps.ready[0]?.entry.position === undefined ? undefined : steps.ready[0]
  const missing = recorded === undefined ? cursor.missing(isUndoing) : undefined
  const next = missing === undefined ? recorded : Detours.endSleep(state)
  if (missing !== undefined && next === undefined) {
    turn.isClosed = end === undefined && Detours.allowAdded(state, missing)
    return turn.isClosed ? undefined : block(state, lacks(state, missing))
  }
  const passed = passedBefore(state, next?.entry.position ?? Infinity)
  if (passed !== undefined) {
    return block(state, `its code no longer waits for the recorded ${passed.kind} "${passed.name}"`)
  }
  if (asked.length > 0 && turn.kind === "new" && state.phase._tag === "Running" && state.journal.isFull) {
    return state.drain({ _tag: "Suspended", pause: { status: "paused", error: new Error(tooLong) } })
  }
  turn.isClosed = true
  if (next !== undefined) return open(state, next)
  store(state, asked.length, rest)
  if (end?._tag === "FinalizersEnded") Ending.onFinalizersEnded(state, end.hasFailed)
  else if (end !== undefined) Ending.afterBody(state, end.end)
}

/** A run that stops records only the steps that it still begins. */
const mayBegin = (state: State, step: Step): boolean =>
  !state.stops(step) || step.isInDoubt || step.request.isAlwaysWanted === true || runsWhileStopping(step.request) ||
  Reopening.isDue(state, step)

const differenceOf = (state: State, asked: ReadonlyArray<Step>, draws: number): string | undefined => {
  const { cursor, isUndoing, turn } = state
  const missing = cursor.missing(isUndoing, turn.position)
  if (missing !== undefined) return lacks(state, missing)
  if (turn.position > cursor.sealed) return undefined
  if (turn.position <= (state.journal.head?.breachedAt ?? -1)) {
    // The fix of a breach may change these turns once.
    if (turn.kind === "exact" && draws !== (turn.entry.draws ?? 0)) {
      state.markers.push({ ...turn.entry, draws: draws || undefined })
    }
    return undefined
  }
  const added = asked.find(({ request }) => request.isOptional !== true)
  if (added !== undefined) return `its code asks for ${titleOf(added)} at a point that this run has passed`
  const recorded = turn.entry.draws ?? 0
  return turn.kind === "exact" && draws !== recorded
    ? `its code draws ${draws} random values ${
      turn.step === undefined ? "at its start" : `after ${titleOf(turn.step)}`
    }, and this run has drawn ${recorded}`
    : undefined
}

/** Among the new steps, one of the same kind may be a renamed one. */
const lacks = ({ turn, unrecorded }: State, missing: Format.Entry): string => {
  const others = [...turn.asked, ...unrecorded].filter(({ isAwaited }) => isAwaited)
  const other = others.find(({ request }) => request.kind === missing.kind) ?? others[0]
  return `its code does not take the recorded ${missing.kind} "${missing.name}"` +
    (other === undefined ? "" : `, and asks for ${titleOf(other)}`)
}

/** A recorded result that the body has not waited for. An event whose turn has led to nothing is unread again. */
const passedBefore = (state: State, position: number): Format.Entry | undefined => {
  for (let entry; (entry = state.cursor.passedBefore(position, state.isUndoing)) !== undefined;) {
    if (entry.kind !== "event" || entry.next !== 0) return entry
    if (entry.taken !== undefined) state.unused.push(entry)
  }
  return undefined
}

const block = (state: State, difference: string): void => {
  const end = state.phase._tag === "Stopping" ? state.phase.end : undefined
  if (end?._tag === "Failure" && end.defect !== undefined && !state.journal.isUndoing) {
    return Ending.blockAtDefect(state, end)
  }
  state.drain({ _tag: "Blocked", reason: `${difference}: ${remedy}`, isMismatch: true })
}

/** The replay is over. Stores this turn, and what the loose ones before it have asked for. */
const store = (state: State, next: number, { draws, seed }: Rest): void => {
  const { journal, turn, turn: { end, kind, labels, refused, step }, unrecorded, unused } = state
  const entries = state.markers.splice(0)
  if (seed !== undefined && !journal.entries.has(Format.keyOf(Format.seedStep))) {
    entries.push({ ...Format.seedStep, seed })
  }
  for (const one of unrecorded) if (one !== step) entries.push(one.entry)
  unrecorded.clear()
  for (const entry of unused.splice(0)) Waits.giveBack(state, entry)
  state.isReplaying = false
  // No replay can tell a turn that only ends the run from one that has not taken place.
  const isEmpty = step === undefined && entries.length === 0 && end?._tag === "FinalizersEnded"
  if (kind === "exact" || isEmpty) {
    if (entries.length > 0 || labels !== undefined) state.noteAll({ _tag: "Note", entries, labels })
    return
  }
  const entry = { ...turn.entry, next, draws: draws || undefined, ...turn.isThrown && { isThrown: true as const } }
  if (step !== undefined) step.entry = entry
  state.hasRecorded ||= kind === "new"
  state.noteAll({ _tag: "Note", entries, labels, refused, turn: entry, ended: Results.takeUnsaved(step) })
}

/** The result is kept. Only the wait of a body that has broken the rules takes nothing, because that may be the wrong one. */
const drop = (state: State): void => {
  const { phase, turn, turn: { step } } = state
  if (turn.isClosed) return
  turn.isClosed = true
  const pause = phase._tag === "Draining" && phase.outcome._tag === "Suspended" ? phase.outcome.pause : undefined
  // An operator finds a paused run by them.
  if (pause !== undefined && turn.labels !== undefined) state.act({ _tag: "Note", entries: [], labels: turn.labels })
  if (step?.isUnsaved !== true) return
  if (step.request.wait !== undefined && pause?.isBreach) return Waits.reopen(state, step)
  step.entry = { ...step.entry, position: undefined }
  Results.keep(state, step)
}

const remedy = "guard the change with since(), or give a renamed step the option formerly. " +
  "If the code is the same, its body depends on a cache, a file or a variable that a step sets: let a step return that value"

const tooLong =
  `its journal has reached the limit of ${Limits.journalStepsMax} steps or ${Limits.journalBytesMax} bytes: ` +
  "interrupt it, or deploy code that calls Workflows.continueWith here"
