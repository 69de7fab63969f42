/**
 * Passes the newest rows of a range of keys in order. They come from a reader of the storage, overlaid with the batches
 * that are not yet stored.
 */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as History from "./History.ts"
import type { RangeOp } from "../Types.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import * as Pages from "../format/Pages.ts"
import { corrupt } from "../format/StoreFailure.ts"
import { leaveOut } from "./TombstoneRuns.ts"
import { endOfKeys, type Range } from "../format/KeyRange.ts"

export const boundsOf = (op: Pick<RangeOp, "key" | "end">): Range => {
  const from = toText(op.key, 0, op.key.length)
  if (op.end.length === 0) return { from, to: from + "\0" }
  return { from, to: Layout.isUnbounded(op.end) ? endOfKeys : toText(op.end, 0, op.end.length) }
}

export interface Source {
  readonly reader: Storage.Reader
  /** Newer rows in key order. */
  readonly overlay: ReadonlyArray<readonly [key: string, row: CurrentRow.CurrentRow]>
  /** Ranges without existing keys, which are skipped. */
  readonly tombstones: ReadonlyArray<Range>
}

/** Takes a row, which may be a tombstone. Returns whether it wants more. */
export type Take = (
  key: string,
  row: CurrentRow.CurrentRow
) => boolean | Effect.Effect<boolean, StateMachine.StateMachineError>

export interface Options {
  readonly reverse: boolean
  /** The number of rows of the first page. Each further page is twice as long. */
  readonly rowsWanted: number
}

/**
 * Passes the stored rows of a range as they were at an older revision. False if a change is missing, which was lost to
 * damage.
 */
export const scanAt = Effect.fnUntraced(function*(
  reader: Storage.Reader,
  range: Range,
  revision: number,
  { reverse, rowsWanted }: Options,
  take: Take
) {
  let rest = range
  for (let pageRows = rowsWanted; rest.from < rest.to; pageRows *= 2) {
    const page = yield* Pages.readKeys(reader, rest, reverse, Math.min(Limits.scanRowsMax, pageRows))
    for (let start = 0; start < page.rows.length; start += Limits.largeRowsMax) {
      const part = page.rows.slice(start, start + Limits.largeRowsMax)
      const rows = yield* History.storedRowsAt(reader, part, revision)
      for (const [at, row] of rows.entries()) {
        if (row === undefined) return false
        const { key } = part[at]!
        const goesOn = take(toText(key, 1, key.length), row)
        if (goesOn !== true && (goesOn === false || !(yield* goesOn))) return true
      }
    }
    if (page.complete) break
    rest = page.rest
  }
  return true
})

export const scan = Effect.fnUntraced(function*(
  source: Source,
  range: Range,
  options: Options,
  take: Take
) {
  const { reverse } = options
  const { reader, tombstones } = source
  const overlay = reverse ? source.overlay.toReversed() : source.overlay
  let rest = range
  let next = 0
  let pageRows = options.rowsWanted
  while (true) {
    rest = leaveOut(tombstones, rest, reverse)
    if (rest.from >= rest.to) break
    pageRows = Math.min(Limits.scanRowsMax, pageRows)
    const page = yield* Pages.readKeys(reader, rest, reverse, pageRows)
    pageRows *= 2
    for (const { key: bytes, value } of page.rows) {
      const key = toText(bytes, 1, bytes.length)
      for (; next < overlay.length && (reverse ? overlay[next]![0] > key : overlay[next]![0] < key); next++) {
        const goesOn = take(overlay[next]![0], overlay[next]![1])
        if (goesOn !== true && (goesOn === false || !(yield* goesOn))) return
      }
      const isNewer = next < overlay.length && overlay[next]![0] === key
      const row = isNewer ? overlay[next++]![1] : CurrentRow.decode(value)
      if (row === undefined) return yield* corrupt("a current row cannot be read")
      const goesOn = take(key, row)
      if (goesOn !== true && (goesOn === false || !(yield* goesOn))) return
    }
    if (page.complete) break
    rest = page.rest
  }
  for (; next < overlay.length; next++) {
    const goesOn = take(overlay[next]![0], overlay[next]![1])
    if (goesOn !== true && (goesOn === false || !(yield* goesOn))) return
  }
})
