/**
 * Finds the changes of quiet ranges without a scan of the history. The index has the newest change of each key, and each change points
 * to the one before it. So the cost follows the changes of these ranges, not those of the store.
 */
import type { CurrentRow } from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import { isEmpty } from "../format/KeyRange.ts"
import * as Layout from "../format/Layout.ts"
import { fromStorage } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import * as IndexLoader from "../mvcc/IndexLoader.ts"
import type { Rows, Work } from "../mvcc/Rows.ts"
import { Change } from "./Changes.ts"
import type { OpenWatch } from "./OpenWatch.ts"

/** Beyond these, a scan is better, because streams share it. */
const keysMax = 128
const readsMax = 16
const bytesMax = 512 * 1024

interface Step {
  readonly name: string
  readonly place: Layout.Place
  /** The first revision that a watch of this key needs. */
  readonly next: number
}

/** All changes that the watches need and that were published before the call, in order. Undefined if they are many, or one is missing. */
export function* read(rows: Rows, watches: ReadonlyArray<OpenWatch>): Work<ReadonlyArray<Change> | undefined> {
  const steps = yield* newestOf(rows, watches)
  if (steps === undefined) return undefined
  if (steps.some(({ place }) => place.main > rows.behind.confirmed.revision)) yield* rows.behind.settled
  const changes: Array<Change> = []
  for (let reads = 0, bytes = 0; steps.length > 0; reads++) {
    if (reads === readsMax) return undefined
    const some = steps.splice(0, Limits.largeRowsMax)
    const found = yield* fromStorage(rows.storage.getMany(some.map(({ place }) => Layout.historyKey(place))))
    for (const [at, { name, next, place }] of some.entries()) {
      const stored = found[at] && HistoryRow.change(found[at], place)
      const record = stored && HistoryRecord.decode(stored)
      if (stored === undefined || record === undefined || (bytes += stored.length) > bytesMax) return undefined
      changes.push(new Change(place.main, place.sub, name, Buffer.from(stored), 0, stored.length))
      if (record.previous !== undefined && record.previous.main >= next) {
        steps.push({ name, next, place: record.previous })
      }
    }
  }
  return changes.sort((a, b) => a.revision - b.revision || a.sub - b.sub)
}

function* newestOf(rows: Rows, watches: ReadonlyArray<OpenWatch>): Work<Array<Step> | undefined> {
  const found = new Map<string, Step>()
  let bytes = 0
  const areFew = (): boolean => found.size <= keysMax && bytes <= bytesMax
  const add = (name: string, { chain, main, valueBytes }: CurrentRow, next: number): boolean => {
    if (main < next) return true
    found.set(name, { name, place: chain!, next: Math.min(next, found.get(name)?.next ?? next) })
    bytes += valueBytes
    return areFew()
  }
  let steps = Limits.stretchStepsMax
  let loads = 0
  for (const { next, range } of watches) {
    for (let rest = range; !isEmpty(rest);) {
      const stop = rows.index.walk(rest, false, steps, {
        passes: ({ newest }) => newest < next,
        visit: (entry) => entry.main < next || add(entry.key(), rows.published(entry.key(), entry.row()), next)
      })
      rest = stop.rest
      steps -= stop.steps + Limits.collectedSteps
      if (steps <= 0 || !areFew() || (stop.isAtGap && ++loads > readsMax)) return undefined
      if (stop.isAtGap) yield* IndexLoader.fill(rows, rest, false, Limits.scanRowsMax)
    }
  }
  return [...found.values()]
}
