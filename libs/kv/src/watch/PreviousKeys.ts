/** Reads keys as they were before the revision of a change, for watches that want them. */
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import { equals } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import * as Pages from "../format/Pages.ts"
import { type Failure, fromStorage } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import * as History from "../mvcc/History.ts"
import type { Work } from "../mvcc/Rows.ts"
import * as Changes from "./Changes.ts"
import * as StoredHistory from "./StoredHistory.ts"
import type { WatchedStore } from "./WatchedStore.ts"

/** A change has none if its key did not exist, or if the revision before it is compacted. */
export type Found = ReadonlyMap<Changes.Change, Operation.KeyValue | undefined>

/** Mutable; part of a `WatchQueue`. */
export class PreviousKeys {
  private readonly store: WatchedStore
  private rowsMax: number = Limits.previousKeysMax

  constructor(store: WatchedStore) {
    this.store = store
  }

  /** Those of the first changes, until they have `bytesMax`. */
  *load(changes: ReadonlyArray<Changes.Change>, bytesMax: number): Work<Found> {
    const found = new Map<Changes.Change, Operation.KeyValue | undefined>()
    for (let at = 0, bytes = 0; at < changes.length && bytes < bytesMax; at++) {
      const change = changes[at]!
      let kv: Operation.KeyValue | undefined
      if (change.revision > this.store.meta.compactedRevision) {
        const place = change.before!
        const row = this.inMemory(place) ?? (yield* this.read(place, changes.slice(at + 1)))
        const stored = row && HistoryRow.change(row, place)
        const record = stored && HistoryRecord.decode(stored)
        const isFound = record !== undefined && place.main < change.revision && equals(record.key, change.kv.key)
        kv = isFound ? Changes.toKeyValue(place.main, record) : yield* search(this.store, change)
      }
      found.set(change, kv)
      bytes += kv?.value.length ?? 0
    }
    return found
  }

  private inMemory(place: Layout.Place): Uint8Array | undefined {
    const { done, formerRows, recent } = this.store.watches
    const name = nameOf(place)
    const shared = formerRows.get(name)
    if (shared !== undefined || place.main > done) return shared
    const row = recent?.rowWith(place)
    if (row !== undefined) formerRows.set(name, row, sizeOf(row))
    return row
  }

  /** Reads the row of a place, and with it some that the following changes need. */
  private read(
    place: Layout.Place,
    following: ReadonlyArray<Changes.Change>
  ): Effect.Effect<Uint8Array | undefined, Failure> {
    const { store } = this
    const { formerRows } = store.watches
    return formerRows.orRead(nameOf(place), () =>
      Effect.gen({ self: this }, function*() {
        const places = new Map([[nameOf(place), place]])
        for (let at = 0; at < following.length && places.size < this.rowsMax; at++) {
          const before = following[at]!.before!
          const name = nameOf(before)
          if (formerRows.get(name) === undefined) places.set(name, before)
        }
        const rows = yield* fromStorage(store.storage.getMany(Array.from(places.values(), Layout.historyKey)))
        for (const [at, name] of [...places.keys()].entries()) {
          if (rows[at] !== undefined) formerRows.set(name, rows[at], sizeOf(rows[at]))
        }
        this.rowsMax = Pages.atOnceAfter(rows)
        return rows[0]
      }))
  }
}

/**
 * The slow way, for a change that does not point to its previous key: its transaction has changed the key before, the row is not
 * stored yet, or a snapshot has brought other rows.
 */
const search = (store: WatchedStore, { kv, name, revision }: Changes.Change) =>
  StoredHistory.read(
    store,
    Effect.gen(function*() {
      yield* store.settled
      const [newest] = yield* store.rows.stored([name])
      const row = yield* History.rowAt(store.storage, newest!, revision - 1)
      return row !== undefined && CurrentRow.exists(row) ? CurrentRow.toKeyValue(kv.key, row) : undefined
    })
  )

/** The same for all changes of one row. */
const nameOf = (place: Layout.Place): string =>
  place.sub === 0 ? `${place.main - Layout.indexOf(place)}.0` : `${place.main}.${place.sub - Layout.indexOf(place)}`

const sizeOf = (row: Uint8Array): number => row.length + Limits.cacheRowOverheadBytes
