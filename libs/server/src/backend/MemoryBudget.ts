/**
 * The memory of all batch connections together, and which connections wait until there is less. A connection that holds
 * almost nothing is always read. When the memory is full, one of the others is read at a time, until it has sent a
 * reply. Otherwise partial frames could fill the memory and wait for each other.
 */
import { Signal } from "@dkv/protocol"
import { Effect, Latch, Semaphore } from "effect"
import * as Limits from "../Limits.ts"

/** The share of one connection. Only `MemoryBudget` writes it. */
export class Account {
  held = 0
  /** The part of `held` that is replies which the client has not received. */
  unsent = 0
  /** Raised when `mayRead` may have become true. */
  readonly room = new Signal()
}

/** Mutable; shared by the connections of one gateway. */
export class MemoryBudget {
  /**
   * Scans that run at once, for each consistency: without a majority, linearizable scans wait, and stale ones must
   * still run. Also groups of transactions that return ranges.
   */
  readonly scans = {
    linearizable: Semaphore.makeUnsafe(Limits.scanReadsMax),
    bounded: Semaphore.makeUnsafe(Limits.scanReadsMax),
    stale: Semaphore.makeUnsafe(Limits.scanReadsMax),
    transaction: Semaphore.makeUnsafe(Limits.scanReadsMax)
  }
  private bytes = 0
  private unsent = 0
  private readonly taken = Latch.makeUnsafe(true)
  private readonly waiting = new Set<Account>()
  private favoured: Account | undefined
  private isWaking = false

  mayRead(account: Account): boolean {
    return this.bytes < Limits.inflightBytesTotalMax || account.held < Limits.inflightFloorBytes ||
      account === this.favoured
  }

  /** Sets the bytes that `account` holds. */
  hold(account: Account, bytes: number): void {
    this.bytes += bytes - account.held
    account.held = bytes
    if (this.waiting.size > 0) this.wake()
  }

  /** The largest reply that a read of keys may have if it starts now. The caller counts these bytes as held. */
  get allowance(): number {
    const share = (Limits.inflightBytesTotalMax - this.bytes) * Limits.answerShare
    return Math.max(Limits.answerBytesMin, Math.min(Limits.answerBytesMax, Math.floor(share)))
  }

  /** Sets the bytes of replies that the client of `account` has not received. */
  owe(account: Account, bytes: number): void {
    this.unsent += bytes - account.unsent
    account.unsent = bytes
    if (this.unsent < Limits.unsentBytesTotalMax) this.taken.openUnsafe()
    else this.taken.closeUnsafe()
  }

  /** Waits until clients have received enough replies that a large one may be made. */
  readonly untilTaken: Effect.Effect<void> = Effect.suspend(() =>
    this.unsent < Limits.unsentBytesTotalMax ? Effect.void : Effect.andThen(this.taken.await, this.untilTaken)
  )

  /** Raises the signal of `account` when there is room for it. */
  enqueue(account: Account): void {
    this.waiting.add(account)
    this.wake()
  }

  /** `account` has sent a reply. If it was read in spite of the limit, the next one gets its turn. */
  answered(account: Account): void {
    if (account !== this.favoured) return
    this.favoured = undefined
    this.wake()
  }

  /** The connection has ended. */
  forget(account: Account): void {
    this.waiting.delete(account)
    if (account === this.favoured) this.favoured = undefined
    this.owe(account, 0)
    this.hold(account, 0)
    this.wake()
  }

  private wake(): void {
    // a connection that is signalled reads at once, on this stack
    if (this.isWaking) return
    this.isWaking = true
    for (const account of this.waiting) {
      if (this.bytes >= Limits.inflightBytesTotalMax) {
        if (this.favoured !== undefined) break
        this.favoured = account
      }
      this.waiting.delete(account)
      account.room.raise()
    }
    this.isWaking = false
  }
}
