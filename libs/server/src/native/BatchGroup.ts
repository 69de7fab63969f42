/**
 * Operations of several batches that go to `Backend` in one call, and how their results get back to the
 * batches. A batch with writes and reads is part of two groups.
 */
import { Limits as WireLimits } from "@dkv/protocol"
import type { BatchRequest, Operation } from "@dkv/protocol"
import type { Timeline } from "@dkv/telemetry"
import type { Tracer } from "effect"
import { groupBytesMax, groupCommandsMax } from "../backend/keys/Batches.ts"
import type { ReadKind } from "../backend/memory/Demand.ts"
import { cameShort, type Plan } from "../backend/memory/ReadPlan.ts"
import * as Limits from "../Limits.ts"

/** A batch in progress. */
export interface Pending {
  readonly id: number
  readonly operations: ReadonlyArray<Operation.Operation>
  readonly consistency: Operation.Consistency
  readonly stamp: Operation.Stamp | undefined
  /** Its memory, which is more than its commands take in the log. */
  readonly bytes: number
  readonly writes: number
  /** It has no stamp, and only transactions that read. They count as reads. */
  readonly hasReadingTransactions: boolean
  /** That of its heaviest read. */
  readonly effort: BatchRequest.Effort
  /** The most bytes that the results of its transactions can have: of all together, and of the largest. */
  readonly answerBytes: number
  readonly answerBytesOfOne: number
  /** For a part of a batch: the batch, and the position of the one operation of this part. */
  readonly whole?: { readonly pending: Pending; readonly at: number }
  readonly results: Array<Operation.Result>
  /** The spans of its sampled operations, by position. */
  readonly spans: ReadonlyMap<number, Tracer.Span> | undefined
  /** Groups that have not returned their results yet. */
  groups: number
}

export type ChangeKind = "write" | "transaction"
export type Kind = ChangeKind | ReadKind

export const changeKindOf = (operations: ReadonlyArray<Operation.Operation>): ChangeKind =>
  operations.some(({ _tag }) => _tag === "Transaction") ? "transaction" : "write"

/** Mutable until it starts. */
export class Group {
  readonly kind: Kind
  readonly batches: Array<Pending> = []
  operations = 0
  timeoutMillis = 0
  /** That of its heaviest operation. A transaction whose result may be large counts as a scan. */
  readonly effort: BatchRequest.Effort
  /** The most bytes that the results of its transactions can have: of all together, and of the largest. */
  answerBytes = 0
  answerBytesOfOne = 0
  /** Of reads: whether they have had too little room before, and the room that they have now. */
  isRepeat = false
  plan: Plan | undefined
  private bytes = 0
  private readonly runs: Array<Operation.Run> = []
  private maxStalenessMillis = Infinity

  constructor(kind: Kind, effort: BatchRequest.Effort) {
    this.effort = effort
    this.kind = kind
  }

  private get isChange(): boolean {
    return this.kind === "write" || this.kind === "transaction"
  }

  /** Whether it is a group of reads that are transactions. */
  get hasReadingTransactions(): boolean {
    return this.batches[0]?.hasReadingTransactions === true
  }

  /**
   * Whether the group stays within the limits of a raft group after `count` operations of `pending`. A single batch
   * always fits.
   */
  fits(pending: Pending, count: number): boolean {
    return (!this.isChange || isOfOne(this.batches[0]?.stamp, pending.stamp)) &&
      this.hasReadingTransactions === pending.hasReadingTransactions &&
      this.answerBytes + this.answerBytesOf(pending) <= WireLimits.answerBoundsMax &&
      this.operations + count <= groupCommandsMax &&
      this.bytes + pending.bytes <= groupBytesMax
  }

  private answerBytesOf(pending: Pending): number {
    return this.isChange || pending.hasReadingTransactions ? pending.answerBytes : 0
  }

  join(pending: Pending, count: number, wantedMillis: number): void {
    const timeoutMillis = Math.min(wantedMillis, Limits.batchTimeoutMillisMax)
    this.batches.push(pending)
    this.operations += count
    this.bytes += pending.bytes
    if (timeoutMillis > this.timeoutMillis) this.timeoutMillis = timeoutMillis
    this.answerBytesOfOne = Math.max(this.answerBytesOfOne, pending.answerBytesOfOne)
    this.answerBytes += this.answerBytesOf(pending)
    if (this.isChange) { for (const run of pending.stamp?.runs ?? []) this.runs.push(run) }
    else if (typeof pending.consistency !== "string") {
      this.maxStalenessMillis = Math.min(this.maxStalenessMillis, pending.consistency.maxStalenessMillis)
    }
  }

  /** Adds the sampled operations of this group to `timeline`. */
  trace(timeline: Timeline): void {
    for (const { hasReadingTransactions, operations, spans } of this.batches) {
      if (spans === undefined) continue
      for (const [at, span] of spans) {
        if (hasReadingTransactions || (operations[at]!._tag !== "Range") === this.isChange) timeline.trace(span)
      }
    }
  }

  /** The stamp of the writes. If one batch reports replies as received, this also holds for the batches after it. */
  get stamp(): Operation.Stamp | undefined {
    const stamp = this.batches[0]?.stamp
    return stamp === undefined ? undefined : { ...stamp, runs: this.runs }
  }

  /** The consistency that is strict enough for all reads of the group. */
  get consistency(): Operation.Consistency {
    return this.kind === "stale" || this.kind === "linearizable"
      ? this.kind
      : { maxStalenessMillis: this.maxStalenessMillis }
  }

  get writes(): Array<Operation.Write> {
    const writes: Array<Operation.Write> = []
    for (const { operations } of this.batches) {
      for (let i = 0; i < operations.length; i++) {
        const operation = operations[i]!
        if (operation._tag !== "Range" && operation._tag !== "Transaction") writes.push(operation)
      }
    }
    return writes
  }

  get transactions(): Array<Operation.Transaction> {
    const transactions: Array<Operation.Transaction> = []
    for (const { operations } of this.batches) {
      for (const operation of operations) if (operation._tag === "Transaction") transactions.push(operation)
    }
    return transactions
  }

  get ranges(): Array<Operation.Range> {
    const ranges: Array<Operation.Range> = []
    for (const { operations } of this.batches) {
      for (let i = 0; i < operations.length; i++) {
        const operation = operations[i]!
        if (operation._tag === "Range") ranges.push(operation)
      }
    }
    return ranges
  }

  /**
   * Passes each batch its part of `results`, which are in the order of the operations, and calls `reply` for each
   * complete batch.
   *
   * One call to the service has a limit for the size of all its answers. A batch whose results were cut because of the
   * batches before it, or because too little room was reserved, goes into a new group. That group is returned, to
   * be read again. This makes progress, because the first batch of such a group always gets an answer.
   */
  settle(
    results: ReadonlyArray<Operation.Result>,
    reply: (pending: Pending, results: ReadonlyArray<Operation.Result>) => void
  ): Group | undefined {
    let again: Group | undefined
    let at = 0
    for (const pending of this.batches) {
      const own = this.isChange ? pending.writes : pending.operations.length - pending.writes
      if (this.plan !== undefined && anyCameShort(this.plan, pending, results, at)) {
        again ??= new Group(this.kind, this.effort === "key" ? "short" : this.effort)
        again.isRepeat = true
        again.join(pending, own, this.timeoutMillis)
      } else if (own === pending.operations.length) {
        reply(pending, own === results.length ? results : results.slice(at, at + own))
      } else {
        this.scatter(pending, results, at)
        if (--pending.groups === 0) reply(pending, pending.results)
      }
      at += own
    }
    return again
  }

  /** Puts the results into the places of their operations, in a batch with reads and writes. */
  private scatter(pending: Pending, results: ReadonlyArray<Operation.Result>, from: number): void {
    const isWrite = this.isChange
    let at = from
    for (let i = 0; i < pending.operations.length; i++) {
      if ((pending.operations[i]!._tag !== "Range") === isWrite) pending.results[i] = results[at++]!
    }
  }
}

/** Whether two batches have the same client session, or both have none. */
const isOfOne = (one: Operation.Stamp | undefined, other: Operation.Stamp | undefined): boolean =>
  one?.session.index === other?.session.index && one?.session.term === other?.session.term

const anyCameShort = (
  plan: Plan,
  { operations }: Pending,
  results: ReadonlyArray<Operation.Result>,
  from: number
): boolean => {
  let at = from
  return operations.some((one) => one._tag === "Range" && cameShort(plan, one, results[at++]!, from === 0))
}
