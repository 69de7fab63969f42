/**
 * Which keys each section of a large revision changes. It is read once for all streams. A stream then reads only the sections
 * that may have keys of its watches.
 */
import { Effect } from "effect"
import { endOfKeys, type Range } from "../format/KeyRange.ts"
import type { Failure } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import type * as Changes from "./Changes.ts"

/** The changes with the sub revisions in `[start, end)`. Their keys are in the range. */
export interface Section extends Range {
  readonly start: number
  readonly end: number
}

/** Mutable; part of a `WatchHub`. */
export class Outline {
  readonly revision: number
  private readonly sections: Array<Section> = []
  private isComplete = false

  constructor(revision: number) {
    this.revision = revision
  }

  /**
   * Reads one more section, unless another stream does so first. The outline of a huge revision takes seconds, and a client has to
   * get its progress meanwhile. Returns whether the outline is complete.
   */
  advance(readSection: (sub: number) => Effect.Effect<Changes.Stored, Failure>): Effect.Effect<boolean, Failure> {
    const start = this.end
    return this.isComplete ?
      Effect.succeed(true) :
      Effect.map(readSection(start), ({ changes }) => {
        if (changes.length === 0) this.isComplete = true
        else if (start === this.end) this.sections.push({ start, end: changes.at(-1)!.sub + 1, ...rangeOf(changes) })
        return this.isComplete
      })
  }

  /** The sections that overlap one of the ranges. */
  sectionsOf(ranges: ReadonlyArray<Range>): ReadonlyArray<Section> {
    return this.sections.filter(overlapping(ranges))
  }

  private get end(): number {
    return this.sections.at(-1)?.end ?? 0
  }
}

const rangeOf = (changes: ReadonlyArray<Changes.Change>): Range => {
  let least = changes[0]!.name
  let greatest = least
  for (const { name } of changes) {
    if (name < least) least = name
    if (name > greatest) greatest = name
  }
  const cut = (name: string): string => name.slice(0, Limits.outlineKeyBytesMax)
  return { from: cut(least), to: cut(greatest) + (greatest.length > Limits.outlineKeyBytesMax ? endOfKeys : "\0") }
}

/** Returns a test for whether a range overlaps one of these. It takes logarithmic time. */
const overlapping = (ranges: ReadonlyArray<Range>): (range: Range) => boolean => {
  const sorted = ranges.toSorted((a, b) => a.from < b.from ? -1 : a.from > b.from ? 1 : 0)
  let highest = ""
  const ends = sorted.map(({ to }) => highest = to > highest ? to : highest)
  return ({ from, to }) => {
    let low = 0
    let high = sorted.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (sorted[middle]!.from < to) low = middle + 1
      else high = middle
    }
    return low > 0 && ends[low - 1]! > from
  }
}
