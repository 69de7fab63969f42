/**
 * The operations and bytes in progress of one batch connection: requests, room reserved for their replies, replies that
 * the client has not received, and a partial frame. Reports them to the `MemoryBudget` of all connections.
 *
 * Mutable; part of a `BatchConnection`.
 */
import { Effect, Latch } from "effect"
import * as Limits from "../Limits.ts"
import { Account } from "../backend/MemoryBudget.ts"
import type { MemoryBudget } from "../backend/MemoryBudget.ts"

export class ConnectionLoad {
  readonly budget: MemoryBudget
  private readonly account = new Account()
  /** Operations without a reply. */
  operations = 0
  /** Bytes of requests in progress and of replies that the client has not received. */
  private bytes = 0
  /** The part of `bytes` that are replies. */
  private unsentBytes = 0
  /** Reserved for the replies of reads in progress. */
  private allowedBytes = 0
  private readonly sent = Latch.makeUnsafe(true)
  isOver = false

  constructor(budget: MemoryBudget) {
    this.budget = budget
  }

  /** Whether this connection is below its own limits. The budget of all connections is checked separately. */
  get hasRoom(): boolean {
    return this.operations < Limits.inflightOperationsMax && this.bytes < Limits.inflightBytesMax
  }

  get mayRead(): boolean {
    return this.hasRoom && this.budget.mayRead(this.account)
  }

  /** Waits until `mayRead` may have become true. */
  readonly untilRoom: Effect.Effect<void> = Effect.suspend(() => {
    if (this.hasRoom) this.budget.enqueue(this.account)
    return this.account.room.wait
  })

  /** Waits until the client has received enough that another large reply may be made. */
  readonly untilSent: Effect.Effect<void> = Effect.suspend(() =>
    this.unsentBytes < Limits.inflightBytesMax ? Effect.void : Effect.andThen(this.sent.await, this.untilSent)
  )

  requested(operations: number, bytes: number): void {
    this.operations += operations
    this.bytes += bytes
  }

  /** A reply replaces its request in memory. */
  replied(requestBytes: number, replyBytes: number): void {
    this.bytes += replyBytes - requestBytes
    this.unsentBytes += replyBytes
    if (this.unsentBytes >= Limits.inflightBytesMax) this.sent.closeUnsafe()
  }

  /** The client has received replies. */
  taken(operations: number, bytes: number): void {
    this.bytes -= bytes
    this.operations -= operations
    this.unsentBytes -= bytes
    if (this.unsentBytes < Limits.inflightBytesMax) this.sent.openUnsafe()
  }

  /** After a reply, the connection may be read again. */
  answered(): void {
    this.budget.answered(this.account)
    this.account.room.raise()
  }

  /** Reserves room for a reply, and returns the number of bytes. */
  allow(): number {
    const bytes = this.budget.allowance
    this.allowedBytes += bytes
    return bytes
  }

  /** Releases the bytes that `allow` returned. */
  release(bytes: number): void {
    this.allowedBytes -= bytes
  }

  /** `frameBytes` is the size of the partial frame. */
  report(frameBytes: number): void {
    if (this.isOver) return
    this.budget.owe(this.account, this.unsentBytes)
    this.budget.hold(this.account, this.bytes + this.allowedBytes + frameBytes)
  }

  /** The connection has ended and holds nothing. */
  end(): void {
    this.isOver = true
    this.budget.forget(this.account)
  }
}
