/**
 * Ranges without existing keys, but with many tombstones in the storage, such as a queue leaves behind. A read that has
 * passed such a range stores it here, and later reads skip it. A key that is created in a range divides it. The ranges
 * are only in memory: after a start, the first read finds them again.
 *
 * Keys are strings with one character per byte. Mutable; the list itself is replaced when it changes, so that a read
 * keeps the list of its revision.
 *
 * Without a run, a read takes about 6 µs for each tombstone that it passes.
 */
import type { Range } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"

export class TombstoneRuns {
  /** In key order, without overlaps. */
  list: ReadonlyArray<Range> = []

  /** Adds a range in which no key exists now. */
  add(range: Range): void {
    let { from, to } = range
    const start = this.list.filter((run) => run.to < from).length
    let end = start
    for (; end < this.list.length && this.list[end]!.from <= to; end++) {
      const run = this.list[end]!
      if (run.from < from) from = run.from
      if (run.to > to) to = run.to
    }
    this.replace(start, end, [{ from, to }])
  }

  /** Call it when `key` is created. */
  created(key: string): void {
    const index = endingBehind(this.list, key)
    const run = this.list[index]
    if (run === undefined || run.from > key) return
    const parts = [{ from: run.from, to: key }, { from: key + "\0", to: run.to }]
    this.replace(index, index + 1, parts.filter(({ from, to }) => from < to))
  }

  clear(): void {
    this.list = []
  }

  private replace(start: number, end: number, runs: ReadonlyArray<Range>): void {
    const list = [...this.list.slice(0, start), ...runs, ...this.list.slice(end)]
    // Any other range may be forgotten, but not the new one.
    if (list.length > Limits.tombstoneRunsMax) list.splice(start === 0 ? list.length - 1 : 0, 1)
    this.list = list
  }
}

/** Index of the first run that ends after `key`, or at it if `orAt` is true. */
const endingBehind = (list: ReadonlyArray<Range>, key: string, orAt = false): number => {
  let low = 0
  let high = list.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const { to } = list[middle]!
    if (to < key || (to === key && !orAt)) low = middle + 1
    else high = middle
  }
  return low
}

/** The rest of `range` without the run at its start, or at its end if it is read in reverse. */
export const leaveOut = (list: ReadonlyArray<Range>, range: Range, reverse: boolean): Range => {
  if (list.length === 0) return range
  const { from, to } = range
  const run = list[reverse ? endingBehind(list, to, true) : endingBehind(list, from)]
  if (run === undefined || (reverse ? run.from >= to : run.from > from)) return range
  return reverse ? { from, to: run.from } : { from: run.to, to }
}

/** Finds runs among the rows of a range, in the order in which they are read. */
export class RunFinder {
  private readonly found: Array<Range> = []
  private readonly reverse: boolean
  /** Start of the present run in the order of reading: a bound of the range, or a key that exists. */
  private edge: string
  private isKey = false
  private tombstones = 0
  private last = ""

  constructor(range: Range, reverse: boolean) {
    this.edge = reverse ? range.to : range.from
    this.reverse = reverse
  }

  tombstone(key: string): void {
    this.tombstones++
    this.last = key
  }

  /** A key that exists ends a run. */
  exists(key: string): void {
    if (this.tombstones > 0) this.finishRun()
    this.edge = key
    this.isKey = true
  }

  /** The runs among the rows so far. */
  end(): ReadonlyArray<Range> {
    this.finishRun()
    return this.found
  }

  private finishRun(): void {
    const { edge, isKey, last, reverse } = this
    if (this.tombstones >= Limits.tombstoneRunRowsMin) {
      this.found.push(reverse ? { from: last, to: edge } : { from: isKey ? edge + "\0" : edge, to: last + "\0" })
    }
    this.tombstones = 0
  }
}
