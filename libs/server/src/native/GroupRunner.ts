/**
 * Runs the batches of one connection. Batches that were read together form groups: one of writes, and one of reads for
 * each consistency. Heavy batches form other groups than light ones. A group that reaches its limit starts, and the next one begins.
 *
 * Mutable; part of a `BatchConnection`.
 */
import type { BatchRequest, Operation } from "@dkv/protocol"
import type { Timeline } from "@dkv/telemetry"
import { Cause, Effect, Exit, Fiber } from "effect"
import type { Context, Scope } from "effect"
import type { Batches } from "../backend/keys/Batches.ts"
import * as Demand from "../backend/memory/Demand.ts"
import { planOf } from "../backend/memory/ReadPlan.ts"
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
    if (reads > 0) this.gather(Demand.readKindOf(consistency), effort, pending, reads, timeoutMillis)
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
    const group = gathering[kind] ??= new Group(kind, effort)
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
    const fiber = Effect.runForkWith(this.options.context)(this.send(group, timeline))
    fiber.addObserver((exit) => {
      monitor.finish(timeline, kind === "write" || kind === "transaction" ? kind : "read", group.operations)
      this.complete(group, exit)
    })
    Fiber.runIn(fiber, this.options.scope)
  }

  /** Sends the group when the budget has room for its results. */
  private send(group: Group, timeline: Timeline): Effect.Effect<ReadonlyArray<Operation.Result>, BackendError> {
    const { answerBytes, consistency, effort, kind, stamp, timeoutMillis } = group
    const { batches, load: connection } = this.options
    const { answers } = connection.budget
    if (kind === "write" || kind === "transaction") {
      const options = { timeoutMillis, timeline, ...stamp === undefined ? {} : { session: stamp } }
      if (kind === "write") return batches.write(group.writes, options)
      const demand = { class: Demand.changes(group.answerBytesOfOne), bytes: answerBytes, connection }
      // With only a short rest of its time, the outcome of a change would often be unknown.
      return answers.admit(
        demand,
        Math.ceil(timeoutMillis / 2),
        (waited) => batches.transact(group.transactions, { ...options, timeoutMillis: timeoutMillis - waited })
      )
    }
    const { hasReadingTransactions, isRepeat, ranges } = group
    const { demand, littleBytes } = group.plan = planOf(answers, {
      ranges,
      answerBytes,
      effort,
      kind,
      connection,
      isRepeat
    })
    return answers.admit(demand, timeoutMillis, (waited) => {
      const options = { consistency, timeoutMillis: timeoutMillis - waited, timeline }
      return hasReadingTransactions
        ? batches.transact(group.transactions, options)
        : batches.read(ranges, littleBytes === undefined ? options : { ...options, answerBytesMax: littleBytes })
    })
  }

  private complete(group: Group, exit: Exit.Exit<ReadonlyArray<Operation.Result>, BackendError>): void {
    const { completed, load, reply } = this.options
    const count = group.operations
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
