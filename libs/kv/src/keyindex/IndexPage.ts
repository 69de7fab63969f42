/**
 * The rows of all keys in a range, packed into one array in key order (`IndexEntry`). The prefix that the bounds of the
 * range have in common is stored once. A page that is not loaded is a gap: it has a range, and no rows. A gap that was loaded before may
 * still have its summary. Mutable.
 */
import { copy, empty, numberBytesMax, Numbers, putNumber, putText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import type { Range } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import { IndexEntry, putRest, restBytesMax } from "./IndexEntry.ts"

/** What a read needs to know in order to pass a page without looking at its entries. */
export interface Summary {
  /** The number of existing keys. */
  readonly live: number
  /** No row has a higher revision. */
  readonly newest: number
  /** No key was created or deleted after this revision. */
  readonly resized: number
  /** No key and its value are longer together. */
  readonly largest: number
}

/** A key, and what follows it in its entry. */
export type Packed = readonly [key: string, rest: Uint8Array]

const entry = new IndexEntry()
const rest = new Uint8Array(restBytesMax)

/** The key that is searched, as bytes. A loop reads those several times as fast as the characters of a string. */
let sought = new Uint8Array(256)

export const pack = (key: string, row: CurrentRow.CurrentRow, before: CurrentRow.CurrentRow): Packed => [
  key,
  rest.slice(0, putRest(rest, row, before))
]

export class IndexPage implements Range, Summary {
  readonly from: string
  readonly to: string
  readonly prefix: string
  /** False for a gap, and for a page that has left the index. */
  isLoaded: boolean
  hasSummary: boolean
  /** It was used since the last search for pages to drop. */
  isUsed = true
  bytes: Uint8Array = empty
  /** The bytes in use. */
  length = 0
  live = 0
  newest = 0
  resized = 0
  largest = 0

  /** Without `rows`, it is a gap. */
  constructor({ from, to }: Range, rows?: ReadonlyArray<Packed>) {
    this.from = from
    this.to = to
    let shared = 0
    while (shared < from.length && from.charCodeAt(shared) === to.charCodeAt(shared)) shared++
    this.prefix = from.slice(0, shared)
    this.hasSummary = this.isLoaded = rows !== undefined
    if (rows === undefined || rows.length === 0) return
    this.reserve(rows.reduce((sum, [key, { length }]) => sum + this.sizeOf(key, length), 0))
    for (const [key, bytes] of rows) {
      this.write(this.length, key, bytes, bytes.length)
      this.length = entry.read(this.prefix, this.bytes, this.length).end
      this.count(
        entry.exists ? 1 : 0,
        entry.main,
        entry.exists ? entry.born : entry.main,
        key.length + entry.valueBytes
      )
    }
  }

  /** One gap for adjacent pages, with their summary if all have one. */
  static gapOf(...pages: ReadonlyArray<IndexPage>): IndexPage {
    const gap = new IndexPage({ from: pages[0]!.from, to: pages.at(-1)!.to })
    gap.hasSummary = pages.every(({ hasSummary }) => hasSummary)
    for (const { largest, live, newest, resized } of pages) gap.count(live, newest, resized, largest)
    return gap
  }

  /** A part of this gap. Its number of keys is known only if the whole has none. */
  part(range: Range): IndexPage {
    const gap = new IndexPage(range)
    gap.hasSummary = this.hasSummary && this.live === 0
    if (gap.hasSummary) gap.count(0, this.newest, this.resized, this.largest)
    return gap
  }

  /** Its memory. */
  get size(): number {
    return Limits.indexPageOverheadBytes + this.from.length + this.bytes.length
  }

  /** A page with a single entry cannot be split. */
  get isOverfull(): boolean {
    return this.length > Limits.indexPageBytes && this.after(0) < this.length
  }

  /** The offset of the entry of `key`, which is in the range. If there is none, the complement of the next one. */
  find(key: string): number {
    const { bytes, length } = this
    const shared = this.prefix.length
    const wanted = key.length - shared
    if (key.length > sought.length) sought = new Uint8Array(key.length)
    const own = sought
    putText(own, 0, key)
    let offset = 0
    while (offset < length) {
      let keyBytes = bytes[offset]!
      let restBytes = bytes[offset + 1]!
      let start = offset + 2
      if ((keyBytes | restBytes) >= 0x80) {
        const numbers = new Numbers(bytes, offset)
        keyBytes = numbers.next()
        restBytes = numbers.next()
        start = numbers.offset
      }
      const common = keyBytes < wanted ? keyBytes : wanted
      let at = 0
      while (at < common && bytes[start + at] === own[shared + at]) at++
      const order = at < common ? bytes[start + at]! - own[shared + at]! : keyBytes - wanted
      if (order >= 0) return order === 0 ? offset : ~offset
      offset = start + keyBytes + restBytes
    }
    return ~length
  }

  /** The offset of the first entry from `key` on, which may be outside the range. */
  seek(key: string): number {
    if (key <= this.from) return 0
    if (key >= this.to) return this.length
    const found = this.find(key)
    return found < 0 ? ~found : found
  }

  /** The offset of the next entry. */
  after(offset: number): number {
    const numbers = new Numbers(this.bytes, offset)
    const size = numbers.next() + numbers.next()
    return numbers.offset + size
  }

  get(key: string): CurrentRow.CurrentRow {
    const found = this.find(key)
    return found < 0 ? CurrentRow.absent : entry.read(this.prefix, this.bytes, found).row()
  }

  /** `before` is the row that the key has now. */
  set(key: string, row: CurrentRow.CurrentRow, before: CurrentRow.CurrentRow): void {
    const created = (CurrentRow.exists(row) ? 1 : 0) - (CurrentRow.exists(before) ? 1 : 0)
    this.count(created, row.main, created === 0 ? 0 : row.main, key.length + row.valueBytes)
    if (!this.isLoaded) return
    const found = this.find(key)
    const offset = found < 0 ? ~found : found
    const restBytes = putRest(rest, row, before)
    this.resize(offset, found < 0 ? offset : this.after(offset), this.sizeOf(key, restBytes))
    this.write(offset, key, rest, restBytes)
  }

  /** Removes the entry of a key if it is the tombstone of this revision. */
  removeTombstone(key: string, main: number): void {
    const found = this.find(key)
    if (found < 0) return
    entry.read(this.prefix, this.bytes, found)
    if (!entry.exists && entry.main === main) this.resize(found, entry.end, 0)
  }

  rows(): Array<Packed> {
    const rows: Array<Packed> = []
    for (let offset = 0; offset < this.length; offset = entry.end) {
      entry.read(this.prefix, this.bytes, offset)
      rows.push([entry.key(), this.bytes.subarray(entry.restStart, entry.end)])
    }
    return rows
  }

  private count(created: number, main: number, resized: number, bytes: number): void {
    if (resized > this.resized) this.resized = resized
    this.live += created
    if (main > this.newest) this.newest = main
    if (bytes > this.largest) this.largest = bytes
  }

  private sizeOf(key: string, restBytes: number): number {
    const keyBytes = key.length - this.prefix.length
    return putNumber(lengths, putNumber(lengths, 0, keyBytes), restBytes) + keyBytes + restBytes
  }

  private write(offset: number, key: string, source: Uint8Array, restBytes: number): void {
    const { bytes } = this
    const suffix = key.slice(this.prefix.length)
    const next = putNumber(bytes, putNumber(bytes, offset, suffix.length), restBytes)
    putText(bytes, next, suffix)
    copy(bytes, next + suffix.length, source, 0, restBytes)
  }

  /** Replaces the bytes in `[start, end)` by room for `size` others. */
  private resize(start: number, end: number, size: number): void {
    const growth = size - (end - start)
    if (growth === 0) return
    this.reserve(this.length + growth)
    this.bytes.copyWithin(end + growth, end, this.length)
    this.length += growth
  }

  private reserve(length: number): void {
    if (length <= this.bytes.length) return
    const bytes = new Uint8Array(Math.ceil(length / Limits.indexGrowthBytes + 0.25) * Limits.indexGrowthBytes)
    bytes.set(this.bytes)
    this.bytes = bytes
  }
}

const lengths = new Uint8Array(2 * numberBytesMax)

/** Pages of about the same size for the rows of a range, which are in key order. */
export const divide = (range: Range, rows: ReadonlyArray<Packed>): Array<IndexPage> => {
  const page = new IndexPage(range, rows)
  return page.isOverfull ? split(page, rows) : [page]
}

/** The same for a page that is overfull. */
export const split = (page: IndexPage, rows: ReadonlyArray<Packed> = page.rows()): Array<IndexPage> => {
  const pages: Array<IndexPage> = []
  const count = Math.min(rows.length, Math.ceil(page.length / (Limits.indexPageBytes * Limits.indexFillShare)))
  let { from } = page
  for (let number = 1, start = 0; number <= count; number++) {
    const end = Math.floor(rows.length * number / count)
    const to = number === count ? page.to : between(rows[end - 1]![0], rows[end]![0])
    pages.push(new IndexPage({ from, to }, rows.slice(start, end)))
    from = to
    start = end
  }
  return pages
}

/** The shortest bound above `low` and up to `high`. It is a copy, which is compared fast and keeps no other text alive. */
const between = (low: string, high: string): string => {
  let length = 0
  while (low.charCodeAt(length) === high.charCodeAt(length)) length++
  return Buffer.from(high.slice(0, length + 1), "latin1").toString("latin1")
}
