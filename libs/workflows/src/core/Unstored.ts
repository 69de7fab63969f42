/**
 * A step whose result cannot be stored has succeeded, and its code gets a stand-in. The first use of that pauses the run.
 *
 * A resume replays the run. If the code no longer uses the result, nothing is repeated. Otherwise:
 *
 * 1. The use stores the entry of a _repeat_, which has the idempotency key of the step. That ends the pass.
 * 2. The next replay stops where the body asks for the step, and the repeat gets one attempt.
 * 3. Its value takes the place of the stand-in, and a further pass goes on from there. If it has failed, the step still counts as done.
 */
import * as Format from "../journal/Format.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import { type Request, Step } from "./Step.ts"

const suffix = " (again)"

/** `text` names the line and the result. */
export const onUse = (state: State, name: string, text: string): void => {
  const { journal: { entries, head }, now, phase } = state
  const entry = entries.get(`step/${name}`)!
  const last = entries.get(`step/${name}${suffix}`)
  const count = (last?.attempts ?? entry.attempts)?.count ?? 0
  const excuse = `${Format.excuses.unstored}${name} ${count}`
  const mayRepeat = phase._tag === "Running"
  if (mayRepeat && head?.excused?.includes(excuse) === true) {
    const key = state.keyOf({ entry, request: entry })
    state.note({
      kind: "step",
      name: name + suffix,
      startedAt: now,
      isOptional: true,
      attempts: { count: count + 1, key }
    })
    return state.drain({ _tag: "Again" })
  }
  const failure = last?.exit?._tag === "Failure"
    ? `. Its repeat has failed: ${last.attempts?.error ?? "with a Failure"}`
    : ""
  const error = new Error(`${text}${failure}. ${mayRepeat ? remedy : remedyAtEnd}`)
  state.drain({ _tag: "Suspended", pause: { status: "paused", error, ...mayRepeat && { unreached: [excuse] } } })
}

/** The body asks for a step that has a result. */
export const onAsk = (state: State, request: Request): void => {
  const entry = state.journal.entries.get(`step/${request.name}${suffix}`)
  if (entry === undefined || entry.exit !== undefined || state.phase._tag !== "Running" || state.repeat) return
  const policy = { ...request.policy!, attemptsMax: 1, atEnd: "fail", isInterruptible: false } as const
  const own = { ...request, name: entry.name, policy, outlastsBody: false, hasLost: undefined }
  const repeat = state.repeat = new Step(own, entry, undefined)
  repeat.isAwaited = repeat.isAdded = repeat.isProtected = true
  state.steps.move(repeat, "new")
}

/** The repeat has its result. */
export const onRepeated = (state: State, repeat: Step): void => {
  const { exit, name } = repeat.entry
  const entry = state.journal.entries.get(`step/${name.slice(0, -suffix.length)}`)!
  // Both commit together, or the repeat begins again.
  const entries = exit!._tag === "Success" ? [{ ...entry, exit }, repeat.entry] : [repeat.entry]
  state.noteAll({ _tag: "Note", entries, ended: Results.takeUnsaved(repeat) })
  state.steps.move(repeat, "done")
  state.drain({ _tag: "Again" })
}

const remedy = "Let the step return only what is needed, as in async () => (await pool.query(…)).rows. " +
  "A resume then repeats that step, with its key. It repeats nothing if the code no longer uses the result"

const remedyAtEnd =
  "A run that is ending repeats no step: deploy code that does not use that result, and resume the run"
