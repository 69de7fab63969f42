/**
 * Which steps an operator sees as open. The entries alone do not show that: the loser of a race never gets a result, and a wait
 * without a timeout gets its entry only when the run is suspended. So the head of a run that works corrects them.
 */
import { isDeepStrictEqual } from "node:util"
import * as Limits from "../../base/Limits.ts"
import * as Format from "./Format.ts"
import type { Journal } from "./Journal.ts"

/** The entries in their order, and then the waits that have none yet. */
export const entriesOf = (journal: Journal): Array<Format.Entry> => [...journal.inOrder, ...unstoredOf(journal)]

export const has = (journal: Journal, entry: Format.Entry): boolean => {
  const { head, result } = journal
  if (entry.exit !== undefined || result?._tag === "Complete") return false
  const status = Format.statusOf(result, head)
  if (status !== "running") return status !== "suspended" || mayInclude(head?.waits, entry)
  const open = openOf(journal)
  if (open !== undefined) return entry.startedAt >= open.at || mayInclude(open.keys, entry)
  // The waits from before its wake-up lack the steps that had paused.
  return !isWait(entry) || entry.startedAt >= (head?.since ?? 0) || mayInclude(head?.waits, entry)
}

/** What the head needs to show these steps of a pass. Undefined if it shows them already. */
export const correction = (journal: Journal, steps: Iterable<Format.Entry>, at: number): Format.Open | undefined => {
  const isStored = (entry: Format.Entry): boolean => journal.entries.has(Format.keyOf(entry))
  const first = [...steps].slice(0, Limits.batchMax)
  const keys = first.map(Format.keyOf)
  const unstored = first.filter((entry) => isWait(entry) && entry.exit === undefined && !isStored(entry))
  const isRight = (entry: Format.Entry): boolean =>
    entry.exit !== undefined || has(journal, entry) === mayInclude(keys, entry)
  const isShown = isDeepStrictEqual(unstored, unstoredOf(journal)) && journal.entries.values().every(isRight)
  return isShown ? undefined : { at, keys, unstored }
}

/** An older runner keeps the field when it changes the status. */
const openOf = ({ head, result }: Journal): Format.Open | undefined =>
  result === undefined && head?.open !== undefined && head.open.at >= (head.since ?? 0) ? head.open : undefined

const unstoredOf = (journal: Journal): Array<Format.Entry> =>
  openOf(journal)?.unstored.filter((entry) => !journal.entries.has(Format.keyOf(entry))) ?? []

const isWait = ({ kind }: Format.Entry): boolean => kind === "event" || kind === "sleep"

/** A full list may have been cut. */
const mayInclude = (keys: ReadonlyArray<string> | undefined, entry: Format.Entry): boolean =>
  keys === undefined || keys.length >= Limits.batchMax || keys.includes(Format.keyOf(entry))
