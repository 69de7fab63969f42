/**
 * The operations and bytes in progress of one batch connection: requests, replies that
 * the client has not received, and a partial frame. Reports them to the `MemoryBudget` of all connections.
 *
 * Mutable; part of a `BatchConnection`.
 */
import { Effect } from "effect"
import * as Limits from "../Limits.ts"
import { Account } from "../backend/memory/MemoryBudget.ts"
import type { MemoryBudget } from "../backend/memory/MemoryBudget.ts"

export class ConnectionLoad {
  readonly budget: MemoryBudget
  private readonly account = new Account()
  /** Operations without a reply. */
  operations = 0
  /** Bytes of requests in progress and of replies that the client has not received. */
  private bytes = 0
  /** The part of `bytes` that are replies. */
  unsentBytes = 0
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

  get serverUnsentBytes(): number {
    return this.budget.unsent
  }

  requested(operations: number, bytes: number): void {
    this.operations += operations
    this.bytes += bytes
  }

  /** A reply replaces its request in memory. */
  replied(requestBytes: number, replyBytes: number): void {
    this.bytes += replyBytes - requestBytes
    this.unsentBytes += replyBytes
  }

  /** The client has received replies. */
  taken(operations: number, bytes: number): void {
    this.bytes -= bytes
    this.operations -= operations
    this.unsentBytes -= bytes
  }

  /** After a reply, the connection may be read again. */
  answered(): void {
    this.budget.answered(this.account)
    this.account.room.raise()
  }

  /** `frameBytes` is the size of the partial frame. */
  report(frameBytes: number): void {
    if (this.isOver) return
    this.budget.owe(this.account, this.unsentBytes)
    this.budget.hold(this.account, this.bytes + frameBytes)
  }

  /** The connection has ended and holds nothing. */
  end(): void {
    this.isOver = true
    this.budget.forget(this.account)
  }
}
