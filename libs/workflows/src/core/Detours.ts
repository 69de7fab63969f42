/**
 * A replay of layouts 1 to 4 may need a result that the journal lacks, before it comes to the next record:
 *
 * - a sleep that was not stored, and is over by now.
 * - an open step that a deploy has added before recorded ones. It has begun, so it may end.
 *
 * Such a result gets a position between the recorded ones.
 */
import * as Limits from "@dkv/shards/base/Limits"
import * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"
import type { State } from "./State.ts"
import type { Step } from "./Step.ts"

/** Returns the first such sleep, with its result. */
export const endSleep = (state: State): Step | undefined => {
  const { now, unrecorded } = state
  const sleeps = unrecorded.values().filter(({ entry, state }) => entry.kind === "sleep" && state === "new")
  const [step] = sleeps.toArray().sort((one, other) => one.entry.dueAt! - other.entry.dueAt!)
  if (step === undefined || !(step.entry.dueAt! <= now) || unrecorded.size >= Limits.journalStepsMax) return undefined
  step.entry = { ...step.entry, exit: Exits.success(), endedAt: step.entry.dueAt, position: nextPosition(state) }
  return step
}

/** Lets the added steps go on, although the replay is not over. Returns false if there is none. */
export const allowAdded = ({ journal, phase, steps }: State, missing: Format.Entry): boolean => {
  // An interrupt must not wait for an event that may never come.
  const mayEnd = ({ dueAt, kind }: Format.Entry): boolean =>
    phase._tag !== "Stopping" || kind !== "event" || dueAt !== undefined
  const added = steps.open.values().filter(({ entry, isAwaited, key, parent }) =>
    isAwaited && mayEnd(entry) && parent === undefined && journal.entries.has(key) && entry.position === undefined &&
    entry.turn === undefined && missing.turn === undefined && entry.startedAt > (missing.endedAt ?? missing.startedAt)
  ).toArray()
  for (const step of added) step.isAdded = step.isProtected = true
  return added.length > 0
}

/** Each takes a smaller part of what is left. Halves would use up the digits of a number after 50 results. */
export const nextPosition = ({ journal, turn: { position }, unrecorded }: State): number => {
  const later = journal.entries.values().map((entry) => entry.position ?? 0).filter((one) => one > position)
  const gap = later.reduce((first, one) => Math.min(first, one), position + 1) - position
  return position + gap / (2 + unrecorded.size)
}
