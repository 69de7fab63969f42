/** Collects the calls of one kind into groups, sends each group, repeats it between leaders, and hands out its results. */
import type { Operation } from "@dkv/protocol"
import type { RaftError } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Effect, Result } from "effect"
import type { Fiber, Tracer } from "effect"
import { setImmediate } from "node:timers"
import { type BackendError, errorOf, type Failure, refuse } from "../BackendError.ts"
import * as Limits from "../Limits.ts"
import type { Account, MemoryBudget, ScanKind } from "./MemoryBudget.ts"
import { cancelled, type Counter, type GroupKind, type Monitor } from "./Monitor.ts"
import * as Sizes from "./Sizes.ts"

export type Success = Exclude<Operation.Result, Operation.Invalid | Operation.Failed>

/** A call that waits for its result. It gets exactly one of the two, unless it is over. */
export interface Waiter<A = Success> {
  /** Its operation is left out unless it was proposed already. */
  readonly isOver: boolean
  succeed(result: A): void
  fail(error: BackendError): void
}

/** The connection that a call came on. */
export interface Connection {
  /** Bytes of answers that its client has not received. */
  readonly unsentBytes: number
}

export interface Item {
  readonly operation: Operation.Operation
  readonly consistency: Operation.Consistency
  readonly user: string | undefined
  readonly connection: Connection | undefined
  readonly waiter: Waiter
  /** Undefined once the call is counted. */
  counter: Counter | undefined
  readonly span: Tracer.Span | undefined
  /** Called with the group of each attempt. */
  readonly joined: ((group: Group) => void) | undefined
  /** Of a transaction with a limit for its result: makes the next attempt, after it has exceeded that, or the limit was refused. */
  readonly again?: (isExceeded: boolean) => void
}

const count = (item: Item, reason: string | undefined): void => {
  item.counter?.end(reason, item.span)
  item.counter = undefined
}

const fail = (item: Item, error: BackendError): void => {
  count(item, error.reason)
  item.waiter.fail(error)
}

/** How the groups of one kind of operation are made and sent. */
export interface Kind {
  /** While this many calls are under way, new ones collect for a moment, because a larger group costs hardly more. */
  readonly busyCount: number
  /**
   * The calls of a group weigh at most `weightMax` together. A heavier one is a group of its own.
   * The weight of a transaction is the most bytes that its result can have.
   */
  readonly weightOf: (operation: Operation.Operation) => number
  readonly weightMax: number
  readonly name: GroupKind
  /** The same for calls that may share a group. */
  readonly keyOf: (item: Item) => unknown
  /** If the results may be large, which permit of the budget a group needs. */
  readonly permitOf: (item: Item) => ScanKind | undefined
  readonly send: (
    operations: ReadonlyArray<never>,
    first: Item,
    timeoutMillis: number,
    timeline: Timeline
  ) => Effect.Effect<ReadonlyArray<Operation.Result>, RaftError>
}

/** Mutable until it starts. */
export class Group {
  readonly items: Array<Item> = []
  bytes = 0
  weight = 0
  /** Only of a group that changes nothing. */
  reading: Fiber.Fiber<void> | undefined
  readonly timeline: Timeline

  constructor(timeline: Timeline) {
    this.timeline = timeline
  }

  /** Call it when one of its calls is over without a result. A read stops with its last caller. */
  left(): void {
    if (this.items.every(({ waiter }) => waiter.isOver)) this.reading?.interruptUnsafe()
  }
}

export interface Runtime {
  readonly budget: MemoryBudget
  readonly account: Account
  readonly monitor: Monitor
  readonly now: () => number
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
}

const busy = refuse("Busy", "too many calls wait on this member: try again later")
const unread = refuse("Busy", "too many large values are on their way: read fewer at once")
const broken = refuse("Unknown", "this member failed during the call: see its log")

/** Mutable. */
export class Lane {
  private readonly kind: Kind
  private readonly runtime: Runtime
  private open = new Map<unknown, Group>()
  private underWay = 0
  /** Calls that are collected or under way. */
  size = 0
  private timer: Fiber.Fiber<void> | undefined

  constructor(kind: Kind, runtime: Runtime) {
    this.kind = kind
    this.runtime = runtime
  }

  add(item: Item): void {
    const { account, budget, monitor } = this.runtime
    if (!budget.mayRead(account)) return fail(item, busy)
    const bytes = Sizes.ofOperation(item.operation) + Limits.apiCallOverheadBytes
    const weight = this.kind.weightOf(item.operation)
    const key = this.kind.keyOf(item)
    const present = this.open.get(key)
    const fits = present !== undefined && present.weight + weight <= this.kind.weightMax &&
      present.bytes + bytes <= Limits.apiGroupBytes
    const group = fits ? present : new Group(monitor.stopwatch.start())
    if (item.span !== undefined) group.timeline.trace(item.span)
    group.items.push(item)
    item.joined?.(group)
    this.size++
    group.bytes += bytes
    group.weight += weight
    budget.hold(account, account.held + bytes)
    if (fits) return
    if (this.open.size === 0) setImmediate(this.endTurn)
    this.open.set(key, group)
    if (present !== undefined) this.start(present)
  }

  private readonly endTurn = (): void => {
    if (this.underWay < this.kind.busyCount) this.startAll()
    else if (this.open.size > 0) {
      this.timer ??= this.runtime.fork(Effect.map(Effect.sleep(Limits.apiCollectMillis), () => this.startAll()))
    }
  }

  private startAll(): void {
    const groups = this.open
    // After `clear`, V8 would keep the calls until a full garbage collection.
    this.open = new Map()
    this.timer?.interruptUnsafe()
    this.timer = undefined
    for (const group of groups.values()) this.start(group)
  }

  private start(group: Group): void {
    const { account, budget, fork, monitor } = this.runtime
    this.underWay += group.items.length
    const fiber = fork(Effect.catchDefect(run(this.kind, this.runtime, group), (defect) => {
      for (const item of group.items) if (waits(item)) fail(item, broken)
      return Effect.logError("a group of calls failed", defect)
    }))
    if (this.kind.name === "read") group.reading = fiber
    fiber.addObserver(() => {
      monitor.finish(group.timeline, this.kind.name, group.items.length)
      for (const item of group.items) count(item, cancelled)
      this.underWay -= group.items.length
      this.size -= group.items.length
      budget.hold(account, account.held - group.bytes)
      if (this.open.size > 0) setImmediate(this.endTurn)
    })
  }
}

/** The one rule for repeats: the operations had no effect, and the next leader will take them. */
const isBetweenLeaders = ({ reason }: Failure): boolean =>
  reason === "Refused" || reason === "Lost" || reason === "NoLeader"

const waits = ({ waiter }: Item): boolean => !waiter.isOver

const mayReceive = ({ connection }: Item): boolean => (connection?.unsentBytes ?? 0) < Limits.answerBytesMax

const run = Effect.fnUntraced(function*(kind: Kind, { budget, now }: Runtime, group: Group) {
  const { items: all, timeline } = group
  const deadline = now() + Limits.apiTimeoutMillis
  let waiting = all
  let failure = unread
  let areLarge = false
  while ((waiting = waiting.filter(waits)).length > 0 && now() < deadline) {
    // Large values are read only as fast as their clients take them.
    const items = areLarge ? waiting.filter(mayReceive) : waiting
    const others = areLarge ? waiting.filter((item) => !mayReceive(item)) : []
    const leftMillis = Math.ceil(deadline - now())
    const cut = yield* Effect.result(admitted(kind, budget, group, items, leftMillis))
    if (Result.isFailure(cut)) {
      failure = errorOf(cut.failure, all[0]!.user)
      if (!isBetweenLeaders(failure)) break
      timeline.enter("election")
    } else {
      waiting = [...others, ...cut.success]
      areLarge = true
      if (items.length > 0) continue
    }
    yield* Effect.sleep(Limits.apiRetryMillis)
  }
  timeline.enter("reply")
  for (const item of waiting) if (waits(item)) fail(item, failure)
})

/** Makes an attempt for some calls of a group, when the budget has room for their results. */
const admitted = (
  kind: Kind,
  budget: MemoryBudget,
  { items: all, timeline, weight }: Group,
  items: ReadonlyArray<Item>,
  leftMillis: number
): Effect.Effect<ReadonlyArray<Item>, Failure> => {
  const paced = (millis: number) => attempt(kind, items.filter(waits), millis, timeline, budget.pace)
  const inTurn = (permit: ScanKind) =>
    // With only the rest of its time, the outcome of a change would often be unknown.
    budget.withPermit(permit, leftMillis, (millis) => paced(kind.name === "read" ? millis : leftMillis))
  const permit = kind.permitOf(all[0]!)
  if (permit !== undefined) return inTurn(permit)
  return kind.name === "transaction" && weight > 0
    ? budget.withRoom(weight, () => paced(leftMillis), () => inTurn("transaction"))
    : attempt(kind, items, leftMillis, timeline)
}

/** Returns the reads whose results did not fit behind those before them. Each large result waits for `pace`. */
const attempt = Effect.fnUntraced(function*(
  { send }: Kind,
  items: ReadonlyArray<Item>,
  timeoutMillis: number,
  timeline: Timeline,
  pace?: Effect.Effect<void>
): Effect.fn.Return<ReadonlyArray<Item>, RaftError> {
  if (items.length === 0) return items
  const operations = items.map(({ operation }) => operation as never)
  const results = yield* send(operations, items[0]!, Math.max(1, timeoutMillis), timeline)
  timeline.enter("reply")
  const cut: Array<Item> = []
  for (let at = 0; at < items.length; at++) {
    const item = items[at]!
    const result = results[at]!
    if (!waits(item)) continue
    if (result._tag !== "Invalid" && result._tag !== "Failed") {
      if (pace !== undefined && Sizes.ofResult(result) > Limits.restLargeBytes) yield* pace
      count(item, undefined)
      item.waiter.succeed(result)
    } else if (item.operation._tag === "Range" && at > 0 && result.reason === "AnswerTooLarge") cut.push(item)
    else if (item.again !== undefined && result.reason === "AnswerTooLarge") {
      item.counter = undefined
      item.again(result._tag === "Invalid")
    } else fail(item, errorOf(result, item.user))
  }
  return cut
})
