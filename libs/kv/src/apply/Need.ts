/** What a batch of commands needs from the storage before it can go on. */
import type { CurrentRow } from "../format/CurrentRow.ts"
import type { Cached } from "../mvcc/RowCache.ts"

/** The existing keys in `[from, to)`, with `to` undefined for no upper bound. */
export interface RangeNeed {
  readonly from: string
  readonly to: string | undefined
}

/** The value of a row, which is not in memory. Set `row` to the row with its value. */
export interface ValueNeed {
  readonly cached: Cached
  row: CurrentRow
}

/** The rows of these keys. */
export interface KeysNeed {
  readonly keys: ReadonlyArray<string>
}

export type Need = RangeNeed | ValueNeed | KeysNeed
