/**
 * `since` is false in a turn that the run has had before, and true in a new one. The journal keeps the answer.
 *
 * A guard may come one release late, when runs have taken the new path without it. For those, false does not fit the journal. So a blocked
 * run is replayed with other answers, and keeps those that fit.
 */
import * as Limits from "@dkv/shards/base/Limits"
import * as Exits from "../journal/Exits.ts"
import type { Outcome } from "./Phase.ts"
import type { State } from "./State.ts"

/** The answer is then in `state.answers`. */
export const onMark = (state: State, name: string): void => {
  const { answers, journal, turn } = state
  if (answers.has(name)) return
  const stored = journal.entries.get(`marker/${name}`)?.exit
  if (stored?._tag === "Success") return void answers.set(name, stored.value === true)
  const answer = turn.kind === "new" || state.assumed.has(name)
  answers.set(name, answer)
  if (!answer) state.guessed.push(name)
  state.markers.push({ kind: "marker", name, startedAt: turn.at, isOptional: true, exit: Exits.success(answer) })
}

/** The guards that the passes of one run take as true. Mutable. */
export class Search {
  assumed: ReadonlySet<string> = none
  private open: Array<ReadonlySet<string>> = []
  private replays = 0
  private first: Outcome | undefined

  /** Returns `Again` if there are other answers to try. A run that fits none is blocked for the first reason. */
  after(outcome: Outcome, { guessed, isReplaying }: State): Outcome {
    if (outcome._tag === "Again" && isReplaying) return outcome
    const isMismatch = outcome._tag === "Blocked" && outcome.isMismatch === true
    const isFailure = isMismatch || (this.first !== undefined && isReplaying)
    if (isMismatch) this.open.push(...guessed.map((name) => new Set([...this.assumed, name])))
    const first = isFailure ? this.first ?? outcome : outcome
    const next = isFailure && this.replays++ < Limits.guardReplaysMax ? this.open.pop() : undefined
    this.assumed = next ?? none
    this.first = next && first
    if (next !== undefined) return { _tag: "Again" }
    this.open = []
    this.replays = 0
    return first
  }
}

const none: ReadonlySet<string> = new Set()
