/** Sleeps, and waits for events. The entry of a wait has only whether its event has come in time. */
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import type { Step } from "./Step.ts"

/** A wait that is longer is stored at its start, so that a crash does not begin it again. */
export const storedMillisMin = 1000

/** Starts a wait, or looks whether it is over. */
export const run = (state: State, step: Step): void => {
  const { kind, name, topic, wait } = step.request
  if (state.isUnwanted(step) && step.request.isAlwaysWanted !== true) return state.steps.move(step, "parked")
  if (kind === "event" && topic !== (step.entry.event ?? name)) step.entry = { ...step.entry, event: topic! }
  // New code may have removed the timeout.
  if (kind === "event" && wait!.millis === Infinity) step.entry = { ...step.entry, dueAt: undefined }
  if (step.entry.dueAt === undefined && wait!.millis < Infinity) {
    step.entry = { ...step.entry, dueAt: Math.ceil(state.now + wait!.millis) }
    if (wait!.millis > storedMillisMin && wait!.isTimeout !== true) state.note(step.entry)
  }
  const { dueAt = Infinity } = step.entry
  const sentAt = sentAtOf(state, step)
  // The clock of the sender counts only if the run looks late, as after an outage.
  const hasCome = sentAt !== undefined && (state.now < dueAt || sentAt < dueAt + 1)
  if (hasCome || state.now >= dueAt) Results.store(state, step, Exits.success(kind === "event" ? hasCome : null))
  else state.waitUntil(step, step.entry.dueAt)
}

/**
 * Sorts steps that start together. After an outage, several waits may be over:
 *
 *     race(wait "Paid", sleep until 10:00), "Paid" is sent at 10:05, and the run goes on at 10:10.
 *
 * They end in the order of their times, so the sleep still wins.
 */
export const inOrder = (state: State, steps: Iterable<Step>): Array<Step> => {
  const timeOf = (step: Step): number =>
    step.request.wait === undefined
      ? Number.MAX_SAFE_INTEGER
      : Math.min(sentAtOf(state, step) ?? Infinity, step.entry.dueAt ?? Number.MAX_SAFE_INTEGER)
  return [...steps].sort((one, other) => timeOf(one) - timeOf(other))
}

/** An event with the topic of a sleep ends it early. That is also how a sleep of layout 1 ends. */
const sentAtOf = ({ journal }: State, { request: { topic } }: Step): number | undefined => {
  // After a restart, that end belongs to an earlier sleep with the same name.
  if (topic === undefined || (journal.head?.generation !== undefined && topic.startsWith(Format.clockPrefix))) {
    return undefined
  }
  return journal.events.get(topic)?.sentAt
}
