/**
 * How far the body of a run has come. A trial gives its replay the same results first, so that must ask for the same steps.
 * Until it has, it is _behind_, and the trial has no answer. So no clock has to tell a slow replay from one that waits for ever:
 *
 *     In `all(cancel, lock(pay))`, `cancel` has failed. The replay has not asked for `pay`, because another run has the lock.
 */
import { isRequired } from "../core/Cursor.ts"
import type { State } from "../core/State.ts"
import type { Step } from "../core/Step.ts"
import type * as Format from "../journal/Format.ts"

/** An earlier point of the body. By default, it is the present one. */
export interface Point {
  /** The number of steps that the body had asked for. */
  readonly askedCount?: number
  /** Whether it had got this result. */
  readonly isEarlier?: (entry: Format.Entry) => boolean
  /** Whether a replay must ask for this step, although the journal does not require it. */
  readonly isNeeded?: (key: string) => boolean
}

/** Mutable. */
export class Lead {
  /** The replay that is behind, and has no result to get. */
  straggler: State | undefined
  private readonly asked: ReadonlySet<string>
  private readonly expected: ReadonlySet<string>
  private readonly isEarlier: (entry: Format.Entry) => boolean
  private readonly isReordered: boolean

  constructor({ cursor, journal }: State, { askedCount, isEarlier = () => true, isNeeded }: Point = {}) {
    const isExpected = (key: string): boolean =>
      isNeeded?.(key) === true || (journal.entries.has(key) && isRequired(journal.entries.get(key)!))
    this.asked = new Set(cursor.taken)
    this.expected = new Set([...cursor.taken].slice(0, askedCount).filter(isExpected))
    this.isEarlier = isEarlier
    this.isReordered = cursor.isReordered
  }

  /** Whether a replay gets this result on its way to the point. */
  isDue({ cursor }: State, { entry }: Step): boolean {
    return this.isEarlier(entry) && (this.isReordered || cursor.isNext(entry, false))
  }

  /** A body that depends on chance may take another way in its replay. That one would never arrive. */
  isAheadOf({ cursor, steps }: State): boolean {
    return !this.expected.isSubsetOf(cursor.taken) && steps.in.new.values().every(({ key }) => this.asked.has(key))
  }
}
