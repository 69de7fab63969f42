/**
 * Runs the batches of one connection. Batches that were read together form groups: one of writes, and one of reads for
 * each consistency. Batches that have to wait for a permit form other groups than those that do not. A group that reaches its limit starts, and the next one begins.
 *
 * Mutable; part of a `BatchConnection`.
 */
import type { BatchRequest, Operation } from "@dkv/protocol"
import type { Timeline } from "@dkv/telemetry"
import { Cause, Effect, Exit, Fiber } from "effect"
import type { Context, Scope } from "effect"
import type { Batches } from "../backend/Batches.ts"
import { readKindOf } from "../backend/MemoryBudget.ts"
import type { BackendError } from "../BackendError.ts"
import * as Limits from "../Limits.ts"
import { changeKindOf, Group } from "./BatchGroup.ts"
import type { Kind, Pending } from "./BatchGroup.ts"
import type { ConnectionLoad } from "./ConnectionLoad.ts"

export interface Options {
  readonly batches: Batches
  readonly load: ConnectionLoad
  readonly context: Context.Context<never>
  readonly scope: Scope.Scope
  /** Called with each complete batch. */
  readonly reply: (pending: Pending, results: ReadonlyArray<Operation.Result>) => void
  /** Called after the replies of a group. */
  readonly completed: () => void
}

type Gathering = Record<Kind, Group | undefined>

const none = (): Gathering => ({
  write: undefined,
  transaction: undefined,
  linearizable: undefined,
  bounded: undefined,
  stale: undefined
})

const kinds: ReadonlyArray<Kind> = ["write", "transaction", "linearizable", "bounded", "stale"]

export class GroupRunner {
  private readonly options: Options
  /** The groups that batches join while they are read. They start when all bytes of the read are decoded. */
  private readonly gathering: Record<BatchRequest.Effort, Gathering> = { key: none(), short: none(), scan: none() }

  constructor(options: Options) {
    this.options = options
  }

  /** Adds a batch to the groups that its operations belong to. */
  add(pending: Pending, timeoutMillis: number): void {
    const { answerBytesOfOne, consistency, effort, operations, writes } = pending
    if (writes > 0) {
      // A transaction whose result may be large waits like a scan.
      const like = answerBytesOfOne > Limits.smallAnswerBytesMax ? "scan" : "key"
      this.gather(changeKindOf(operations), like, pending, writes, timeoutMillis)
    }
    const reads = operations.length - writes
    if (reads > 0) this.gather(readKindOf(consistency), effort, pending, reads, timeoutMillis)
  }

  private gather(
    kind: Kind,
    effort: BatchRequest.Effort,
    pending: Pending,
    count: number,
    timeoutMillis: number
  ): void {
    const gathering = this.gathering[effort]
    if (gathering[kind]?.fits(pending, count) === false) this.startGathered(gathering, kind)
    const group = gathering[kind] ??= new Group(kind)
    group.isHeavy = effort !== "key"
    group.isShort = effort === "short"
    group.join(pending, count, timeoutMillis)
  }

  /** Starts all gathered groups. */
  startAll(): void {
    const { key, scan, short } = this.gathering
    for (const kind of kinds) {
      this.startGathered(key, kind)
      this.startGathered(short, kind)
      this.startGathered(scan, kind)
    }
  }

  private startGathered(gathering: Gathering, kind: Kind): void {
    const group = gathering[kind]
    if (group === undefined) return
    gathering[kind] = undefined
    this.start(group)
  }

  private start(group: Group): void {
    const { kind } = group
    const { monitor } = this.options.batches
    const timeline = monitor.stopwatch.start()
    group.trace(timeline)
    const fiber = Effect.runForkWith(this.options.context)(this.admitted(group, timeline))
    fiber.addObserver((exit) => {
      monitor.finish(timeline, kind === "write" || kind === "transaction" ? kind : "read", group.operations)
      this.complete(group, exit)
    })
    Fiber.runIn(fiber, this.options.scope)
  }

  /** Sends the group when the budget has room for its results. */
  private admitted(group: Group, timeline: Timeline): Effect.Effect<ReadonlyArray<Operation.Result>, BackendError> {
    const { answerBytes, isHeavy, isShort, kind, timeoutMillis } = group
    const { budget, untilSent } = this.options.load
    if (kind === "write" || (!isHeavy && answerBytes === 0)) return this.send(group, timeoutMillis, timeline)
    if (kind !== "transaction") {
      const permit = isShort ? `short ${kind}` as const : kind
      return budget.withPermit(permit, timeoutMillis, (left) => this.send(group, left, timeline), untilSent)
    }
    // With only a short rest of its time, the outcome of a change would often be unknown.
    const half = Math.floor(timeoutMillis / 2)
    const inTurn = () =>
      budget.withPermit(kind, timeoutMillis - half, (left) => this.send(group, half + left, timeline), untilSent)
    return isHeavy ? inTurn() : budget.withRoom(answerBytes, () => this.send(group, timeoutMillis, timeline), inTurn)
  }

  private send(
    group: Group,
    timeoutMillis: number,
    timeline: Timeline
  ): Effect.Effect<ReadonlyArray<Operation.Result>> {
    const { batches, load } = this.options
    if (group.kind === "write" || group.kind === "transaction") {
      const { stamp } = group
      const options = { timeoutMillis, timeline, ...stamp === undefined ? {} : { session: stamp } }
      return group.kind === "write"
        ? batches.write(group.writes, options)
        : batches.transact(group.transactions, options)
    }
    const { consistency, ranges } = group
    if (group.hasReadingTransactions) {
      return batches.transact(group.transactions, { consistency, timeoutMillis, timeline })
    }
    if (group.isHeavy) return batches.read(ranges, { consistency, timeoutMillis, timeline })
    // Keys are read at once, with as much room for the reply as is free now.
    return batches.read(ranges, {
      consistency,
      timeoutMillis,
      timeline,
      answerBytesMax: group.allowance = load.allow()
    })
  }

  private complete(group: Group, exit: Exit.Exit<ReadonlyArray<Operation.Result>, BackendError>): void {
    const { completed, load, reply } = this.options
    const count = group.operations
    load.release(group.allowance)
    const results = Exit.isSuccess(exit) && exit.value.length === count
      ? exit.value
      : new Array<Operation.Result>(count).fill(failure(exit))
    const again = group.settle(results, reply)
    completed()
    if (again !== undefined && !load.isOver) this.start(again)
  }
}

/** It fails only for lack of room. After a defect, an interruption or a wrong number of results, it may have been appended. */
const failure = (exit: Exit.Exit<unknown, BackendError>): Operation.Failed => {
  const error = Exit.isFailure(exit) ? exit.cause.reasons.find(Cause.isFailReason)?.error : undefined
  return error === undefined
    ? { _tag: "Failed", reason: "Unknown", message: "this member broke off while it worked on this" }
    : { _tag: "Failed", reason: "Busy", message: error.message }
}
