/** Which steps an operator sees as open. */
import * as Limits from "@dkv/shards/base/Limits"
import * as Format from "./Format.ts"
import type { Journal } from "./Journal.ts"

/** The entries in their order, without the timers that have lost. In layouts 3 and 4, the head may have further waits. */
export const entriesOf = (journal: Journal): Array<Format.Entry> => [
  ...journal.inOrder.filter((entry) => !isLostTimer(entry)),
  ...openOf(journal)?.unstored.filter((entry) => !journal.entries.has(Format.keyOf(entry))) ?? []
]

/** Each `Effect.timeout` leaves one. */
export const isLostTimer = (entry: Format.Entry): boolean => entry.isDropped === true && Format.isTimer(entry)

export const has = (journal: Journal, entry: Format.Entry): boolean => {
  const { head, result } = journal
  if (entry.exit !== undefined || entry.isDropped || entry.isSkipped || result?._tag === "Complete") return false
  if (journal.isUndoing && entry.isUndo !== true && entry.turn !== undefined) return false
  const status = Format.statusOf(result, head)
  if (status !== "running") return status !== "suspended" || mayInclude(head?.waits, entry)
  if (entry.turn !== undefined) return true
  // An entry without a turn does not show whether it has lost a race.
  const open = openOf(journal)
  if (open !== undefined) return entry.startedAt >= open.at || mayInclude(open.keys, entry)
  return (entry.kind !== "event" && entry.kind !== "sleep") || entry.startedAt >= (head?.since ?? 0) ||
    mayInclude(head?.waits, entry)
}

const openOf = ({ head, result }: Journal): Format.Open | undefined =>
  result === undefined && head?.open !== undefined && head.open.at >= (head.since ?? 0) ? head.open : undefined

/** A full list may have been cut. */
const mayInclude = (keys: ReadonlyArray<string> | undefined, entry: Format.Entry): boolean =>
  keys === undefined || keys.length >= Limits.batchMax || keys.includes(Format.keyOf(entry))
