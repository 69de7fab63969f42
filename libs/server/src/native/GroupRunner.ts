/**
 * Runs the batches of one connection. Batches that were read together form groups: one of writes, and one of reads for
 * each consistency. A group that reaches its limit starts, and the next one begins.
 *
 * Mutable; part of a `BatchConnection`.
 */
import type { Kv } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"
import { Monotonic } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import { Cause, Clock, Context, Effect, Exit, Fiber } from "effect"
import type { Scope } from "effect"
import { changeKindOf, Group, kindOf } from "./BatchGroup.ts"
import type { Kind, Pending, ReadKind } from "./BatchGroup.ts"
import type { ConnectionLoad } from "./ConnectionLoad.ts"
import type { Caller } from "../auth/Logins.ts"

export interface Options {
  readonly kv: Kv.Kv["Service"]
  readonly load: ConnectionLoad
  readonly context: Context.Context<never>
  readonly scope: Scope.Scope
  /** Who calls. Without it, the program itself. */
  readonly caller?: Caller | undefined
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
    const group = this.gather(kindOf(pending.consistency), pending, reads, timeoutMillis)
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

  /** The options of all calls. */
  private get asCaller(): Kv.CallerOption {
    const caller = this.options.caller?.()
    return caller === undefined ? {} : { caller }
  }

  private start(group: Group): void {
    const { consistency, isHeavy, kind, ranges } = group
    const effect: Effect.Effect<ReadonlyArray<Operation.Result>, RaftError> = kind === "write"
      ? this.propose(group, group.timeoutMillis)
      : kind === "transaction"
      ? isHeavy
        ? this.inTurn(kind, group, (timeoutMillis) => this.propose(group, timeoutMillis))
        : this.propose(group, group.timeoutMillis)
      : isHeavy
      ? this.inTurn(
        kind,
        group,
        (timeoutMillis) => this.options.kv.read(ranges, { consistency, timeoutMillis, ...this.asCaller })
      )
      : this.atOnce(group)
    const fiber = Effect.runForkWith(this.options.context)(effect)
    fiber.addObserver((exit) => this.complete(group, exit))
    Fiber.runIn(fiber, this.options.scope)
  }

  private propose(group: Group, timeoutMillis: number): Effect.Effect<ReadonlyArray<Operation.Result>, RaftError> {
    const { kv } = this.options
    const { stamp } = group
    const options = { timeoutMillis, ...stamp === undefined ? {} : { session: stamp }, ...this.asCaller }
    if (group.kind === "write") return kv.write(group.writes, options)
    const { transactions } = group
    return kv.transact?.(transactions, options) ?? Effect.succeed(transactions.map(() => noTransactions))
  }

  /** Reads keys at once, with as much room for the reply as is free now. */
  private atOnce(group: Group): Effect.Effect<ReadonlyArray<Operation.Result>, RaftError> {
    const { consistency, ranges, timeoutMillis } = group
    const answerBytesMax = group.allowance = this.options.load.allow()
    return this.options.kv.read(ranges, { consistency, timeoutMillis, answerBytesMax, ...this.asCaller })
  }

  /**
   * Runs a group whose reply may be large when there is room for it, on this connection and in the member. If there is
   * none before the timeout, it fails with `Busy`. `run` gets the rest of the timeout.
   */
  private inTurn(
    kind: ReadKind | "transaction",
    group: Group,
    run: (timeoutMillis: number) => Effect.Effect<ReadonlyArray<Operation.Result>, RaftError>
  ): Effect.Effect<ReadonlyArray<Operation.Result>, RaftError> {
    const { context, load } = this.options
    const clock = Context.get(context, Clock.Clock)
    const nowMillis = () => Monotonic.millis(clock)
    const askedAt = nowMillis()
    let isWaiting = true
    const begin = Effect.suspend(() => {
      isWaiting = false
      return run(Math.max(0, group.timeoutMillis - Math.floor(nowMillis() - askedAt)))
    })
    const late = Effect.andThen(
      Effect.sleep(group.timeoutMillis),
      Effect.suspend(() => isWaiting ? Effect.fail(noRoom) : Effect.never)
    )
    const turn = load.budget.scans[kind].withPermits(1)(Effect.andThen(load.budget.untilTaken, begin))
    return Effect.raceFirst(Effect.andThen(load.untilSent, turn), late)
  }

  private complete(group: Group, exit: Exit.Exit<ReadonlyArray<Operation.Result>, RaftError>): void {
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

const noTransactions: Operation.Invalid = {
  _tag: "Invalid",
  reason: "Unsupported",
  message: "this member's store has no transactions"
}

const noRoom = new RaftError({
  reason: "Busy",
  message: "this member has too many large reads to carry out; nothing was read or changed, try again later"
})

/** After a defect, an interruption or a wrong number of results, the group may or may not have been appended. */
const failure = (exit: Exit.Exit<unknown, RaftError>): Operation.Failed => {
  if (Exit.isFailure(exit)) {
    const error = exit.cause.reasons.find(Cause.isFailReason)?.error
    if (error !== undefined) return { _tag: "Failed", reason: error.reason, message: error.message }
  }
  return { _tag: "Failed", reason: "Unknown", message: "this member broke off while it worked on this" }
}
