/**
 * The batches that are not yet stored, in order. A batch is applied, and visible to reads, once it is appended here.
 * Its write follows soon. There is one write at a time, and it includes all batches that are waiting. This is safe
 * because the log has every entry, and the storage always has a prefix of the batches. After a failed write nothing may
 * continue: the member restarts from what is stored.
 */
import { Monotonic } from "@dkv/protocol"
import { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Durations } from "@dkv/telemetry"
import { Deferred, Effect, Exit, Latch, Option, type Scope } from "effect"
import * as Limits from "../Limits.ts"
import * as AppliedBatches from "./AppliedBatches.ts"
import { type Failure, fromStorage } from "../format/StoreFailure.ts"
import * as MetadataRows from "./MetadataRows.ts"

export class WriteBehind {
  /** The last stored batch. The ones after it are not yet stored. */
  confirmed: AppliedBatches.Batch = AppliedBatches.begin()
  /** Why the store has stopped. */
  failure: Failure | undefined
  /** Bytes of the batches that are not yet stored. */
  pendingBytes = 0
  /** How long the writes to the storage took. */
  readonly durations: Durations = new Durations()

  /** Running reads that may still look at the batches after an older confirmed node. */
  private readers = 0
  private readonly storage: Storage.Storage["Service"]
  private readonly scope: Scope.Scope
  private readonly lingerMillis: number
  /** The last applied batch. */
  last = this.confirmed
  private writing = false
  /** Open while something waits for the storage, or so many bytes are pending that a longer wait gains nothing. */
  private readonly hurry = Latch.makeUnsafe(false)

  /** Writing continues until everything is stored, also while `scope` closes. */
  constructor(storage: Storage.Storage["Service"], scope: Scope.Scope, lingerMillis: number = Limits.lingerMillis) {
    this.storage = storage
    this.scope = scope
    this.lingerMillis = lingerMillis
  }

  /** Completes when every batch appended before the call is stored. */
  readonly settled: Effect.Effect<void, Failure> = Effect.suspend(() => {
    if (this.failure !== undefined) return Effect.fail(this.failure)
    if (this.confirmed === this.last) return Effect.void
    this.last.written ??= Deferred.makeUnsafe()
    this.hurry.openUnsafe()
    return Deferred.await(this.last.written)
  })

  /** Runs a read that takes `confirmed` and then looks at the batches after it. */
  reading<A, E>(read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.acquireUseRelease(
      Effect.sync(() => this.readers++),
      () => read,
      () => Effect.sync(() => this.readers--)
    )
  }

  /** Makes the batch visible and starts its write. It must not be interrupted. */
  append(batch: AppliedBatches.Batch): Effect.Effect<void> {
    this.last.next = batch
    this.last = batch
    this.pendingBytes += batch.bytes
    if (this.pendingBytes >= Limits.lingerBytes) this.hurry.openUnsafe()
    if (this.writing) return Effect.void
    this.writing = true
    return Effect.asVoid(
      Effect.forkIn(this.writeAll, this.scope, { startImmediately: true, uninterruptible: true })
    )
  }

  /** Starts again without pending batches. A failed write may have left some. */
  reset(): void {
    this.last = this.confirmed = AppliedBatches.begin()
    this.pendingBytes = 0
  }

  /** Waits for more batches to write together, but not when the scope closes. */
  private readonly linger: Effect.Effect<void> = Effect.suspend(() =>
    this.lingerMillis === 0 ? Effect.void : Effect.andThen(
      Effect.exit(Effect.interruptible(Effect.raceFirst(this.hurry.await, Effect.sleep(this.lingerMillis)))),
      this.hurry.close
    )
  )

  private readonly writeAll: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    while (this.confirmed !== this.last && this.failure === undefined) {
      yield* this.linger
      const from = this.confirmed
      const to = this.last
      const begunAt = yield* Monotonic.now
      const exit = yield* Effect.exit(fromStorage(this.storage.write(writesBetween(from, to))))
      this.durations.add((yield* Monotonic.now) - begunAt)
      if (Exit.isSuccess(exit)) this.confirm(from, to)
      else this.fail(from, exit)
    }
    this.writing = false
  })

  private confirm(from: AppliedBatches.Batch, to: AppliedBatches.Batch): void {
    this.confirmed = to
    for (let batch = from; batch !== to;) {
      const next: AppliedBatches.Batch = batch.next!
      // An old unreachable node would keep all nodes after it in memory, until the next full garbage collection.
      if (this.readers === 0) batch.next = undefined
      batch = next
      batch.writes = []
      batch.metadata = undefined
      this.pendingBytes -= batch.bytes
      if (batch.written !== undefined) Deferred.doneUnsafe(batch.written, Effect.void)
    }
  }

  private fail(from: AppliedBatches.Batch, exit: Exit.Failure<void, Failure>): void {
    const failure = Option.getOrElse(
      Exit.findErrorOption(exit),
      () =>
        new StateMachine.StateMachineError({
          reason: "Io",
          message: "a write to the storage ended without a result",
          cause: exit.cause
        })
    )
    this.failure = failure
    for (let batch = from.next; batch !== undefined; batch = batch.next) {
      if (batch.written !== undefined) Deferred.doneUnsafe(batch.written, Effect.fail(failure))
    }
  }
}

const writesBetween = (from: AppliedBatches.Batch, to: AppliedBatches.Batch): ReadonlyArray<Storage.Write> => {
  const writes: Array<Storage.Write> = []
  const metadata: Array<MetadataRows.MetadataRows> = []
  for (let batch = from.next!;; batch = batch.next!) {
    for (const write of batch.writes) writes.push(write)
    if (batch.metadata !== undefined) metadata.push(batch.metadata)
    if (batch === to) break
  }
  for (const write of MetadataRows.writesOf(metadata)) writes.push(write)
  return writes
}
