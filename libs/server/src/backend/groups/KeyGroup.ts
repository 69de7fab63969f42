/** Calls that share one proposal or read barrier. A group waits for memory, is repeated between leaders, and hands out its results. */
import { Limits as WireLimits, type Operation } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Effect, Result } from "effect"
import type { Fiber } from "effect"
import { errorOf, type Failure } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import * as Demand from "../memory/Demand.ts"
import { cameShort, type Plan, planOf } from "../memory/ReadPlan.ts"
import { count, fail, isPiece, type KeyCall, type Route, waits } from "./KeyCall.ts"
import type { MemoryBudget } from "../memory/MemoryBudget.ts"
import type { Store } from "../parts/Parts.ts"
import * as Sizes from "../memory/Sizes.ts"

/** A call waits for memory, and reads its ranges, until its caller leaves at its deadline. Each of the two takes at most this time. */
const patienceMillis = Limits.batchTimeoutMillisMax

/** The ranges of a group. The results of so many scans always fit into one read. */
const rangesMax = { key: Infinity, short: 64, scan: 4 }

export interface Runtime {
  readonly store: Store
  readonly budget: MemoryBudget
  readonly now: () => number
  /** Takes a call whose answer had too little room. */
  readonly again: (call: KeyCall, refusal?: Operation.Invalid | Operation.Failed) => void
}

/** Mutable until it starts. */
export class KeyGroup {
  readonly route: Route
  readonly timeline: Timeline
  readonly calls: Array<KeyCall> = []
  /** The operation of each call, with the limit of this attempt. */
  readonly sent: Array<Operation.Operation> = []
  /** The memory of the requests. */
  bytes = 0
  answerBytes = 0
  /** Only of a group that changes nothing. */
  reading: Fiber.Fiber<void> | undefined

  constructor(route: Route, timeline: Timeline) {
    this.route = route
    this.timeline = timeline
  }

  fits({ answerBytes, effort }: Route, bytes: number): boolean {
    return this.answerBytes + answerBytes <= WireLimits.answerBoundsMax && this.bytes + bytes <= Limits.apiGroupBytes &&
      (this.sent[0]!._tag !== "Range" || this.calls.length < rangesMax[effort!])
  }

  add(call: KeyCall, sent: Operation.Operation, { answerBytes }: Route, bytes: number): void {
    if (call.span !== undefined) this.timeline.trace(call.span)
    this.calls.push(call)
    this.sent.push(sent)
    this.bytes += bytes
    this.answerBytes += answerBytes
    call.joined?.(this)
  }

  /** Call it when one of its calls is over without a result. A read stops with its last caller. */
  left(): void {
    if (!this.calls.some(waits)) this.reading?.interruptUnsafe()
  }
}

export const run = (group: KeyGroup, runtime: Runtime): Effect.Effect<void> => {
  const { answerBytes, calls, route, sent, timeline } = group
  const { answers } = runtime.budget
  const first = calls[0]!
  const connection = route.isApart ? first.connection : new AnyConnection(first.connection)
  const plan = route.effort === undefined ?
    { demand: { class: route.class, bytes: answerBytes, connection } } :
    planOf(answers, {
      ranges: sent.filter((one) => one._tag === "Range"),
      answerBytes,
      effort: route.effort,
      kind: Demand.readKindOf(first.consistency),
      connection,
      isRepeat: first.room === "full"
    })
  const admitted = answers.admit(plan.demand, patienceMillis, () => untilLed(group, runtime, plan))
  return Effect.catch(admitted, (failure) =>
    Effect.sync(() => {
      const error = errorOf(failure, first.user)
      timeline.enter("reply")
      for (const call of calls) if (waits(call)) fail(call, error)
    }))
}

/** Stands for the connections of a group that has several. None of them had much to send. */
class AnyConnection implements Demand.Connection {
  readonly unsentBytes = 0
  private readonly one: Demand.Connection | undefined

  constructor(one: Demand.Connection | undefined) {
    this.one = one
  }

  get serverUnsentBytes(): number {
    return this.one?.serverUnsentBytes ?? 0
  }
}

/** The one rule for repeats: the operations had no effect, and the next leader will take them. */
const isBetweenLeaders = ({ reason }: Failure): boolean =>
  reason === "Refused" || reason === "Lost" || reason === "NoLeader"

const untilLed = Effect.fnUntraced(function*(group: KeyGroup, runtime: Runtime, plan: Plan) {
  const { budget, now, store } = runtime
  const bytes = isPiece(group.sent[0]!) ? budget.answers.pieceBytes(plan.demand.connection) : plan.littleBytes
  const deadline = now() + Limits.apiTimeoutMillis
  while (true) {
    const calls = group.calls.filter(waits)
    if (calls.length === 0) return
    const sent = group.sent.filter((_, at) => waits(group.calls[at]!))
    const results = yield* Effect.result(send(store, group, sent, bytes, Math.max(1, Math.ceil(deadline - now()))))
    if (Result.isSuccess(results)) return yield* handOut(group, runtime, plan, calls, sent, results.success)
    if (!isBetweenLeaders(results.failure)) return yield* results.failure
    group.timeline.enter("election")
    yield* Effect.sleep(Limits.apiRetryMillis)
    if (now() >= deadline) return yield* results.failure
  }
})

const send = (
  store: Store,
  { calls, route, timeline }: KeyGroup,
  sent: ReadonlyArray<Operation.Operation>,
  answerBytesMax: number | undefined,
  timeoutMillis: number
): Effect.Effect<ReadonlyArray<Operation.Result>, RaftError> => {
  const { consistency, needsLogin, user: caller } = calls[0]!
  // All operations of a group are of one kind.
  const all = sent as ReadonlyArray<never>
  if (route.kind !== "read") {
    const options = { caller, needsLogin, timeoutMillis: timeFor(sent, timeoutMillis), timeline }
    return route.kind === "write" ? store.write(all, options) : store.transact(all, options)
  }
  const options = { caller, needsLogin, consistency, timeoutMillis, scanMillis: patienceMillis, timeline }
  return sent[0]!._tag === "Transaction"
    ? Effect.mapError(store.transact(all, options), ofRead)
    : store.read(all, answerBytesMax === undefined ? options : { ...options, answerBytesMax })
}

function* handOut(
  { route, timeline }: KeyGroup,
  { again, budget }: Runtime,
  plan: Plan,
  calls: ReadonlyArray<KeyCall>,
  sent: ReadonlyArray<Operation.Operation>,
  results: ReadonlyArray<Operation.Result>
): Effect.fn.Return<void> {
  timeline.enter("reply")
  for (let at = 0; at < calls.length; at++) {
    const call = calls[at]!
    const result = results[at]!
    if (!waits(call)) continue
    const { operation } = call
    if (operation._tag === "Range" && cameShort(plan, operation, result, at === 0)) again(call)
    else if (result._tag !== "Invalid" && result._tag !== "Failed") {
      if (route.effort !== "key" && Sizes.ofResult(result) > Limits.restLargeBytes) yield* budget.pace
      count(call, undefined)
      call.waiter.succeed(result)
    } else if (result.reason === "AnswerTooLarge" && sent[at] !== operation) again(call, result)
    else fail(call, errorOf(result, call.user))
  }
}

const timeFor = (changes: ReadonlyArray<Operation.Operation>, usualMillis: number): number =>
  changes.some(removesMany) ? Limits.apiRemovalMillis : usualMillis

const removesMany = (step: Operation.Operation | Operation.Step): boolean =>
  step._tag === "Transaction"
    ? step.success.some(removesMany) || step.failure.some(removesMany)
    : step._tag === "Revoke" || (step._tag === "Delete" && step.end.length > 0)

/** A witness sends a transaction that only reads through the log. Without an answer it can be repeated. */
const ofRead = (error: RaftError): RaftError =>
  error.reason === "Unknown"
    ? new RaftError({ reason: "NoLeader", message: "the leader has not answered the read: try again" })
    : error
