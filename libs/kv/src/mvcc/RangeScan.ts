/**
 * Counts and passes the keys of a range as they were at a revision, from the index. It pauses after many steps, and
 * commands may be applied meanwhile. So it treats every read as one of an old revision: a row that is newer is looked up in
 * the history, unless the index shows that its key is not needed.
 *
 * The revision must not be compacted. Only the commands of the batch that is being applied may read its revisions, or
 * `present`, which has all its changes so far.
 */
import { Effect } from "effect"
import * as CurrentRow from "../format/CurrentRow.ts"
import { isEmpty, type Range } from "../format/KeyRange.ts"
import * as Pages from "../format/Pages.ts"
import type { IndexEntry } from "../keyindex/IndexEntry.ts"
import type { Stop, Visitor } from "../keyindex/KeyIndex.ts"
import * as Limits from "../Limits.ts"
import * as History from "./History.ts"
import * as IndexLoader from "./IndexLoader.ts"
import type { Rows, Work } from "./Rows.ts"
import * as Values from "./Values.ts"

export const present: number = Infinity

/** The revisions of a key. Only `born` is certain unless `isExact`. */
export type Revisions = Pick<IndexEntry, "born" | "main" | "version">

/** Takes the keys of a scan. */
export interface Sink {
  /** How many keys are collected before they are added. */
  readonly wanted: number
  /** The same for the sizes of their values. */
  readonly wantedBytes?: number
  /** Whether `add` needs the values. */
  readonly needsValues?: boolean
  /** False if a key is not needed, whatever else is known about it. */
  readonly admits?: (key: Revisions, isExact: boolean) => boolean
  /** Takes an existing key, and returns whether it wants more. */
  readonly add: (one: Values.KeyRow) => boolean
}

/** False if a change is missing, which was lost to damage. */
export function* scan(rows: Rows, range: Range, reverse: boolean, revision: number, sink: Sink): Work<boolean> {
  const walk = new Walk(rows, range, reverse, revision)
  let bytes = 0
  const visitor: Visitor = {
    passes: ({ live, newest }) => live === 0 && newest <= revision,
    visit: (entry) => {
      const existed = entry.existedAt(revision)
      if (existed === false || (existed === true && sink.admits?.(entry, entry.main <= revision) === false)) return true
      return walk.collect(entry) < sink.wanted && (bytes += entry.valueBytes) <= (sink.wantedBytes ?? Infinity)
    }
  }
  while (!walk.isDone) {
    bytes = 0
    const found = yield* walk.next(visitor, sink.wanted)
    if (found === undefined) return false
    while (found.length > 0) {
      const part = found.splice(0, sink.needsValues === true ? countWithin(found, Limits.scanBytesMax) : found.length)
      if (sink.needsValues === true) yield* Values.load(rows, part)
      if (!part.every((one) => sink.add(one))) return true
    }
  }
  return true
}

/** The number of existing keys. Undefined if a change is missing, which was lost to damage. */
export function* count(rows: Rows, range: Range, revision: number): Work<number | undefined> {
  const walk = new Walk(rows, range, false, revision)
  let keys = 0
  const visitor: Visitor = {
    passes: ({ live, resized }, isWhole) => {
      const isCounted = resized <= revision && (isWhole || live === 0)
      if (isCounted) keys += live
      return isCounted
    },
    visit: (entry) => {
      const existed = entry.existedAt(revision)
      if (existed === true) keys++
      return existed !== undefined || walk.collect(entry) < Limits.scanRowsMax
    }
  }
  while (!walk.isDone) {
    const found = yield* walk.next(visitor, Limits.scanRowsMax)
    if (found === undefined) return undefined
    keys += found.length
  }
  return keys
}

/** How many of the first rows have about this many bytes of values; at least one. */
const countWithin = (found: ReadonlyArray<Values.KeyRow>, bytesMax: number): number => {
  let bytes = 0
  return found.findIndex(({ row }) => (bytes += row.valueBytes) >= bytesMax) + 1 || found.length
}

/** A walk through the index in stretches. Mutable. */
class Walk {
  private readonly rows: Rows
  private readonly reverse: boolean
  private readonly revision: number
  private stop: Stop
  private found: Array<Values.KeyRow> = []
  private steps = 0
  /** Rows of the last load from the storage. */
  private loaded = 0
  /** Keys of the next read of the history. The size of a key's newest value says nothing about its older ones. */
  private atOnce: number = Limits.largeRowsMax

  constructor(rows: Rows, range: Range, reverse: boolean, revision: number) {
    this.rows = rows
    this.reverse = reverse
    this.revision = revision
    this.stop = { rest: range, isAtGap: false, steps: 0 }
  }

  get isDone(): boolean {
    return isEmpty(this.stop.rest)
  }

  /** Returns how many entries this stretch has collected. */
  collect(entry: IndexEntry): number {
    const key = entry.key()
    this.steps += Limits.collectedSteps
    return this.found.push({
      key,
      row: this.revision > this.rows.revision ? entry.row() : this.rows.published(key, entry.row())
    })
  }

  /** Walks one stretch. Returns the collected keys that existed at the revision, with their rows at that time. */
  *next(visitor: Visitor, wanted: number): Work<Array<Values.KeyRow> | undefined> {
    const { reverse, revision, rows } = this
    if (this.stop.isAtGap) {
      // A few more because of tombstones.
      this.loaded = this.loaded === 0
        ? Math.min(IndexLoader.shortRowsMax, wanted + 8)
        : Math.max(2 * this.loaded, wanted + 8)
      const isApplier = revision > rows.revision
      yield* isApplier
        ? IndexLoader.fillEach(rows, [this.stop.rest], reverse, this.loaded)
        : IndexLoader.fill(rows, this.stop.rest, reverse, this.loaded)
    } else if (this.steps >= Limits.stretchStepsMax) {
      this.steps = 0
      yield* Effect.yieldNow
    }
    const found: Array<Values.KeyRow> = this.found = []
    this.stop = rows.index.walk(this.stop.rest, reverse, Limits.stretchStepsMax, visitor)
    this.steps += this.stop.steps
    const newer = found.filter(({ row }) => row.main > revision)
    if (newer.length > 0) yield* rows.behind.settled
    while (newer.length > 0) {
      const part = newer.splice(0, this.atOnce)
      for (const [at, row] of (yield* History.rowsAt(rows.history, part.map(({ row }) => row), revision)).entries()) {
        if (row === undefined) return undefined
        // A thousand long values would take too much memory.
        part[at]!.row = row.valueBytes > Limits.inlineValueBytesMax ? CurrentRow.withValue(row, undefined) : row
      }
      this.atOnce = Pages.atOnceAfter(part.map(({ row }) => ({ length: row.valueBytes })))
    }
    return found.filter(({ row }) => CurrentRow.exists(row))
  }
}
