/** Reads and writes of keys. The store checks the rights of the caller on each operation. */
import { Bytes, type Operation, RangePieces } from "@dkv/protocol"
import { Effect, Stream } from "effect"
import { needsLogin, userOf } from "../../auth/Caller.ts"
import type { BackendError } from "../../BackendError.ts"
import * as Answers from "./Answers.ts"
import type { Call } from "../Call.ts"
import * as ConditionalChange from "./ConditionalChange.ts"
import * as Folders from "./Folders.ts"
import * as HeldKeys from "./HeldKeys.ts"
import type { KeyCall, Waiter } from "../groups/KeyCall.ts"
import * as LargeTransaction from "./LargeTransaction.ts"
import type { KeyCounters } from "../status/Monitor.ts"

export type ResultOf<Op extends Operation.Operation> = {
  readonly Put: Operation.PutResult
  readonly Delete: Operation.DeleteResult
  readonly CompareAndSwap: Operation.ComparedResult
  readonly CompareAndDelete: Operation.ComparedResult
  readonly Range: Operation.RangeResult
  readonly Transaction: Operation.TransactionResult
}[Op["_tag"]]

/**
 * Calls that arrive together share a proposal or a read barrier. They are repeated between leaders, for
 * `Limits.apiTimeoutMillis`. They wait for memory until they are interrupted, but at most for two minutes. After `Unknown`, a change may or may not take effect.
 */
export interface Keys {
  /** Carries out an operation. `consistency` is for a range, and for a transaction that only reads; default `linearizable`. */
  run<Op extends Operation.Operation>(
    operation: Op,
    consistency?: Operation.Consistency
  ): Effect.Effect<ResultOf<Op>, BackendError>
  /** The same without a fiber, for the most frequent calls of a protocol. */
  submit<Op extends Operation.Operation>(
    operation: Op,
    waiter: Waiter<ResultOf<Op>>,
    consistency?: Operation.Consistency
  ): void
  /**
   * Reads a range of any size in pieces, all at one revision. A piece is read when the one before it was taken, and has its own
   * timeout. Each has the `revision` and the `count` of the whole. `more` of the last one is true if the limit has left keys out.
   * The member keeps the revision until the stream ends, for at most ten minutes.
   */
  stream(
    range: Operation.Range,
    consistency?: Operation.Consistency
  ): Stream.Stream<Operation.RangeResult, BackendError>
  /**
   * Carries out a transaction whose answer may have any size. Each step gives its keys as a stream, exactly as they were at that step.
   * Fails with `AnswerTooLarge`, and changes nothing, if too many of them are changed both before and after their step.
   * A compaction before the end of the streams may fail them.
   */
  transact(
    transaction: Operation.Transaction,
    consistency?: Operation.Consistency
  ): Effect.Effect<LargeTransaction.Answer, BackendError>
  /** For dkv's own gateways: carries out a step whose answer may have any size. `Backend.layer` always has it. */
  answer?(asked: Answers.Asked, reply: Answers.Reply, consistency?: Operation.Consistency): void
  /** A page of the keys and folders that begin with a prefix, at one revision. It counts as one call. */
  folder(query: Folders.Query): Effect.Effect<Folders.Page, BackendError>
  /** Puts or deletes one key, with any options, if it has one of these revisions. Undefined if it has another one. */
  change(
    change: Operation.Change,
    allowed: ConditionalChange.Revisions
  ): Effect.Effect<ConditionalChange.Changed | undefined, BackendError>
}

/** A class, because there is one for each request. */
export class CallerKeys implements Keys {
  private readonly call: Call
  private readonly counters: KeyCounters | undefined

  /** Without `counters`, its operations are parts of another call, and are not counted. */
  constructor(call: Call, counters?: KeyCounters) {
    this.call = call
    this.counters = counters
  }

  run<Op extends Operation.Operation>(
    operation: Op,
    consistency?: Operation.Consistency,
    room?: KeyCall["room"]
  ): Effect.Effect<ResultOf<Op>, BackendError> {
    return Effect.callback((resume) => {
      const waiter = {
        isOver: false,
        succeed: (result: ResultOf<Op>) => resume(Effect.succeed(result)),
        fail: (error: BackendError) => resume(Effect.fail(error))
      }
      let group: { left(): void } | undefined
      this.submit(operation, waiter, consistency, room, (latest) => void (group = latest))
      return Effect.sync(() => {
        waiter.isOver = true
        group?.left()
      })
    })
  }

  submit<Op extends Operation.Operation>(
    operation: Op,
    waiter: Waiter<ResultOf<Op>>,
    consistency: Operation.Consistency = "linearizable",
    room: KeyCall["room"] = "little",
    joined?: KeyCall["joined"]
  ): void {
    const { caller, connection, parent, shared } = this.call
    const counter = this.counters?.[operation._tag]
    const span = counter?.begin(parent)
    shared.groups.add({
      operation,
      consistency,
      user: userOf(caller),
      needsLogin: needsLogin(caller),
      connection,
      waiter,
      counter,
      span,
      room,
      joined
    })
  }

  stream(
    range: Operation.Range,
    consistency?: Operation.Consistency
  ): Stream.Stream<Operation.RangeResult, BackendError> {
    const { held, hold } = this.member(consistency)
    return Stream.unwrap(
      Effect.as(hold(range), RangePieces.stream(range, (first) => this.run(first, consistency), held))
    )
  }

  transact(
    transaction: Operation.Transaction,
    consistency?: Operation.Consistency
  ): Effect.Effect<LargeTransaction.Answer, BackendError> {
    return LargeTransaction.run(transaction, this.member(consistency), false)
  }

  answer(asked: Answers.Asked, reply: Answers.Reply, consistency?: Operation.Consistency): void {
    const first = Answers.firstAttempt(asked, reply, () => this.member(consistency))
    if (first !== undefined) {
      this.submit(first.operation, first, consistency, LargeTransaction.firstRoomOf(first.operation))
    }
  }

  private member(consistency: Operation.Consistency | undefined): HeldKeys.Member {
    const { history, hold, revision } = this.call.shared.store
    const others = new CallerKeys(this.call)
    return {
      hold: (step) => hold(HeldKeys.oldestOf(step)),
      hasData: Effect.map(history, (kept) => kept !== undefined),
      range: (range) => this.run(range, consistency),
      transact: (transaction, room) => (room === "full" ? others : this).run(transaction, consistency, room),
      // A follower may get the result of a change before it has applied it. Otherwise this needs no leader.
      held: (range) =>
        Effect.flatMap(
          revision,
          (applied) =>
            others.run(
              { ...range, isHeld: true },
              applied < range.details!.revision! ? "linearizable" : "stale",
              "full"
            )
        )
    }
  }

  folder(query: Folders.Query): Effect.Effect<Folders.Page, BackendError> {
    return Folders.list(this, new CallerKeys(this.call), query)
  }

  change(
    change: Operation.Change,
    allowed: ConditionalChange.Revisions
  ): Effect.Effect<ConditionalChange.Changed | undefined, BackendError> {
    return Effect.map(
      this.run(ConditionalChange.operationOf(change, allowed)),
      (result) => ConditionalChange.changedOf(change, allowed, result)
    )
  }
}

export const transactionOf = (parts: Partial<Operation.Transaction>): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success: [],
  failure: [],
  ...parts
})

/** The operation that reads one key. */
export const single = (key: Uint8Array): Operation.Range => ({
  _tag: "Range",
  key,
  end: Bytes.empty,
  limit: 1,
  reverse: false
})
