/**
 * Runs the batches of one connection. Batches that were read together form groups: one of writes, and one of reads for
 * each consistency. A group that reaches its limit starts, and the next one begins.
 *
 * Mutable; part of a `BatchConnection`.
 */
import type { Operation } from "@dkv/protocol"
import type { Timeline } from "@dkv/telemetry"
import { Cause, Effect, Exit, Fiber } from "effect"
import type { Context, Scope } from "effect"
import type { Batches } from "../backend/Batches.ts"
import { readKindOf } from "../backend/MemoryBudget.ts"
import type { BackendError } from "../BackendError.ts"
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

export class GroupRunner {
  private readonly options: Options
  /** The groups that batches join while they are read. They start when all bytes of the read are decoded. */
  private readonly gathering: Record<Kind, Group | undefined> = {
    write: undefined,
    transaction: undefined,
    linearizable: undefined,
    bounded: undefined,
    stale: undefined
  }

  constructor(options: Options) {
    this.options = options
  }

  /** Adds a batch to the groups that its operations belong to. */
  add(pending: Pending, hasScans: boolean, timeoutMillis: number): void {
    const reads = pending.operations.length - pending.writes
    if (pending.writes > 0) this.gather(changeKindOf(pending.operations), pending, pending.writes, timeoutMillis)
    if (reads === 0) return
    const group = this.gather(readKindOf(pending.consistency), pending, reads, timeoutMillis)
    if (hasScans) group.isHeavy = true
  }

  private gather(kind: Kind, pending: Pending, count: number, timeoutMillis: number): Group {
    if (this.gathering[kind]?.fits(pending, count) === false) this.startGathered(kind)
    const group = this.gathering[kind] ??= new Group(kind)
    group.join(pending, count, timeoutMillis)
    return group
  }

  /** Starts all gathered groups. */
  startAll(): void {
    this.startGathered("write")
    this.startGathered("transaction")
    this.startGathered("linearizable")
    this.startGathered("bounded")
    this.startGathered("stale")
  }

  private startGathered(kind: Kind): void {
    const group = this.gathering[kind]
    if (group === undefined) return
    this.gathering[kind] = undefined
    this.start(group)
  }

  private start(group: Group): void {
    const { isHeavy, kind, timeoutMillis } = group
    const { batches: { monitor }, load } = this.options
    const timeline = monitor.stopwatch.start()
    group.trace(timeline)
    const effect = isHeavy && kind !== "write"
      ? load.budget.withPermit(kind, timeoutMillis, (left) => this.send(group, left, timeline), load.untilSent)
      : this.send(group, timeoutMillis, timeline)
    const fiber = Effect.runForkWith(this.options.context)(effect)
    fiber.addObserver((exit) => {
      monitor.finish(timeline, kind === "write" || kind === "transaction" ? kind : "read", group.operations)
      this.complete(group, exit)
    })
    Fiber.runIn(fiber, this.options.scope)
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
