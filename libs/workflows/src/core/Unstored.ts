/**
 * A step whose result cannot be stored has succeeded, and its code gets a stand-in. The first use of that pauses the run.
 *
 * A resume replays the run. It repeats the step if the code still uses the result, or if the text of the step has changed:
 *
 *     The step now returns `rowCount`, and the body asks `rowCount === 0`. No stand-in sees a comparison.
 *
 * 1. The replay stores the entry of a _repeat_, which has the idempotency key of the step. That ends the pass.
 * 2. The next replay stops where the body asks for the step, and the repeat gets one attempt.
 * 3. Its value takes the place of the stand-in, and a further pass goes on from there. If it has failed, the step still counts as done.
 */
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Format from "../journal/Format.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import { type Request, Step } from "./Step.ts"

const suffix = " (again)"

/** `text` names the line and the result. */
export const onUse = (state: State, name: string, text: string): void => {
  const again = state.journal.entries.get(`step/${name}${suffix}`)
  const unreached = [excuseOf(state, name), ...again === undefined ? [sharedExcuseOf(state, name)] : []]
  const mayRepeat = state.phase._tag === "Running"
  if (mayRepeat && unreached.some((one) => state.journal.head?.excused?.includes(one))) return addRepeat(state, name)
  const { attempts, exit } = again ?? {}
  const failure = exit?._tag === "Failure" ? `. Its repeat has failed: ${attempts?.error ?? "with a Failure"}` : ""
  const error = new Error(`${text}${failure}. ${mayRepeat ? remedy : remedyAtEnd}`)
  state.drain({ _tag: "Suspended", pause: { status: "paused", error, ...mayRepeat && { unreached } } })
}

/** The body asks for a step that has this result. */
export const onAsk = (state: State, request: Request, { digest, exit }: Format.Entry): void => {
  if (exit?._tag !== "Success" || !StandIns.isJson(exit.value) || state.phase._tag !== "Running" || state.repeat) return
  const entry = state.journal.entries.get(`step/${request.name}${suffix}`)
  if (entry === undefined || entry.exit !== undefined) {
    const isResumed = state.journal.head?.excused?.includes(excuseOf(state, request.name)) === true
    return isResumed && digest !== request.digest ? addRepeat(state, request.name) : undefined
  }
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

const addRepeat = (state: State, name: string): void => {
  const entry = state.journal.entries.get(`step/${name}`)!
  const attempts = { count: attemptsOf(state, name) + 1, key: state.keyOf({ entry, request: entry }) }
  state.note({ kind: "step", name: name + suffix, startedAt: state.now, isOptional: true, attempts })
  state.drain({ _tag: "Again" })
}

const attemptsOf = ({ journal: { entries } }: State, name: string): number =>
  (entries.get(`step/${name}${suffix}`) ?? entries.get(`step/${name}`))!.attempts?.count ?? 0

/** A resume allows one repeat, and none once the run has gone on. */
const excuseOf = (state: State, name: string): string =>
  `${Format.excuses.unstored}${name} ${attemptsOf(state, name)} ${turnsOf(state)}`

/** It also allows one for each other step with that name whose result is used, as in a loop. */
const sharedExcuseOf = (state: State, name: string): string =>
  `${Format.excuses.unstored}${name.replace(/#\d+$/, "")} all ${turnsOf(state)}`

const turnsOf = ({ journal }: State): number =>
  journal.entries.values().filter(({ next }) => next !== undefined).toArray().length

const remedy =
  "That step has done its work. If a repeat is safe, let it return only the plain fields that are needed, and resume the run: " +
  "it then runs again with its key, and may get another result. Otherwise leave the step as it is, and remove this use of its result"

const remedyAtEnd =
  "A run that is ending repeats no step: deploy code that does not use that result, and resume the run"
