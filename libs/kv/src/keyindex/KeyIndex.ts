/**
 * The current rows in memory, in key order and without their values, as in etcd's `treeIndex`. With it, a write needs no
 * read, and a range is counted, sorted and searched without the storage.
 *
 * Its pages cover all keys without overlaps. A page has every row of its range, tombstones too, or it is a gap. Unlike
 * etcd's, this index has a limit: above it, pages that were not used lately become gaps (the clock algorithm), and
 * `IndexLoader` fills them again when they are needed. Such a gap keeps the number of its keys, so a count need not load it.
 *
 * Keys are strings with one character per byte. Mutable.
 */
import type { CurrentRow } from "../format/CurrentRow.ts"
import { allKeys, type Range } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import { IndexEntry } from "./IndexEntry.ts"
import { divide, IndexPage, type Packed, split, type Summary } from "./IndexPage.ts"
import { PageList } from "./PageList.ts"

export interface Visitor {
  /** Whether the entries of a page are not needed. `isWhole` is true if all of them are in the range. */
  readonly passes: (page: Summary, isWhole: boolean) => boolean
  /** Returns whether the walk goes on. */
  readonly visit: (entry: IndexEntry) => boolean
}

/** Where a walk has stopped. */
export interface Stop {
  /** The part of the range that was not walked. It may be empty. */
  readonly rest: Range
  /** It has stopped because the next keys are not loaded. */
  readonly isAtGap: boolean
  /** The number of pages and entries that it has looked at. */
  readonly steps: number
}

/**
 * Gaps with summaries are joined up to so many keys, which a read of one of them may have to load again. One with less than a
 * quarter is not worth its memory beside a gap without a summary. All together get at most half of the index.
 */
const gapKeysMax = 512

const entry = new IndexEntry()

export class KeyIndex {
  readonly bytesMax: number
  bytes: number
  private readonly pages = new PageList(new IndexPage(allKeys))
  /** The next page that `trim` looks at. */
  private hand = 0
  /** The pages that are not loaded. */
  private gaps = 1
  /** The last result of `pageOf`. The keys of a transaction are often neighbours. */
  private last: IndexPage | undefined

  constructor(bytesMax: number = Limits.indexBytesMax) {
    this.bytesMax = bytesMax
    this.bytes = this.pages.at(0)!.size
  }

  clear(): void {
    this.replace(0, this.pages.length, [new IndexPage(allKeys)])
  }

  /** Whether it has all keys of the store. */
  get isComplete(): boolean {
    return this.gaps === 0
  }

  /** The page that has the key in its range. */
  pageOf(key: string): IndexPage {
    const { last } = this
    const page = last?.isLoaded === true && key < last.to && key >= last.from
      ? last
      : this.pages.at(this.pages.positionOf(key))!
    page.isUsed = true
    return this.last = page
  }

  /**
   * Changes the row of a key from `before` to `row`. False if the key is in a gap. `former` is an earlier result of `pageOf`,
   * which saves the search.
   */
  set(key: string, row: CurrentRow, before: CurrentRow, former?: IndexPage): boolean {
    const page = former?.isLoaded === true ? former : this.pageOf(key)
    this.bytes -= page.bytes.length
    page.set(key, row, before)
    this.bytes += page.bytes.length
    if (!page.isLoaded) return false
    if (page.isOverfull) this.replace(this.pages.positionOf(key), 1, split(page))
    return true
  }

  /** Removes the row of a key if it is the tombstone of this revision. */
  removeTombstone(key: string, main: number): void {
    const position = this.pages.positionOf(key)
    const page = this.pages.at(position)!
    page.removeTombstone(key, main)
    if (page.length < page.bytes.length / 4) this.replace(position, 1, divide(page, page.rows()))
    this.mergeAround(position, position)
  }

  /** The part of the range at its start, or at its end, that is a gap. Undefined if the keys there are loaded. */
  gapAt(range: Range, reverse: boolean): Range | undefined {
    const page = this.pages.at(this.firstOf(range, reverse))!
    return page.isLoaded ? undefined : {
      from: page.from > range.from ? page.from : range.from,
      to: page.to < range.to ? page.to : range.to
    }
  }

  /** The first gap that ends after a key. */
  gapFrom(key: string): Range | undefined {
    let position = this.pages.positionOf(key)
    while (this.pages.at(position)?.isLoaded === true) position++
    return this.pages.at(position)
  }

  /** Adds all rows of a range, in key order. The range must be part of a gap. */
  fill(range: Range, rows: ReadonlyArray<Packed>): void {
    const position = this.pages.positionOf(range.from)
    const gap = this.pages.at(position)!
    if (gap.isLoaded || gap.to < range.to) throw new Error("the index has rows of this range already")
    const pages = divide(range, rows)
    if (gap.from < range.from) pages.unshift(gap.part({ from: gap.from, to: range.from }))
    if (range.to < gap.to) pages.push(gap.part({ from: range.to, to: gap.to }))
    this.replace(position, 1, pages)
    this.mergeAround(position, position + pages.length - 1)
  }

  /** Drops pages until the index is within its limit. Those with a change after `revision` stay. */
  trim(revision: number): void {
    for (let looks = 2 * this.pages.length; this.bytes > this.bytesMax && looks > 0; looks--) {
      if (++this.hand >= this.pages.length) this.hand = 0
      const page = this.pages.at(this.hand)!
      if (page.isLoaded ? page.newest > revision : !this.losesSummary(this.hand)) continue
      if (page.isUsed) page.isUsed = false
      else {
        this.replace(this.hand, 1, [page.isLoaded ? IndexPage.gapOf(page) : new IndexPage(page)])
        this.mergeAround(this.hand, this.hand)
        this.hand = this.pages.positionOf(page.from)
      }
    }
  }

  /** Passes the entries of a range in order. It stops at a gap that it cannot pass, and after the page with step number `stepsMax`. */
  walk(range: Range, reverse: boolean, stepsMax: number, visitor: Visitor): Stop {
    const { pages } = this
    const first = this.firstOf(range, reverse)
    const last = this.firstOf(range, !reverse)
    const restFrom = (bound: string): Range => reverse ? { from: range.from, to: bound } : { from: bound, to: range.to }
    let steps = 0
    const stopAt = (position: number, isAtGap: boolean): Stop => {
      const { from, to } = pages.at(position)!
      return { rest: position === first ? range : restFrom(reverse ? to : from), isAtGap, steps }
    }
    for (let position = first;; position += reverse ? -1 : 1) {
      const page = pages.at(position)!
      if (steps >= stepsMax) return stopAt(position, false)
      steps++
      const isWhole = position !== first && position !== last
      if (!page.hasSummary || !visitor.passes(page, isWhole)) {
        if (!page.isLoaded) return stopAt(position, true)
        page.isUsed = true
        const offsets: Array<number> = []
        const end = isWhole ? page.length : page.seek(range.to)
        for (let at = isWhole ? 0 : page.seek(range.from); at < end; at = page.after(at)) offsets.push(at)
        if (reverse) offsets.reverse()
        steps += offsets.length
        for (const offset of offsets) {
          if (visitor.visit(entry.read(page.prefix, page.bytes, offset))) continue
          return { rest: restFrom(reverse ? entry.key() : `${entry.key()}\0`), isAtGap: false, steps }
        }
      } else if (!page.isLoaded) {
        // Its summary has saved a read, so `trim` should keep it.
        page.isUsed = true
      }
      if (position === last) return { rest: nothing, isAtGap: false, steps }
    }
  }

  private losesSummary(position: number): boolean {
    const { pages } = this
    const isCrowded = pages.length * Limits.indexPageOverheadBytes > this.bytesMax / 2
    return pages.at(position)!.hasSummary && (isCrowded || (pages.at(position)!.live < gapKeysMax / 4 &&
      (pages.at(position - 1)?.hasSummary === false || pages.at(position + 1)?.hasSummary === false)))
  }

  /** The position of the page with the first keys of a range that is not empty, or with its last keys. */
  private firstOf({ from, to }: Range, reverse: boolean): number {
    const position = this.pages.positionOf(reverse ? to : from)
    return reverse && this.pages.at(position)!.from === to ? position - 1 : position
  }

  private replace(position: number, count: number, pages: ReadonlyArray<IndexPage>): void {
    for (const page of this.pages.replace(position, count, pages)) {
      this.bytes -= page.size
      this.gaps -= Number(!page.isLoaded)
      page.isLoaded = false
    }
    for (const page of pages) {
      this.bytes += page.size
      this.gaps += Number(!page.isLoaded)
    }
  }

  /** Joins the pages from `first` to `last` with their neighbours, if both are of one kind and small. */
  private mergeAround(first: number, last: number): void {
    for (let position = Math.min(last, this.pages.length - 2); position >= Math.max(0, first - 1); position--) {
      const low = this.pages.at(position)!
      const high = this.pages.at(position + 1)!
      if (low.isLoaded !== high.isLoaded || low.length + high.length > Limits.indexPageBytes / 4) continue
      if (low.hasSummary !== high.hasSummary || (low.hasSummary && low.live + high.live > gapKeysMax)) continue
      // A queue has many deleted keys before its head. A read can skip their gap, unless it is joined with one that has keys.
      if (!low.isLoaded && low.hasSummary && (low.live === 0) !== (high.live === 0)) continue
      const page = low.isLoaded
        ? new IndexPage({ from: low.from, to: high.to }, [...low.rows(), ...high.rows()])
        : IndexPage.gapOf(low, high)
      // With a shorter prefix, the entries are longer.
      if (page.length <= Limits.indexPageBytes / 2) this.replace(position, 2, [page])
    }
  }
}

const nothing: Range = { from: "", to: "" }
