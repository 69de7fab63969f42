/**
 * One batch connection from its first batch to its end. It reads frames as long as there is room for them
 * (`ConnectionLoad`), runs the batches (`GroupRunner`) and sends the replies (`BatchOutbox`).
 *
 * Only its own fibers and the completions of its groups change it, all on one thread.
 */
import { BatchReply, BatchRequest, Frame, Limits as WireLimits, Signal } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { Context, Scope, Tracer } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { Socket } from "effect/socket"
import type { Batches } from "../backend/keys/Batches.ts"
import type { KeyCounters } from "../backend/status/Monitor.ts"
import type { Pending } from "./BatchGroup.ts"
import { BatchOutbox } from "./BatchOutbox.ts"
import { ConnectionLoad } from "./ConnectionLoad.ts"
import { GroupRunner } from "./GroupRunner.ts"
import * as Limits from "../Limits.ts"
import * as PendingBatch from "./PendingBatch.ts"
import type { MemoryBudget } from "../backend/memory/MemoryBudget.ts"

export class BatchConnection {
  private readonly decoder = new Frame.Decoder(WireLimits.requestBytesMax)
  private violation: Frame.Violation | undefined
  private readonly load: ConnectionLoad
  private readonly runner: GroupRunner
  private readonly outbox: BatchOutbox
  private readonly idled = new Signal()
  private isClosing = false
  /** The client sends nothing more. */
  private isEnding = false
  /**
   * The connection waits for bytes from the client. If false, it waits for room, and the client cannot finish its
   * frame.
   */
  private isRead = false
  private framesRead = 0
  private seen = { framesRead: 0, writesDone: 0, idleChecks: 0 }

  private readonly counters: KeyCounters

  constructor(
    batches: Batches,
    budget: MemoryBudget,
    context: Context.Context<never>,
    scope: Scope.Scope
  ) {
    this.counters = batches.counters
    const load = this.load = new ConnectionLoad(budget)
    const outbox = this.outbox = new BatchOutbox((operations, bytes) => {
      load.taken(operations, bytes)
      this.report()
      load.answered()
    })
    const completed = () => {
      this.report()
      outbox.filled.raise()
    }
    this.runner = new GroupRunner({ batches, load, context, scope, reply: this.reply, completed })
  }

  /** Serves until the client disconnects or breaks the protocol. Call it once. */
  run(
    pull: Effect.Effect<NonEmptyReadonlyArray<Uint8Array>, Socket.SocketError>,
    writer: Socket.Writer
  ): Effect.Effect<void, Socket.SocketError> {
    const untilRoom: Effect.Effect<void> = Effect.suspend(() =>
      this.decidesToRead() ? Effect.void : Effect.andThen(this.load.untilRoom, untilRoom)
    )
    const read = Effect.whileLoop({
      while: () => this.violation === undefined,
      body: () => this.decidesToRead() ? pull : Effect.andThen(untilRoom, pull),
      step: (chunks) => this.receive(chunks)
    })
    const flush = this.outbox.flush(writer)
    // Other replies may become ready in this turn, and then share the write.
    const flushSoon = Effect.suspend(() =>
      this.load.operations > this.outbox.operations ? Effect.andThen(Effect.yieldNow, flush) : flush
    )
    const write = Effect.whileLoop({
      while: () => true,
      body: () => Effect.andThen(this.outbox.filled.wait, flushSoon),
      step: () => {
        if (this.isClosing || this.isEnding) this.idled.raise()
      }
    })
    const farewell = Effect.suspend(() => {
      const violation = this.violation
      return violation === undefined ? Effect.void : this.notify(writer, violation.code, violation.message)
    })
    return Effect.andThen(Effect.raceFirst(read, write), farewell)
  }

  /** From now on, replies to new batches are `Stopped`, and the client is asked to use another member. */
  close(): void {
    this.isClosing = true
    this.outbox.tell("ShuttingDown", "this member is shutting down: go on with another one")
  }

  /** Notifies the client whether this member leads. */
  leads(isLeading: boolean): void {
    this.outbox.tell(isLeading ? "Leading" : "NotLeading", "")
  }

  /** Waits until no request is in progress and all replies have been sent. Call it after `close`, from one fiber. */
  readonly idle: Effect.Effect<void> = Effect.suspend(() =>
    this.load.operations === 0 && this.outbox.isEmpty && !this.decoder.isMidFrame
      ? Effect.void
      : Effect.andThen(this.idled.wait, this.idle)
  )

  /** Waits until all complete batches have their replies sent. For a client that sends nothing more. */
  readonly answered: Effect.Effect<void> = Effect.suspend(() => {
    this.isEnding = true
    return this.load.operations === 0 && this.outbox.isEmpty
      ? Effect.void
      : Effect.andThen(this.idled.wait, this.answered)
  })

  /** Releases its memory budget. Nothing is received or sent any more. */
  end(): void {
    this.load.end()
  }

  /** Call it at a steady interval. True if there was no progress for too many calls while some was due. */
  isStalled(): boolean {
    const { framesRead, outbox, seen } = this
    const { writesDone } = outbox
    const waits = outbox.isWriting || (this.decoder.isMidFrame && this.isRead)
    const moved = seen.framesRead !== framesRead || seen.writesDone !== writesDone
    this.seen = { framesRead, writesDone, idleChecks: waits && !moved ? seen.idleChecks + 1 : 0 }
    return this.seen.idleChecks >= Limits.stallChecksMax
  }

  /** Sends the reason why the connection ends, after the frame that is being written. */
  notify(
    writer: Socket.Writer,
    code: BatchReply.Notice["code"],
    message: string
  ): Effect.Effect<void, Socket.SocketError> {
    return this.outbox.notify(writer, code, message)
  }

  private decidesToRead(): boolean {
    return this.isRead = this.load.mayRead
  }

  private receive(chunks: ReadonlyArray<Uint8Array>): void {
    for (let i = 0; i < chunks.length && this.violation === undefined; i++) {
      this.violation = this.decoder.push(chunks[i]!, this.onFrame) ?? this.violation
    }
    this.runner.startAll()
    this.report()
  }

  private readonly onFrame = (frame: Uint8Array): void => {
    if (this.violation !== undefined) return
    this.framesRead++
    const batch = BatchRequest.decode(frame)
    if ("code" in batch) this.violation = batch
    else this.admit(batch, frame.length)
  }

  private admit(batch: BatchRequest.Batch, frameBytes: number): void {
    const { operations, timeoutMillis } = batch
    const bytes = frameBytes + operations.length * Limits.operationOverheadBytes
    const pending = PendingBatch.of(batch, bytes, batch.traces && this.spansOf(operations, batch.traces))
    this.load.requested(operations.length, bytes)
    if (this.isClosing || pending.groups === 0) this.refuse(pending, stopped)
    else if (pending.answerBytes <= WireLimits.answerBoundsMax) this.runner.add(pending, timeoutMillis)
    else if (operations.filter(isReading).length > Limits.rangeTransactionsMax) this.refuse(pending, tooManyAnswers)
    else for (const part of PendingBatch.divide(pending)) this.runner.add(part, timeoutMillis)
  }

  private spansOf(
    operations: ReadonlyArray<Operation.Operation>,
    traces: ReadonlyArray<BatchRequest.Trace>
  ): ReadonlyMap<number, Tracer.Span> {
    const spans = new Map<number, Tracer.Span>()
    for (const trace of traces) {
      const span = this.counters[operations[trace.position]!._tag].begin(trace)
      if (span !== undefined) spans.set(trace.position, span)
    }
    return spans
  }

  private count({ operations, spans }: Pending, results: ReadonlyArray<Operation.Result>): void {
    for (let i = 0; i < operations.length; i++) {
      const result = results[i]!
      const reason = result._tag === "Invalid" || result._tag === "Failed" ? result.reason : undefined
      this.counters[operations[i]!._tag].end(reason, spans?.get(i))
    }
  }

  private refuse(pending: Pending, why: Operation.Failed): void {
    const { operations, results } = pending
    this.reply(pending, operations.length === 0 ? results : new Array<Operation.Result>(operations.length).fill(why))
    this.outbox.filled.raise()
  }

  private readonly reply = (pending: Pending, results: ReadonlyArray<Operation.Result>): void => {
    if (pending.whole !== undefined) {
      const { at, pending: whole } = pending.whole
      whole.results[at] = results[0]!
      return --whole.groups === 0 ? this.reply(whole, whole.results) : undefined
    }
    this.count(pending, results)
    const bytes = BatchReply.encode(pending.id, results)
    this.load.replied(pending.bytes, bytes.length)
    this.outbox.add(bytes, pending.operations.length)
  }

  private report(): void {
    this.load.report(this.decoder.heldBytes)
  }
}

const isReading = (operation: Operation.Operation): boolean =>
  operation._tag === "Transaction" && BatchReply.answerBound(operation) > 0

const tooManyAnswers: Operation.Failed = {
  _tag: "Failed",
  reason: "AnswerTooLarge",
  message: "the results of these transactions may be too large for one reply: send fewer at a time"
}

const stopped: Operation.Failed = {
  _tag: "Failed",
  reason: "Stopped",
  message: "this member is shutting down and has not carried this out: go on with another one"
}
