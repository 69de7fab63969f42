/**
 * How many groups of transactions with large results run at once. Their results take the same way, one after the other. So more
 * groups only take longer, and the outcome of one that takes too long is unknown. It is better that it waits before it is proposed,
 * where it can still be refused. As in TCP, the window grows by one while groups are fast, and is halved when one is slow.
 */
import { Monotonic } from "@dkv/protocol"
import { Effect, Semaphore } from "effect"
import * as Limits from "../Limits.ts"

/** Mutable; part of a `MemoryBudget`. */
export class GroupWindow {
  readonly permits = Semaphore.makeUnsafe(Limits.transactionGroupsFirst)
  private size: number = Limits.transactionGroupsFirst
  private running = 0

  /** Runs a group that has a permit, and fits the window to the time that it takes. */
  measure<A, E>(group: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.acquireUseRelease(
      Effect.map(Monotonic.now, (startedAt) => ({ startedAt, isFull: ++this.running >= this.size })),
      () => group,
      ({ isFull, startedAt }) => Effect.flatMap(Monotonic.now, (now) => this.ended(now - startedAt, isFull))
    )
  }

  private ended(millis: number, wasFull: boolean): Effect.Effect<void> {
    this.running--
    if (millis > Limits.transactionSlowMillis) this.size = Math.ceil(this.size / 2)
    else if (wasFull && millis < Limits.transactionFastMillis && this.size < Limits.transactionGroupsMax) this.size++
    return this.permits.resize(this.size)
  }
}
