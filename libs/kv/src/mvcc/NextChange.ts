/** Asks the index when some ranges changed next, so that their watches need not read the history before that. */
import type { CurrentRow } from "../format/CurrentRow.ts"
import { isEmpty, type Range } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import * as History from "./History.ts"
import * as IndexLoader from "./IndexLoader.ts"
import type { Rows, Work } from "./Rows.ts"

/** With more changed keys, or more gaps of the index, reading the history is likely to cost less. */
const changedKeysMax = 16
const loadsMax = 16

export interface Wanted {
  readonly range: Range
  readonly next: number
}

/**
 * No range has a change from its `next` on and before the result, as far as changes were published before the call. Infinity
 * if they have none at all, and 0 if that is not known.
 */
export function* find(rows: Rows, all: ReadonlyArray<Wanted>): Work<number> {
  const changed: Array<readonly [newest: CurrentRow, next: number]> = []
  let steps = Limits.stretchStepsMax
  let loads = loadsMax
  for (const { next, range } of all) {
    for (let rest = range; !isEmpty(rest);) {
      const stop = rows.index.walk(rest, false, steps, {
        passes: ({ newest }) => newest < next,
        visit: (entry) => {
          const row = entry.main < next ? undefined : rows.published(entry.key(), entry.row())
          return row === undefined || row.main < next || changed.push([row, next]) <= changedKeysMax
        }
      })
      rest = stop.rest
      steps -= stop.steps + Limits.collectedSteps
      if (steps <= 0 || changed.length > changedKeysMax || (stop.isAtGap && loads-- === 0)) return 0
      if (stop.isAtGap) yield* IndexLoader.fill(rows, rest, false, Limits.scanRowsMax)
    }
  }
  if (changed.length > 0) yield* rows.behind.settled
  let first = Infinity
  for (const [row, next] of changed) first = Math.min(first, (yield* History.firstChange(rows.storage, row, next)) ?? 0)
  return first
}
