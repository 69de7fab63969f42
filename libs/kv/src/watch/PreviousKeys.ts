/** Reads keys as they were before the revision of a change, for watches that want them. */
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import * as Changes from "./Changes.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import { type Failure, fromStorage } from "../format/StoreFailure.ts"
import type { WatchedStore } from "./WatchedStore.ts"

/** The change of a key before `change`, as far as the search has come. */
interface Step {
  readonly change: Changes.Change
  readonly place: Layout.Place
}

interface Former {
  readonly kv: Operation.KeyValue
  readonly before: Layout.Place | undefined
}

/** The former keys of these changes, without those that are compacted. */
export const load: (
  store: WatchedStore,
  changes: ReadonlyArray<Changes.Change>
) => Effect.Effect<ReadonlyMap<Changes.Change, Operation.KeyValue>, Failure> = Effect
  .fnUntraced(function*(store, changes) {
    const found = new Map<Changes.Change, Operation.KeyValue>()
    let steps = changes.map((change): Step => ({ change, place: change.before! }))
    while (steps.length > 0) {
      const formers = yield* read(store, steps)
      steps = steps.flatMap(({ change }, at) => {
        const former = formers[at]
        // A transaction may put a key and then delete it. What counts is what was there before the transaction.
        if (former?.kv.modRevision === change.revision) {
          return former.before === undefined ? [] : [{ change, place: former.before }]
        }
        if (former !== undefined) found.set(change, former.kv)
        return []
      })
    }
    return found
  })

const read = Effect.fnUntraced(function*(store: WatchedStore, steps: ReadonlyArray<Step>) {
  const formers: Array<Former | undefined> = steps.map((step) => inMemory(store, step))
  const rest = steps.flatMap((_, at) => formers[at] === undefined ? [at] : [])
  if (rest.length === 0) return formers
  const keyAt = (at: number) => Layout.historyKey(steps[at]!.place)
  const rows = [...yield* fromStorage(store.storage.getMany(rest.map(keyAt)))]
  const { compactedRevision } = store.meta
  const missing = rest.flatMap((at, row) =>
    rows[row] === undefined && steps[at]!.place.main > compactedRevision ? [row] : []
  )
  if (missing.length > 0) {
    // They were applied just before the first watch began, and are not stored yet.
    yield* store.settled
    const late = yield* fromStorage(store.storage.getMany(missing.map((row) => keyAt(rest[row]!))))
    for (const [position, row] of missing.entries()) rows[row] = late[position]
  }
  for (const [row, at] of rest.entries()) formers[at] = inRow(rows[row], steps[at]!.place)
  return formers
})

const inRow = (row: Uint8Array | undefined, place: Layout.Place): Former | undefined => {
  const bytes = row === undefined ? undefined : HistoryRow.change(row, place)
  const record = bytes === undefined || bytes.length === 0 ? undefined : HistoryRecord.decode(bytes)
  return record && {
    kv: Changes.toKeyValue(place.main, record),
    before: record.version === 1 ? undefined : record.previous
  }
}

const inMemory = ({ watches: { recent } }: WatchedStore, { place }: Step): Former | undefined => {
  if (recent === undefined || place.main < recent.first) return undefined
  for (let row = recent.find(place.main); row < recent.end; row++) {
    for (const change of recent.changes(row)) {
      if (change.revision === place.main && change.sub === place.sub) return change
      if (change.revision > place.main) return undefined
    }
  }
  return undefined
}
