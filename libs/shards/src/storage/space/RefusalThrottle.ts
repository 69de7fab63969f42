/**
 * Keeps the commits that a full store refuses out of its log. The store refuses a commit only when it applies it:
 *
 *     50 actors each try again with 400 kB, once a second. Members replicate all that, and a kill waits behind it.
 *
 * So after a refusal, only one commit of that rank goes to the store in each period.
 */
import * as Limits from "../../base/Limits.ts"
import { isFull } from "../../base/Retries.ts"

/** The last refusal of each rank, and when its next commit may go to the store. */
export class RefusalThrottle<E extends Error> {
  private readonly byRank = new Map<number, { readonly error: E; nextAt: number }>()

  /** The refusal that a commit with puts gets at once. Without one, it goes to the store. */
  of(rank: number, now: number): E | undefined {
    const last = this.byRank.get(rank)
    if (last === undefined || now < last.nextAt) return last?.error
    last.nextAt = now + periodMillis
    return undefined
  }

  onOutcome(rank: number, error: E | undefined, now: number): void {
    if (isFull(error)) this.byRank.set(rank, { error: error!, nextAt: now + periodMillis })
    else if (error === undefined) this.byRank.delete(rank)
  }
}

/** It is shorter than the pause of a refused commit, so one that is alone always gets through. */
const periodMillis = Limits.fullRetryMillis / 2
