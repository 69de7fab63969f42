/**
 * The newest rows of the history, in memory while there are watches, so a watch that is a little behind catches up at once.
 *
 * The rows are copied into one block, which is used in a circle. If each kept its own memory for a second, the garbage
 * collector would need as much time as the watches.
 *
 * Mutable; part of a `WatchHub`. Rows have numbers, which do not change when older ones leave.
 */
import { getUint32, getUint64 } from "../format/Bytes.ts"
import * as Changes from "./Changes.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"

/** A row of the history. */
export interface Row {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Where a row is in the block, with its key before its value. */
interface Kept {
  /** The revision of its first change. */
  readonly main: number
  readonly sub: number
  readonly start: number
  readonly end: number
}

export const makeBlock = (): Buffer => Buffer.allocUnsafeSlow(Limits.recentChangesBytesMax)

export class RecentChanges {
  /** All changes from this revision on are here. */
  first: number
  private readonly block: Buffer
  /** Where the next row begins. */
  private offset = 0
  /** The rows from `left` on. Those before have left, and are removed together. */
  private rows: Array<Kept> = []
  private left = 0
  /** The number of the first of `rows`. */
  private start = 0
  /** The changes of the rows that were used last: clients often need the same ones. */
  private readonly decoded = new Map<number, ReadonlyArray<Changes.Change>>()

  /** `revision` is that of the store. */
  constructor(revision: number, block: Buffer = makeBlock()) {
    this.block = block
    this.first = revision + 1
  }

  /** The number of the next row. */
  get end(): number {
    return this.start + this.rows.length
  }

  /** The part of the block from the oldest row to the newest. */
  get bytes(): number {
    const oldest = this.rows[this.left]
    if (oldest === undefined) return 0
    return this.offset - oldest.start + (this.offset > oldest.start ? 0 : this.block.length)
  }

  add({ key, value }: Row): void {
    const main = getUint64(key, 1)
    const size = key.length + value.length
    if (size > this.block.length) {
      this.leave(this.rows.length - this.left, main + 1)
      return
    }
    let count = 0
    const { left, rows } = this
    const isOld = (from: number, to: number): boolean => {
      const oldest = rows[left + count]
      return oldest !== undefined && oldest.start >= from && oldest.start < to
    }
    if (this.offset + size > this.block.length) {
      while (isOld(this.offset, this.block.length)) count++
      this.offset = 0
    }
    const start = this.offset
    const end = this.offset = start + size
    while (isOld(start, end)) count++
    const sub = getUint32(key, 9)
    rows.push({ main, sub, start, end })
    this.block.set(key, start)
    this.block.set(value, start + key.length)
    if (count > 0) {
      const { main, sub } = rows[left + count]!
      // A row may go on with the revision of the row before it.
      this.leave(count, main + (sub > 0 ? 1 : 0))
    }
  }

  private leave(count: number, first: number): void {
    this.first = first
    for (let left = count; left > 0; left--) this.decoded.delete(this.start + this.left++)
    if (this.left < 1000 && this.left < this.rows.length) return
    this.rows = this.rows.slice(this.left)
    this.start += this.left
    this.left = 0
  }

  /** The revision of the first change of a row. */
  startOf(number: number): Pick<Kept, "main" | "sub"> {
    return this.rows[number - this.start]!
  }

  /** Tests each key of a row, without the copy that `changes` makes. */
  hasKey(number: number, matches: (name: string) => boolean): boolean {
    const { end, start } = this.rows[number - this.start]!
    const value = start + Layout.historyKeyBytes
    let isFound = false
    Changes.each(this.block.subarray(start, value), this.block.subarray(value, end), (_main, _sub, name) => {
      if (matches(name)) isFound = true
    })
    return isFound
  }

  /** The changes of a row. */
  changes(number: number): ReadonlyArray<Changes.Change> {
    const before = this.decoded.get(number)
    if (before !== undefined) return before
    const { end, start } = this.rows[number - this.start]!
    // The changes may wait for a client for longer than the row is here.
    const row = new Uint8Array(this.block.subarray(start, end))
    const changes = Changes.ofRow(row.subarray(0, Layout.historyKeyBytes), row.subarray(Layout.historyKeyBytes))
    if (changes === undefined) throw new Error("a row that was just written cannot be read")
    this.decoded.set(number, changes)
    if (this.decoded.size > Limits.decodedRowsMax) this.decoded.delete(this.decoded.keys().next().value!)
    return changes
  }

  /** A copy of the row with a change that was added. Undefined if it has left. */
  rowWith({ main, sub }: Layout.Place): Uint8Array | undefined {
    if (main < this.first) return undefined
    const { end, start } = this.rows[this.find(main, sub) - this.start]!
    return new Uint8Array(this.block.subarray(start + Layout.historyKeyBytes, end))
  }

  /** The number of the first row that may have changes of this revision, which must not be before `first`. */
  find(revision: number, sub = 0): number {
    let low = this.left
    let high = this.rows.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const row = this.rows[middle]!
      if (row.main < revision || (row.main === revision && row.sub <= sub)) low = middle + 1
      else high = middle
    }
    return this.start + Math.max(this.left, low - 1)
  }
}
