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

/** A wait counts from the time of its turn. After a restart, one that has lost its end begins again. */
export const onAsk = (state: State, step: Step, recorded: Format.Entry | undefined): void => {
  const { kind, name, topic, wait } = step.request
  const { journal, now, turn } = state
  const isAnew = step.parent !== undefined || (turn.kind === "loose" && journal.head?.isRestarted === true)
  const end = wait!.until ?? Math.ceil((isAnew ? now : turn.at) + wait!.millis)
  // New code may have removed the timeout.
  const dueAt = wait!.millis === Infinity ? undefined : step.entry.dueAt ?? end
  if (dueAt !== step.entry.dueAt) step.entry = { ...step.entry, dueAt }
  if (kind === "event" && topic !== (step.entry.event ?? name)) step.entry = { ...step.entry, event: topic! }
  if (wait!.repeats === true && step.entry.repeats !== true) step.entry = { ...step.entry, repeats: true }
  step.hasEarlyEvent = recorded === undefined && dueAt !== undefined && sentAtOf(state, step) !== undefined
  if (step.parent !== undefined && recorded === undefined && dueAt !== undefined) state.note(step.entry)
}

/** Looks whether a wait is over. One of the body takes its event only when the body is about to get that. */
export const run = (state: State, step: Step): void => {
  const { isAlwaysWanted, wait } = step.request
  if (!step.isAwaited || (state.isUnwanted(step) && !isAlwaysWanted && !wait!.isBrief)) {
    return state.steps.move(step, "parked")
  }
  const at = endOf(state, step)
  if (at === undefined) return state.waitUntil(step, dueOf(state, step))
  if (step.parent !== undefined) return finish(state, step)
  step.readyAt = at
  step.heldMillis = heldMillisOf(state, step)
  state.steps.move(step, "ready")
}

/**
 * Ends the wait that is first among the ready steps, unless another one has taken its event. They are in the order of their times:
 *
 *     race(wait "Paid", sleep until 10:00), "Paid" is sent at 10:05, and the run goes on at 10:10. The sleep wins.
 *
 * Repeated events keep the order of their commits, and the waits for one name that of their numbers.
 */
export const end = (state: State, first: Step): Step | undefined => {
  if (!((endOf(state, first) ?? Infinity) <= (state.steps.ready[1]?.readyAt ?? state.now))) {
    return void run(state, first)
  }
  let [step, event] = [first, takenBy(state, first)]
  for (const other of event === undefined ? [] : state.steps.ready) {
    const own = other.entry.exit === undefined ? takenBy(state, other) : undefined
    const order = own && (UnreadEvents.inOrder(own, event!) || numberOf(other.request) - numberOf(step.request))
    if (order !== undefined && order < 0) [step, event] = [other, own]
  }
  finish(state, step)
  return step
}

const finish = (state: State, step: Step): void => {
  const isEvent = step.request.kind === "event"
  const [hasEvent, unread] = [hasCome(state, step), takenBy(state, step)]
  if (unread !== undefined) step.entry = { ...step.entry, taken: state.journal.unread.take(unread) }
  else if (hasEvent && isEvent) onSingle(state, step)
  Results.end(state, step, Exits.success(isEvent ? hasEvent : null))
}

/** The turn of this wait is dropped, so it has taken nothing. */
export const reopen = ({ journal }: State, step: Step): void => {
  if (step.entry.taken !== undefined) journal.unread.add(step.entry.taken, 0)
  step.isUnsaved = false
  journal.entries.set(step.key, step.entry = Format.reopened(step.entry))
}

/** New code no longer wants the event that this wait has taken, so a later wait gets it. */
export const giveBack = (state: State, entry: Format.Entry): void => {
  state.journal.unread.add(entry.taken!, 0)
  state.noteAll({ _tag: "Note", entries: [{ ...Format.reopened(entry), isDropped: true }], unread: entry.taken })
}

/** Sorts waits within attempts that end together. */
export const inOrder = (state: State, steps: Array<Step>): Array<Step> => {
  const timeOf = (step: Step): number => (step.request.wait && endOf(state, step)) ?? Number.MAX_SAFE_INTEGER
  if (!steps.some(({ parent }) => parent)) return steps
  return steps.sort((one, other) =>
    timeOf(one) - timeOf(other) || heldMillisOf(state, other) - heldMillisOf(state, one)
  )
}

/** An event that was stored before a deadline wins against it, so it counts as a little earlier. */
const endOf = (state: State, step: Step): number | undefined => {
  const dueAt = dueOf(state, step) ?? Infinity
  return hasCome(state, step)
    ? Math.min(sentAtOf(state, step)!, state.now) - 0.5
    : dueAt <= state.now
    ? Math.min(deadlineOf(state, step), state.now)
    : undefined
}

/**
 * A deadline that has passed before the end of a hold counts as passing at that end:
 *
 *     A restore has lost "Paid". Its timeout is due at 10:00, an operator sends it again at 10:05, and releases the run at 10:10.
 */
const deadlineOf = (state: State, step: Step): number => Math.max(dueOf(state, step) ?? Infinity, state.releasedAt)

/**
 * An automatic restore begins no hold. So the earlier timeouts wait for a while for events that are sent again. A sleep may be the timeout
 * in a race, unless the run has nothing else open.
 */
const dueOf = ({ grace, steps }: State, { entry: { dueAt, startedAt }, request }: Step): number | undefined => {
  if (grace === undefined || dueAt === undefined || startedAt > grace.since) return dueAt
  return request.kind === "sleep" && steps.open.size === 1 ? dueAt : Math.max(dueAt, grace.until)
}

/** How far a hold or a restore has moved the deadline that ends this wait. */
const heldMillisOf = (state: State, step: Step): number => {
  const { entry: { dueAt }, request } = step
  return dueAt === undefined || request.wait === undefined || hasCome(state, step) ? 0 : deadlineOf(state, step) - dueAt
}

/** The clock of the sender counts only if the run looks late, as after an outage. */
const hasCome = (state: State, step: Step): boolean => {
  const [sentAt, dueAt = Infinity] = [sentAtOf(state, step), dueOf(state, step)]
  return sentAt !== undefined && (state.now < dueAt || sentAt < deadlineOf(state, step) + 1 || step.hasEarlyEvent)
}

const takenBy = (state: State, step: Step): Format.Queued | undefined =>
  hasCome(state, step) ? unreadOf(state, step) : undefined

const onSingle = (state: State, step: Step): void => {
  const first = state.journal.entries.get(keyBeside(step.request, 1 - sameEventWaits))
  if (first !== undefined && Format.hasEvent(first) && Format.hasFollowed(step.entry, first)) {
    state.act({ _tag: "Warn", step, text: sameEvent, isLoss: false, isMistake: true })
  }
}

const sameEvent =
  `has ended ${sameEventWaits} waits in turn with the same value, because a run has only one of its name. ` +
  "If each wait is for a new one, define it with { repeats: true }. If they share one, wait once before them"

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
