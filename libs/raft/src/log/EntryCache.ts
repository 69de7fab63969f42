/**
 * The end of the log in memory, from the moment an entry is appended, even before it is durable. Replicators and the
 * applier read it. The oldest entries leave first: as soon as no member that keeps up needs them, and beyond the limits
 * once they are durable. Later reads go to the `LogStore`.
 *
 * A queue that outlives a young collection is the worst case for a generational garbage collector, so entries stay no
 * longer than they must. They are kept in the arrays they arrived in, and an array is released as a whole.
 *
 * Mutable; filled by the event loop.
 */
import type { LogIndex } from "../core/Entry.ts"
import type { Entry } from "../Entry.ts"
import * as Limits from "../Limits.ts"

const none: ReadonlyArray<Entry> = []

export class EntryCache {
  /** Each one continues where the one before ends. */
  private batches: Array<ReadonlyArray<Entry>> = []
  private head = 0
  /** Index of the first entry in the cache. Has no meaning while the cache is empty. */
  private first: LogIndex = 0
  private count = 0
  private bytes = 0

  get sizeBytes(): number {
    return this.bytes
  }

  /** Adds entries that follow the last one. The cache keeps the array itself, so it must not change afterwards. */
  append(entries: ReadonlyArray<Entry>): void {
    if (entries.length === 0) return
    if (this.count === 0) this.first = entries[0]!.index
    this.batches.push(entries)
    this.count += entries.length
    for (const entry of entries) this.bytes += entry.bytes
  }

  /** Removes the entries from `index` on. */
  truncate(index: LogIndex): void {
    while (this.count > 0 && this.first + this.count > index) {
      const batch = this.batches.pop()!
      const start = batch[0]!.index
      const keep = Math.max(index, this.first) - start
      for (let position = Math.max(keep, 0, this.first - start); position < batch.length; position++) {
        this.bytes -= batch[position]!.bytes
        this.count--
      }
      if (keep > 0 && start + keep > this.first) this.batches.push(batch.slice(0, keep))
    }
    if (this.count === 0) this.clear()
  }

  clear(): void {
    this.batches = []
    this.head = 0
    this.count = 0
    this.bytes = 0
  }

  /**
   * Removes the oldest entries while the cache exceeds the limits, but none after `index`. With limits of 0, it removes
   * all entries up to `index`.
   */
  evict(index: LogIndex, bytesMax: number = Limits.cacheBytesMax, countMax: number = Limits.cacheEntriesMax): void {
    const { batches } = this
    while (this.count > 0 && this.first <= index && (this.bytes > bytesMax || this.count > countMax)) {
      const batch = batches[this.head]!
      const position = this.first++ - batch[0]!.index
      this.bytes -= batch[position]!.bytes
      this.count--
      if (position === batch.length - 1) batches[this.head++] = none
    }
    if (this.count === 0) {
      if (batches.length > 0) this.clear()
    } else if (this.head > 32 && this.head * 2 > batches.length) {
      this.batches = batches.slice(this.head)
      this.head = 0
    }
  }

  /**
   * Entries `from` to at most `to`: at least one, and as many as fit into `bytesMax` and `countMax`. `undefined` if the
   * cache does not have the first one.
   */
  read(from: LogIndex, to: LogIndex, bytesMax: number, countMax: number): ReadonlyArray<Entry> | undefined {
    const end = this.first + this.count
    if (from < this.first || from >= end) return undefined
    const left = Math.min(end, to + 1, from + countMax) - from
    const found: Array<Entry> = []
    let at = this.batchOf(from)
    let batch = this.batches[at]!
    let position = from - batch[0]!.index
    let bytes = 0
    do {
      if (position === batch.length) {
        batch = this.batches[++at]!
        position = 0
      }
      const entry = batch[position++]!
      bytes += entry.bytes
      if (bytes > bytesMax && found.length > 0) break
      found.push(entry)
    } while (found.length < left)
    return found
  }

  /** Position of the array that contains the entry at `index`. */
  private batchOf(index: LogIndex): number {
    let low = this.head
    let high = this.batches.length - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (this.batches[middle]![0]!.index <= index) low = middle
      else high = middle - 1
    }
    return low
  }
}
