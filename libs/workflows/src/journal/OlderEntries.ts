/**
 * Reads the journals of layouts 1 to 4. Their turns are loose, and their open steps may have no entry. A failure beside other work was
 * _held_ there: a second pass gave the body all other results first. Today the body gets it in its order, and the results beside it are
 * late ones (`core/LateResults.ts`).
 */
import * as Format from "./Format.ts"
import type { Journal } from "./Journal.ts"

/** Whether a replay must ask for an entry that has no `turn`. */
export const requirement = (journal: Journal): (entry: Format.Entry) => boolean => {
  const { waits = [] } = journal.head ?? {}
  // Once one of the waits has ended, a replay may skip the others.
  const open = new Set(waits.some((key) => journal.entries.get(key)?.exit !== undefined) ? [] : waits)
  const cause = journal.heldCause
  const heldAt = cause === undefined || cause.isInOrder ? Infinity : cause.position!
  return (entry) => {
    const { exit, isDropped, isOptional, isSkipped, isUndo, kind, position = 0 } = entry
    if (isSkipped || isDropped || (position > heldAt && !isUndo)) return false
    if (exit !== undefined || (kind !== "event" && kind !== "sleep")) return isOptional !== true
    return open.has(Format.keyOf(entry)) && !Format.isTimer(entry) && entry.isInner !== true &&
      (kind === "sleep" || isOptional !== true)
  }
}

/** Whether the body does not get this result in a turn. An interrupt runs no `catch`, unless the run had failed before. */
export const isWithheld = (journal: Journal, { exit, isHeld, isInOrder, isLate, stopsAfter }: Format.Entry): boolean =>
  isLate === true || stopsAfter === 0 ||
  (isHeld === true && !isInOrder && exit?._tag === "Failure" && journal.isInterrupted &&
    (journal.heldCause === undefined || isUnorderedUndoing(journal)))

/** Whether a late result must add no compensation, because that would shift the numbers of recorded ones. */
export const isPassedOver = (journal: Journal, { compensations, isLate, stopsAfter }: Format.Entry): boolean =>
  stopsAfter === 0 || (isLate === true && compensations === undefined && isUnorderedUndoing(journal))

/** Layout 2 stores no order of the undos. */
const isUnorderedUndoing = (journal: Journal): boolean =>
  journal.isUndoing && !journal.entries.has(Format.keyOf(Format.orderStep)) &&
  journal.entries.values().some(({ isCleanup, isUndo, kind, turn }) =>
    isUndo && !isCleanup && kind !== "marker" && turn === undefined
  )

/** A finalizer, with the position of the result before it. That of a step with an undo is its own, and negative. */
export interface Slot {
  readonly origin: number
}

/** The finalizers in the order in which an undoing has begun. `isComplete` is false if the replay lacks one of them. */
export const arranged = <A extends Slot>(
  journal: Journal,
  present: ReadonlyArray<A>
): { readonly sorted: ReadonlyArray<A>; readonly isComplete: boolean } => {
  const order = journal.entries.get(Format.keyOf(Format.orderStep))?.order
  if (order === undefined) {
    const cause = journal.heldCause
    const isLast = ({ origin }: A): number => Number(origin === cause?.position && !cause.isInOrder)
    return { sorted: cause ? present.toSorted((one, other) => isLast(one) - isLast(other)) : present, isComplete: true }
  }
  const unused = Map.groupBy(present.toReversed(), ({ origin }) => origin)
  const matched = order.map(([origin]) => unused.get(origin)?.pop())
  const known = new Set(matched)
  // A deploy may have changed an origin. Any further finalizer runs last, so it takes the number of no recorded call.
  const unknown = present.values().filter((one) => one.origin >= 0 && !known.has(one))
  const slots = matched.map((one, at) => one ?? (order[at]![0] < 0 ? null : unknown.next().value))
  const placed = new Set<unknown>(slots)
  return {
    sorted: [...present.filter((one) => !placed.has(one)), ...slots.flatMap((one) => one ?? [])],
    isComplete: !slots.includes(undefined)
  }
}

/**
 * A plain timer is known by its length, which a schedule computes from the clock and from chance. Those were real, so a timer is found
 * by its place: the key of the result before it, and the number of timers since.
 */
export class Timers {
  private readonly byPlace: Map<string, Array<Format.Entry>>

  constructor(journal: Journal) {
    const timers = journal.entries.values().filter(({ readings }) => readings !== undefined).toArray()
    timers.sort((one, other) => one.startedAt - other.startedAt)
    this.byPlace = Map.groupBy(timers, ({ readings }) => `${readings!.index} ${readings!.after}`)
  }

  /** The time that the body has read in the turn of this result. */
  timeAfter(key: string): number | undefined {
    return this.byPlace.get(`0 ${key}`)?.[0]?.readings!.time?.[0]
  }

  /** The name of the recorded timer at this place. */
  take(key: string, index: number): string | undefined {
    const entry = this.byPlace.get(`${index} ${key}`)?.shift()
    return entry?.kind === "sleep" ? entry.name : undefined
  }
}
