/** Reads and writes of keys. The store checks the rights of the caller on each operation. */
import type { Operation } from "@dkv/protocol"
import { Bytes } from "@dkv/protocol"
import { Effect } from "effect"
import type { Stream } from "effect"
import { userOf } from "../auth/Caller.ts"
import type { BackendError } from "../BackendError.ts"
import type { Call } from "./Call.ts"
import * as ConditionalChange from "./ConditionalChange.ts"
import type { Group, Waiter } from "./KeyLane.ts"
import type { KeyCounters } from "./Monitor.ts"
import * as RangePieces from "./RangePieces.ts"

export type ResultOf<Op extends Operation.Operation> = {
  readonly Put: Operation.PutResult
  readonly Delete: Operation.DeleteResult
  readonly CompareAndSwap: Operation.ComparedResult
  readonly CompareAndDelete: Operation.ComparedResult
  readonly Range: Operation.RangeResult
  readonly Transaction: Operation.TransactionResult
}[Op["_tag"]]

/**
 * Calls that arrive together share a proposal or a read barrier. They are repeated between leaders, and fail after
 * `Limits.apiTimeoutMillis`. After `Unknown`, a change may or may not take effect.
 */
export interface Keys {
  /** Carries out an operation. `consistency` is for a range; default `linearizable`. */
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
   * Fails with `Compacted` if the revision is compacted meanwhile.
   */
  stream(
    range: Operation.Range,
    consistency?: Operation.Consistency
  ): Stream.Stream<Operation.RangeResult, BackendError>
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
    consistency?: Operation.Consistency
  ): Effect.Effect<ResultOf<Op>, BackendError> {
    return Effect.callback((resume) => {
      const waiter = {
        isOver: false,
        succeed: (result: ResultOf<Op>) => resume(Effect.succeed(result)),
        fail: (error: BackendError) => resume(Effect.fail(error))
      }
      const group = this.submit(operation, waiter, consistency)
      return Effect.sync(() => {
        waiter.isOver = true
        group?.left()
      })
    })
  }

  submit<Op extends Operation.Operation>(
    operation: Op,
    waiter: Waiter<ResultOf<Op>>,
    consistency: Operation.Consistency = "linearizable"
  ): Group | undefined {
    const { caller, connection, parent, shared } = this.call
    const counter = this.counters?.[operation._tag]
    const span = counter?.begin(parent)
    return shared.groups.add({ operation, consistency, user: userOf(caller), connection, waiter, counter, span })
  }

  stream(
    range: Operation.Range,
    consistency?: Operation.Consistency
  ): Stream.Stream<Operation.RangeResult, BackendError> {
    // After the first piece, this member has the revision, and needs no leader for it.
    const others = new CallerKeys(this.call)
    return RangePieces.stream(range, (first) => this.run(first, consistency), (next) => others.run(next, "stale"))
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
