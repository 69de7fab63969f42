/**
 * Changes in the storage. Those that were applied together share a row, because a row costs the storage as much as some
 * hundred bytes.
 *
 * The key of a row is the revision of its first change. Its value: kind u8, then per change its length u32 and the
 * change (`HistoryRecord`). Kind 0 holds changes with consecutive main revisions, kind 1 changes of one main revision
 * with consecutive sub revisions. So the revision of a change and its position give the key of its row, and one read
 * finds it. A length of 0 is reserved for a change that a compaction dropped while it kept others of the row.
 *
 * Which changes share a row depends on how commands were batched, and may differ between members. So may pointers to
 * compacted changes. Nothing else in the storage may differ.
 */
import type { Storage } from "@dkv/storage"
import type { Arena } from "./Arena.ts"
import { getUint32, getUint64, putUint32 } from "./Bytes.ts"
import * as Layout from "./Layout.ts"
import * as Limits from "../Limits.ts"

const kind = { mainRevisions: 0, subRevisions: 1 } as const

/**
 * A row of this size takes no long value of another command. Such values are read and removed one by one, each time with their whole
 * row. A smaller row would not go into a blob file.
 */
const fullRowBytes = 4096 + Layout.historyKeyBytes

/** Writes rows, one after the other. Mutable; owned by the pass over a batch. */
export class HistoryRows {
  private readonly arena: Arena
  private readonly rows: Array<Storage.Write>
  private start = 0
  private main = 0
  private sub = 0
  private kind = 0
  private count = 0
  /** `Layout.shortBit`, or 0 in layout 1. */
  private readonly bit: number

  /** Finished rows are added to `rows`. */
  constructor(arena: Arena, rows: Array<Storage.Write>, layoutVersion: number) {
    this.arena = arena
    this.rows = rows
    this.bit = layoutVersion === Layout.firstVersion ? 0 : Layout.shortBit
  }

  /**
   * Makes room for a change of at most `bytesMax` at `arena.offset`, and returns its `Place.position`. The caller
   * writes the change there next. `ofMany` is true if its main revision has several changes. A transaction may turn out to
   * have more than expected, so a change with a sub revision is never taken for the only one.
   */
  place(main: number, sub: number, ofMany: boolean, bytesMax: number): number {
    const { arena, count } = this
    const asKind = ofMany || sub > 0 ? kind.subRevisions : kind.mainRevisions
    const follows = asKind === this.kind &&
      (asKind === kind.subRevisions ? main === this.main && sub === this.sub + count : main === this.main + count)
    const hasRoom = count < Limits.historyRowChangesMax && arena.hasRoom(bytesMax) &&
      arena.offset - this.start + bytesMax <= Limits.historyRowBytesMax
    const standsAlone = asKind === kind.mainRevisions && bytesMax > 2 * Limits.inlineValueBytesMax &&
      arena.offset - this.start > fullRowBytes
    if (!follows || !hasRoom || standsAlone) this.finish()
    if (this.count === 0) this.begin(main, sub, asKind, bytesMax)
    return this.bit | this.count++
  }

  private begin(main: number, sub: number, asKind: number, bytesMax: number): void {
    const { arena } = this
    arena.reserve(Layout.historyKeyBytes + 1 + bytesMax)
    this.start = arena.offset
    this.main = main
    this.sub = sub
    this.kind = asKind
    const first = this.bit === 0 ? Layout.prefix.history : Layout.prefix.changes
    Layout.putHistoryKey(arena.bytes, arena.offset, main, sub, first)
    arena.bytes[arena.offset + Layout.historyKeyBytes] = asKind
    arena.offset += Layout.historyKeyBytes + 1
  }

  /** Ends the present row. Call it before anything else is written into the arena. */
  finish(): void {
    if (this.count === 0) return
    const { arena, start } = this
    const valueStart = start + Layout.historyKeyBytes
    this.rows.push({ _tag: "Put", key: arena.view(start, valueStart), value: arena.view(valueStart, arena.offset) })
    this.count = 0
  }
}

export interface PlacedChange {
  readonly place: Layout.Place
  /** Empty if a compaction dropped the change. */
  readonly bytes: Uint8Array
}

/**
 * Calls `use` for each change of a row, with its place and where its bytes are in the row; they are empty if a compaction
 * dropped it. Returns false if the row is not valid.
 */
export const each = (
  key: Uint8Array,
  row: Uint8Array,
  use: (main: number, sub: number, index: number, start: number, end: number) => void
): boolean => {
  const isMain = row[0] === kind.mainRevisions
  if (key.length !== Layout.historyKeyBytes || (!isMain && row[0] !== kind.subRevisions)) return false
  const main = getUint64(key, 1)
  const sub = getUint32(key, 9)
  for (let start = 1, index = 0; start < row.length; index++) {
    if (start + 4 > row.length) return false
    const end = start + 4 + getUint32(row, start)
    if (end > row.length) return false
    use(isMain ? main + index : main, isMain ? 0 : sub + index, index, start + 4, end)
    start = end
  }
  return true
}

/** All changes of a row. Undefined if it is not valid. */
export const changes = (key: Uint8Array, row: Uint8Array): ReadonlyArray<PlacedChange> | undefined => {
  const bit = key[0] === Layout.prefix.changes ? Layout.shortBit : 0
  const found: Array<PlacedChange> = []
  const isValid = each(key, row, (main, sub, index, start, end) => {
    found.push({ place: { main, sub, position: bit | index }, bytes: row.subarray(start, end) })
  })
  return isValid ? found : undefined
}

/**
 * The row without the changes at these places in it, from 0. The same row if they are dropped already, and undefined if no change
 * is left.
 */
export const without = (row: Uint8Array, indexes: ReadonlySet<number>): Uint8Array | undefined => {
  const left = new Uint8Array(row.length)
  left[0] = row[0]!
  let length = 1
  let dropped = 0
  let isEmpty = true
  let start = 1
  for (let index = 0; start + 4 <= row.length; index++) {
    const bytes = getUint32(row, start)
    const end = start + 4 + bytes
    if (bytes > 0 && indexes.has(index)) {
      putUint32(left, length, 0)
      length += 4
      dropped++
    } else {
      left.set(row.subarray(start, end), length)
      length += end - start
      if (bytes > 0) isEmpty = false
    }
    start = end
  }
  return isEmpty ? undefined : dropped === 0 ? row : left.slice(0, length)
}

/**
 * The bytes of the change at `place` in its row, empty if a compaction dropped it. Undefined if the row has no such
 * change: then the storage is damaged.
 */
export const change = (row: Uint8Array, place: Layout.Place): Uint8Array | undefined => {
  if (row[0] !== kind.mainRevisions && row[0] !== kind.subRevisions) return undefined
  const index = Layout.indexOf(place)
  let start = 1
  for (let at = 0; start + 4 <= row.length; at++) {
    const end = start + 4 + getUint32(row, start)
    if (end > row.length) return undefined
    if (at === index) return row.subarray(start + 4, end)
    start = end
  }
  return undefined
}

/** Whether two changes are in the same row. */
export const isShared = (one: Layout.Place, other: Layout.Place): boolean =>
  one.main === other.main
    ? one.sub - one.position === other.sub - other.position
    : one.sub === 0 && other.sub === 0 && Layout.isShort(one) === Layout.isShort(other) &&
      one.main - one.position === other.main - other.position
