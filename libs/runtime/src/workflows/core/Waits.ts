/** Sleeps, and waits for events. The entry of a wait has whether its event has come in time, and the event itself if that repeats. */
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as UnreadEvents from "../journal/UnreadEvents.ts"
import { keyBeside, numberOf } from "./Numbering.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import type { Step } from "./Step.ts"

/** A single event that ends so many waits in turn gets a warning, because the body may be in an endless loop. */
const sameEventWaits = 10

/** A wait that is longer is stored at its start, so that a crash does not begin it again. */
export const storedMillisMin = 1000

/** Starts a wait, or looks whether it is over. */
export const run = (state: State, step: Step): void => {
  const { kind, name, topic, wait } = step.request
  if (state.isUnwanted(step) && step.request.isAlwaysWanted !== true) return state.steps.move(step, "parked")
  if (kind === "event" && topic !== (step.entry.event ?? name)) step.entry = { ...step.entry, event: topic! }
  if (wait!.repeats === true && step.entry.repeats !== true) step.entry = { ...step.entry, repeats: true }
  // New code may have removed the timeout.
  if (kind === "event" && wait!.millis === Infinity) step.entry = { ...step.entry, dueAt: undefined }
  const unread = unreadOf(state, step)
  if (step.entry.dueAt === undefined && wait!.millis < Infinity && unread === undefined) {
    step.entry = { ...step.entry, dueAt: Math.ceil(state.now + wait!.millis) }
    if (wait!.millis > storedMillisMin && wait!.isTimeout !== true) state.note(step.entry)
  }
  const { dueAt = Infinity } = step.entry
  const sentAt = sentAtOf(state, step)
  // The clock of the sender counts only if the run looks late, as after an outage.
  const hasCome = sentAt !== undefined && (state.now < dueAt || sentAt < dueAt + 1)
  if (hasCome && unread !== undefined) step.entry = { ...step.entry, taken: state.journal.unread.take(unread) }
  else if (hasCome && kind === "event") onSingle(state, step)
  if (hasCome || state.now >= dueAt) Results.store(state, step, Exits.success(kind === "event" ? hasCome : null))
  else state.waitUntil(step, step.entry.dueAt)
}

/**
 * A single event ends a wait. A replay skips a finished `DurableDeferred.raceAll`, so a mark stays until the body has got the event:
 *
 *     In `raceAll(wait "Paid", wait "Sent")`, both events are there, and `Paid` wins. `Sent` stays for the next round.
 */
const onSingle = (state: State, step: Step): void => {
  if (step.entry.isOptional) step.entry = { ...step.entry, isUnused: true }
  const first = state.journal.entries.get(keyBeside(step.request, 1 - sameEventWaits))
  if (first !== undefined && Format.hasEvent(first) && Format.hasFollowed(step.entry, first)) {
    state.act({ _tag: "Warn", step, text: sameEvent, isLoss: false, isMistake: true })
  }
}

const sameEvent =
  `has ended ${sameEventWaits} waits in turn with the same value, because a run has only one of its name. ` +
  "If each wait is for a new one, define it with { repeats: true }. If they share one, wait once before them"

/**
 * A replay needs the readings of a timer that has lost, too:
 *
 *     A poll with `Schedule.upTo` loses against an approval. With the real time, a late replay would end the poll, and let it win.
 */
export const onTimerLost = (state: State, key: string, readings: Format.Readings): void => {
  const hasEntry = state.journal.entries.has(key) || state.steps.open.get(key)?.entry.exit !== undefined
  if (state.phase._tag === "Running" && !hasEntry) state.note(Format.memo(key, state.now, { readings }))
}

/**
 * Whether this wait would use an event up. It may do so only when the body is at rest, and has had all earlier results:
 *
 *     In `race(wait "Message", wait "Stop")`, both events are there. If both waits took theirs, that of the loser would be lost.
 */
export const wouldTake = (state: State, step: Step): boolean =>
  step.request.wait?.repeats === true ? sentAtOf(state, step) !== undefined : unreadOf(state, step) !== undefined

/**
 * Sorts steps that start together. After an outage, several waits may be over:
 *
 *     race(wait "Paid", sleep until 10:00), "Paid" is sent at 10:05, and the run goes on at 10:10.
 *
 * They end in the order of their times, so the sleep still wins. Repeated events keep the order of their commits, and the waits
 * for one name that of their numbers.
 */
export const inOrder = (state: State, steps: Iterable<Step>): Array<Step> => {
  const all = [...steps]
  if (all.length < 2) return all
  const timeOf = (step: Step): number =>
    step.request.wait === undefined
      ? Number.MAX_SAFE_INTEGER
      : Math.min(sentAtOf(state, step) ?? Infinity, step.entry.dueAt ?? Number.MAX_SAFE_INTEGER)
  all.sort((one, other) => timeOf(one) - timeOf(other))
  if (state.journal.unread.size === 0) return all
  const takes = (step: Step): boolean => unreadOf(state, step)?.sentAt === timeOf(step)
  const takers = all.filter(takes).sort((one, other) =>
    UnreadEvents.inOrder(unreadOf(state, one)!, unreadOf(state, other)!) ||
    numberOf(one.request) - numberOf(other.request)
  )
  return all.map((step) => takes(step) ? takers.shift()! : step)
}

const sentAtOf = (state: State, step: Step): number | undefined =>
  (singleOf(state, step) ?? unreadOf(state, step))?.sentAt

/** During a deploy, a sender and a run may differ on whether an event repeats. So a wait takes either kind, and a single one first. */
const unreadOf = (state: State, step: Step): Format.Queued | undefined => {
  const { kind, topic, wait } = step.request
  const first = kind === "event" && step.parent === undefined
    ? state.journal.unread.first(topic!, wait?.matches)
    : undefined
  return first !== undefined && singleOf(state, step) === undefined ? first : undefined
}

/** An event with the topic of a sleep ends it early. That is also how a sleep of layout 1 ends. */
const singleOf = ({ journal }: State, { request: { topic, wait } }: Step): { readonly sentAt: number } | undefined => {
  // After a restart, that end belongs to an earlier sleep with the same name.
  if (topic === undefined || (journal.head?.generation !== undefined && topic.startsWith(Format.clockPrefix))) {
    return undefined
  }
  const event = journal.events.get(topic)
  if (event !== undefined && wait?.matches?.(event) === false) return undefined
  const hasUsed = (entry: Format.Entry): boolean => Format.hasEvent(entry) && (entry.event ?? entry.name) === topic
  return event !== undefined && wait?.repeats === true && journal.entries.values().some(hasUsed) ? undefined : event
}
