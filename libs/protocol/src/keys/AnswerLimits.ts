/**
 * Chooses `answerBytesMax` for transactions that may return much. The size of a result is known only when the transaction is
 * applied, so room for it has to be reserved before. Without a limit, only four transactions that return one key fit into a
 * group. With a small limit, hundreds do. One that exceeds it has changed nothing, and is sent again with more room.
 */
import * as Limits from "../Limits.ts"

/** Mutable; one for a client, and one for the other protocols of a member. */
export class AnswerLimits {
  private refusedAt = -Infinity

  /**
   * The limit for the next attempt, or undefined for none. `bound` is `BatchReply.answerBound`, and `waiting` the number of
   * transactions that share the room. `exceeded` is the limit that was too small before, or 0.
   */
  choose(bound: number, requestBytes: number, waiting: number, exceeded: number, now: number): number | undefined {
    const { first, growth, last, least, shared } = Limits.answerLimitBytes
    if (bound <= first || now < this.refusedAt + Limits.answerLimitsPauseMillis) return undefined
    // A transaction often returns a value like the one that it would have put.
    const share = Math.min(first, Math.max(least, Math.floor(shared / waiting)) + requestBytes)
    const limit = exceeded === 0 ? share : exceeded * growth
    return limit <= last ? limit : undefined
  }

  /** The cluster is below the level that knows these limits. */
  refused(now: number): void {
    this.refusedAt = now
  }
}
