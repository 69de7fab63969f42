/** Reads the rows of a storage in pages of limited size. */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import { compare, toText } from "./Bytes.ts"
import * as Layout from "./Layout.ts"
import * as Limits from "../Limits.ts"
import { fromStorage } from "./StoreFailure.ts"
import { endOfKeys, type Range } from "./KeyRange.ts"

export interface Page {
  readonly rows: ReadonlyArray<Storage.Row>
  /** The size of the keys and values. */
  readonly bytes: number
  /** There are no rows after the page. */
  readonly complete: boolean
}

/** The current rows are small, so the storage may read many of them at once. They begin and end here. */
export const startOfSmall = Uint8Array.of(Layout.prefix.current)
export const endOfSmall = Layout.endOf(Layout.prefix.current)
const small = { rowBytesMax: Limits.currentRowBytesMax }

/**
 * How many rows of the history to read at once after these. Their sizes are not known before, and each may have a large value. But
 * each read waits for a turn of the event loop, so small rows need larger reads.
 */
export const atOnceAfter = (rows: ReadonlyArray<{ readonly length: number } | undefined>): number =>
  Limits.largeRowsMax *
  (rows.reduce((sum, row) => sum + (row?.length ?? 0), 0) < 2 * Limits.historyRowBytesMax * rows.length ? 4 : 1)

/** The next page of the rows in `[from, to)`, at most `rowsMax` and about `bytesMax` of them. */
export const read = (
  reader: Storage.Reader,
  from: Uint8Array,
  to: Uint8Array,
  reverse: boolean,
  rowsMax: number = Limits.scanRowsMax,
  bytesMax: number = Limits.scanBytesMax,
  atOnce: number = Limits.largeRowsMax
): Effect.Effect<Page, StateMachine.StateMachineError> => {
  const size = compare(from, startOfSmall) >= 0 && compare(to, endOfSmall) <= 0
    ? small
    : { rowBytesMax: Limits.valueBytesMax * Limits.largeRowsMax / atOnce }
  return Effect.map(fromStorage(reader.scan({ from, to, reverse, limit: rowsMax, bytesMax, ...size })), (rows) => {
    let bytes = 0
    for (const row of rows) bytes += row.key.length + row.value.length
    return { rows, bytes, complete: rows.length === 0 || (rows.length < rowsMax && bytes <= bytesMax) }
  })
}

/** The next page of the current rows of the keys in `range`, and the rest of the range after it. */
export const readKeys = (
  reader: Storage.Reader,
  range: Range,
  reverse: boolean,
  rowsMax?: number
): Effect.Effect<Page & { readonly rest: Range }, StateMachine.StateMachineError> => {
  const to = range.to === endOfKeys ? endOfSmall : Layout.currentKey(range.to)
  return Effect.map(read(reader, Layout.currentKey(range.from), to, reverse, rowsMax), (page) => {
    const row = page.rows.at(-1)
    if (row === undefined) return { ...page, rest: range }
    const last = toText(row.key, 1, row.key.length)
    return { ...page, rest: reverse ? { from: range.from, to: last } : { from: last + "\0", to: range.to } }
  })
}

/**
 * The number of rows for the page after `page`, so that it has about `bytesMax`. Rows that the storage reads beyond
 * that are wasted. A few large rows do not predict the size of the next ones, so the number grows at most fourfold from
 * page to page.
 */
export const rowsOfNext = ({ bytes, rows }: Page, rowsMax: number, bytesMax: number): number =>
  Math.min(rowsMax, 4 * rows.length, Math.ceil(bytesMax * rows.length / Math.max(1, bytes)))
