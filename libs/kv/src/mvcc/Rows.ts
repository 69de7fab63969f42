/**
 * Where the current rows of a store are. Memory has three places: the index has rows without values, the cache has
 * those that were read, and the applied batches have those that are not yet stored. The storage has all others.
 *
 * The index also has the changes of the batch that is being applied, so that its commands find them. Readers must not
 * see these: `published` gives them the row before.
 */
import type { Storage } from "@dkv/storage"
import { Effect, Semaphore } from "effect"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as Layout from "../format/Layout.ts"
import { corrupt, type Failure, fromStorage } from "../format/StoreFailure.ts"
import type { KeyIndex } from "../keyindex/KeyIndex.ts"
import * as Limits from "../Limits.ts"
import * as AppliedBatches from "./AppliedBatches.ts"
import type { RowCache } from "./RowCache.ts"
import type { WriteBehind } from "./WriteBehind.ts"

type Row = CurrentRow.CurrentRow

/** Work that is synchronous unless it needs the storage. It runs within the generator of its caller. */
export type Work<A> = Effect.fn.Return<A, Failure>

/** A key that the batch which is being applied has used. */
export interface Used {
  readonly key: string
  /** Its row before the batch. */
  readonly row: Row
  /** Its row after the commands so far. */
  readonly draft: Row
}

/** The batch that is being applied. */
export interface Unpublished {
  readonly used: ReadonlyMap<string, Used>
  /** The keys that it has changed while the index had a gap there. */
  readonly unindexed: Iterable<Used>
  /** One of its own rows of the history. */
  readonly historyRow: (key: Uint8Array) => Uint8Array | undefined
}

export class Rows {
  readonly storage: Storage.Reader
  /** The same, but `getMany` also has the history rows of the batch that is being applied, for its commands. */
  readonly history: Storage.Reader
  readonly behind: WriteBehind
  readonly index: KeyIndex
  readonly cache: RowCache
  /** The revision that readers see. */
  revision = 1
  unpublished: Unpublished | undefined
  /**
   * How often the whole state was replaced. Data that was read before and after a replacement do not belong together.
   */
  replacements = 0
  /** Limits the readers that fill gaps, by the size of their reads. Many may want the same gap, and the later ones then find it loaded. */
  readonly filling: Record<"short" | "long", Semaphore.Semaphore> = {
    short: Semaphore.makeUnsafe(16),
    long: Semaphore.makeUnsafe(3)
  }

  constructor(storage: Storage.Reader, behind: WriteBehind, index: KeyIndex, cache: RowCache) {
    this.storage = storage
    this.history = {
      ...storage,
      getMany: (keys) =>
        Effect.map(
          storage.getMany(keys),
          (found) => found.map((row, at) => row ?? this.unpublished?.historyRow(keys[at]!))
        )
    }
    this.behind = behind
    this.index = index
    this.cache = cache
  }

  /** The row of a key for readers, if it is in memory. It has its value if that is in memory too. */
  find(key: string): Row | undefined {
    const cached = this.cache.get(key)
    if (cached?.value !== undefined) return cached
    const page = this.index.pageOf(key)
    const row = page.isLoaded ? this.published(key, page.get(key)) : cached ?? this.pending(key)
    if (row === undefined || row.value !== undefined) return row
    const whole = this.pendingWithValue(key, row)
    if (whole !== undefined) this.cache.set(key, whole)
    return whole ?? row
  }

  /** What readers see of a row from the index. */
  published(key: string, row: Row): Row {
    return row.main <= this.revision ? row : this.unpublished?.used.get(key)?.row ?? row
  }

  /** The newest row of a key, if it is not yet stored. */
  pending(key: string): Row | undefined {
    return AppliedBatches.find(this.behind.confirmed, key)
  }

  /** The same row with its value. Undefined if that is not in memory: then it is stored. */
  withValue(key: string, row: Row): Row | undefined {
    const used = this.unpublished?.used.get(key)
    return asWhole(row, used?.draft) ?? asWhole(row, used?.row) ?? asWhole(row, this.cache.peek(key)) ??
      this.pendingWithValue(key, row)
  }

  private pendingWithValue(key: string, row: Row): Row | undefined {
    return asWhole(row, AppliedBatches.findAt(this.behind.confirmed, key, row.main))
  }

  /** The rows of keys as they are stored. */
  *stored(keys: ReadonlyArray<string>): Work<Array<Row>> {
    const rows: Array<Row> = []
    for (let start = 0; start < keys.length; start += Limits.bulkKeysMax) {
      const part = keys.slice(start, start + Limits.bulkKeysMax).map(Layout.currentKey)
      for (const bytes of yield* fromStorage(this.storage.getMany(part))) {
        const row = bytes === undefined ? CurrentRow.absent : CurrentRow.decode(bytes)
        if (row === undefined) return yield* corrupt("a current row cannot be read")
        rows.push(row)
      }
    }
    return rows
  }

  /**
   * Returns a function that caches rows which were the present ones at the batch `since`, unless they have changed after
   * that. Use it within `WriteBehind.reading`.
   */
  cacheSince(since: AppliedBatches.Batch): (key: string, row: Row) => void {
    const { replacements } = this
    return (key, row) => {
      if (this.replacements === replacements && AppliedBatches.find(since, key) === undefined) this.cache.set(key, row)
    }
  }

  /** Call it when the whole state was replaced. */
  clear(): void {
    this.cache.clear()
    this.index.clear()
    this.behind.reset()
    this.replacements++
  }
}

const asWhole = (row: Row, other: Row | undefined): Row | undefined =>
  other?.value !== undefined && CurrentRow.isSame(row, other) ? other : undefined
