/** Fills the gaps of the index from the storage: those that a range needs, and all others in the background. */
import { Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import type { Range } from "../format/KeyRange.ts"
import * as Pages from "../format/Pages.ts"
import { corrupt, type Failure } from "../format/StoreFailure.ts"
import { pack } from "../keyindex/IndexPage.ts"
import * as Limits from "../Limits.ts"
import * as AppliedBatches from "./AppliedBatches.ts"
import type { Rows } from "./Rows.ts"

/**
 * The reads of one call that run at a time. Each takes three turns of the event loop, however few rows it finds. On a busy machine,
 * those turns limit the rate of the applier.
 */
const readsMax = 32

/** The first read of a range asks for at most so many rows. Most ranges have fewer, and many short reads can run at a time. */
export const shortRowsMax = 32

/** Loads up to `rowsMax` rows at the start of the range, or at its end, if the index has a gap there. It waits for a permit. */
export const fill = (rows: Rows, range: Range, reverse: boolean, rowsMax: number): Effect.Effect<void, Failure> =>
  rows.filling[rowsMax <= shortRowsMax ? "short" : "long"].withPermit(fillEach(rows, [range], reverse, rowsMax))

/**
 * The same for several ranges together, and without a permit: the applier must not wait behind readers.
 *
 * Another read may load a part of a gap meanwhile. This one then fills the gap only up to that part.
 */
export const fillEach = (
  rows: Rows,
  ranges: ReadonlyArray<Range>,
  reverse: boolean,
  rowsMax: number
): Effect.Effect<void, Failure> =>
  rows.behind.reading(Effect.gen(function*() {
    const { behind: { confirmed }, index, replacements } = rows
    const gaps = ranges.flatMap((range) => index.gapAt(range, reverse) ?? [])
    if (gaps.length === 0) return
    const pages = yield* Effect.forEach(
      gaps,
      (gap) => Pages.readKeys(rows.storage, gap, reverse, Math.min(rowsMax, Limits.scanRowsMax)),
      { concurrency: Math.min(gaps.length, readsMax) }
    )
    if (rows.replacements !== replacements) return
    // The unpublished changes of a slice have the revision that is published already.
    index.trim(rows.unpublished === undefined ? rows.revision : rows.revision - 1)
    for (const [at, page] of pages.entries()) {
      const gap = index.gapAt({
        from: page.complete || !reverse ? gaps[at]!.from : page.rest.to,
        to: page.complete || reverse ? gaps[at]!.to : page.rest.from
      }, reverse)
      if (gap === undefined) continue
      const { from, to } = gap
      const found = new Map<string, CurrentRow.CurrentRow>()
      for (const { key, value } of page.rows) {
        const name = toText(key, 1, key.length)
        if (name < from || name >= to) continue
        const row = CurrentRow.decode(value)
        if (row === undefined) return yield* corrupt("a current row cannot be read")
        found.set(name, row)
      }
      AppliedBatches.overlay(confirmed, { from, to }, found)
      for (const { draft, key } of rows.unpublished?.unindexed ?? []) if (key >= from && key < to) found.set(key, draft)
      const packed = Array.from(found, ([key, row]) => pack(key, row, CurrentRow.absent))
      index.fill({ from, to }, packed.sort(([a], [b]) => a < b ? -1 : 1))
    }
  }))

/** Fills gaps, with pauses, until there is none or the index is nearly full. */
export const fillAll = (rows: Rows): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const now = yield* Monotonic.reader
    const { index } = rows
    let gap = index.gapFrom("")
    for (
      ;
      gap !== undefined && index.bytes < index.bytesMax * Limits.indexPreloadShare;
      gap = index.gapFrom(gap.from)
    ) {
      const begun = now()
      yield* fill(rows, gap, false, Limits.scanRowsMax)
      yield* Effect.sleep(Math.min(Limits.cleaningPauseMillisMax, now() - begun))
    }
  })
