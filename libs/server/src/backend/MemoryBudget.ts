/**
 * The memory of all calls on keys together, and which batch connections wait until there is less. The calls of the other
 * protocols share one account, and are refused instead. A connection that holds
 * almost nothing is always read. When the memory is full, one of the others is read at a time, until it has sent a
 * reply. Otherwise partial frames could fill the memory and wait for each other.
 */
import { Monotonic, Signal } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect, Latch, Semaphore } from "effect"
import { type BackendError, refuse } from "../BackendError.ts"
import * as Limits from "../Limits.ts"
import { GroupWindow } from "./GroupWindow.ts"

/** The kind of a read is how stale its result may be: not at all, up to a bound, or any. */
export type ReadKind = "linearizable" | "bounded" | "stale"

export const readKindOf = (consistency: Operation.Consistency): ReadKind =>
  typeof consistency === "string" ? consistency : "bounded"

export type ScanKind = ReadKind | `short ${ReadKind}` | "transaction"

const noRoom = refuse(
  "Busy",
  "this member has too many large reads to carry out; nothing was read or changed, try again later"
)

/** The share of one connection. Only `MemoryBudget` writes it. */
export class Account {
  held = 0
  /** The part of `held` that is replies which the client has not received. */
  unsent = 0
  /** Raised when `mayRead` may have become true. */
  readonly room = new Signal()
}

/** Mutable; one for all gateways of a `Backend`. */
export class MemoryBudget {
  private readonly window = new GroupWindow()
  /**
   * Scans that run at once, for each consistency: without a majority, linearizable scans wait, and stale ones must
   * still run. Short ranges have their own permits, and so have groups of transactions whose results may be large.
   */
  readonly scans = {
    linearizable: Semaphore.makeUnsafe(Limits.scanReadsMax),
    bounded: Semaphore.makeUnsafe(Limits.scanReadsMax),
    stale: Semaphore.makeUnsafe(Limits.scanReadsMax),
    "short linearizable": Semaphore.makeUnsafe(Limits.scanReadsMax),
    "short bounded": Semaphore.makeUnsafe(Limits.scanReadsMax),
    "short stale": Semaphore.makeUnsafe(Limits.scanReadsMax),
    transaction: this.window.permits
  }
  /**
   * Waits for a turn of the event loop that no other large result has. To encode many in one turn would delay the
   * heartbeats of raft.
   */
  readonly pace: Effect.Effect<void> = Semaphore.makeUnsafe(1).withPermit(Effect.sleep(1))
  /** The sums of all accounts. */
  bytes = 0
  unsent = 0
  /** The most that the results of the running groups of `withRoom` can have. */
  private reserved = 0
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

  /**
   * Runs work whose reply may be large when there is room for it, after `ready`. `run` gets the rest of the timeout. If there
   * is no room before the timeout, it fails with `Busy`.
   */
  withPermit<A, E>(
    kind: ScanKind,
    timeoutMillis: number,
    run: (timeoutMillis: number) => Effect.Effect<A, E>,
    ready: Effect.Effect<void> = Effect.void
  ): Effect.Effect<A, E | BackendError> {
    return Effect.flatMap(Monotonic.now, (askedAt) => {
      let isWaiting = true
      const begin = Effect.flatMap(Monotonic.now, (now) => {
        isWaiting = false
        const work = run(Math.max(0, timeoutMillis - Math.floor(now - askedAt)))
        return kind === "transaction" ? this.window.measure(work) : work
      })
      const late = Effect.flatMap(Effect.sleep(timeoutMillis), () => isWaiting ? Effect.fail(noRoom) : Effect.never)
      const permitted = this.scans[kind].withPermits(1)(Effect.andThen(this.untilTaken, begin))
      return Effect.raceFirst(Effect.andThen(ready, permitted), late)
    })
  }

  /** Runs a group of transactions whose results have at most `bytes`. Without room for them, it runs `otherwise`. */
  withRoom<A, E, E2>(
    bytes: number,
    run: () => Effect.Effect<A, E>,
    otherwise: () => Effect.Effect<A, E2>
  ): Effect.Effect<A, E | E2> {
    return Effect.suspend((): Effect.Effect<A, E | E2> => {
      const isFull = this.reserved + bytes > Limits.smallAnswersBytesTotalMax ||
        this.unsent >= Limits.unsentBytesTotalMax
      return isFull ? otherwise() : Effect.acquireUseRelease(
        Effect.sync(() => void (this.reserved += bytes)),
        run,
        () => Effect.sync(() => void (this.reserved -= bytes))
      )
    })
  }

  /** Raises the signal of `account` when there is room for it. */
  enqueue(account: Account): void {
    this.waiting.add(account)
    this.wake()
  }

  /** `account` has sent a reply. If it was read in spite of the limit, the next one is read. */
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
