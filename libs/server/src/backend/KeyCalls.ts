/**
 * Joins the single reads and writes of all HTTP connections. Those of one turn of the event loop become one group for
 * each user, with one fiber and one proposal or read barrier.
 */
import type { Memory, Status } from "@dkv/http2"
import { Kv } from "@dkv/kv"
import type { Access } from "@dkv/kv"
import { Bytes, Monotonic } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import type { RaftError } from "@dkv/raft"
import { Clock, Context, Effect, FiberSet, Layer, Result } from "effect"
import type { Fiber } from "effect"
import { setImmediate } from "node:timers"
import * as Limits from "../Limits.ts"
import { statusOf } from "../http/Failures.ts"

/** A call that waits for its result. */
export interface Waiter {
  /** Its operation is left out unless it was proposed already. */
  readonly isOver: boolean
  readonly exchange: { readonly account: Memory.Account }
  finish(status: Status.Status): void
}

export type Written = Operation.PutResult | Operation.DeleteResult | Operation.ComparedResult

export class KeyCalls extends Context.Service<KeyCalls, {
  readonly write: (op: Operation.Write, caller: Access.Caller, waiter: Waiter, done: (result: Written) => void) => void
  readonly get: (
    key: Uint8Array,
    consistency: Operation.Consistency,
    caller: Access.Caller,
    waiter: Waiter,
    done: (result: Operation.RangeResult) => void
  ) => void
}>()("@dkv/server/KeyCalls") {}

interface Item<Op, A> {
  readonly op: Op
  readonly waiter: Waiter
  readonly done: (result: A) => void
}

/** Mutable until the end of its turn. */
interface Group<Op, A> {
  readonly items: Array<Item<Op, A>>
  readonly caller: Access.Caller
  readonly consistency: Operation.Consistency
  bytes: number
}

type Outcome<A> = A | Operation.Invalid | Operation.Failed

/** The operation had no effect, and the next leader will take it. */
export const isBetweenLeaders = ({ reason }: RaftError): boolean =>
  reason === "Refused" || reason === "Lost" || reason === "NoLeader"

const busy = statusOf({ reason: "Busy", message: "too many calls wait on this member: try again later" })
const unread = statusOf({ reason: "Busy", message: "too many large values are on their way: read fewer at once" })

const mayReceive = ({ waiter }: { readonly waiter: Waiter }): boolean =>
  waiter.exchange.account.unsentBytes < Limits.answerBytesMax

/**
 * Returns a function that adds an operation to its group. `key` is the same for those that may share one. While
 * `busyCount` operations are under way, new ones collect for a moment, because a larger group costs hardly more.
 */
const grouping = Effect.fnUntraced(function*<Op, A extends Written | Operation.RangeResult>(
  busyCount: number,
  send: (
    ops: ReadonlyArray<Op>,
    group: Group<Op, A>,
    timeoutMillis: number
  ) => Effect.Effect<ReadonlyArray<Outcome<A>>, RaftError>
) {
  const fork = yield* FiberSet.makeRuntime()
  const clock = yield* Clock.Clock
  const now = (): number => Math.floor(Monotonic.millis(clock))
  let open = new Map<unknown, Group<Op, A>>()
  let heldBytes = 0
  let underWay = 0
  let timer: Fiber.Fiber<void> | undefined

  const run = Effect.fnUntraced(function*(group: Group<Op, A>) {
    const deadline = now() + Limits.apiTimeoutMillis
    let waiting = group.items
    let failure = unread
    let areLarge = false
    while ((waiting = waiting.filter(({ waiter }) => !waiter.isOver)).length > 0 && now() < deadline) {
      // Large values are read only as fast as their clients take them.
      const items = areLarge ? waiting.filter(mayReceive) : waiting
      const others = areLarge ? waiting.filter((item) => !mayReceive(item)) : []
      const sent = yield* Effect.result(send(items.map(({ op }) => op), group, Math.max(1, deadline - now())))
      if (Result.isFailure(sent)) {
        failure = statusOf(sent.failure)
        if (!isBetweenLeaders(sent.failure)) break
      } else {
        waiting = [...others, ...items.filter((item, at) => !settle(item, sent.success[at]!, group.caller))]
        areLarge = true
        if (items.length > 0) continue
      }
      yield* Effect.sleep(Limits.apiRetryMillis)
    }
    for (const { waiter } of waiting) waiter.finish(failure)
  }, (effect, group) =>
    effect.pipe(
      Effect.catchDefect((defect) => {
        const status = statusOf({ reason: "Unknown", message: "this member failed during the call: see its log" })
        for (const { waiter } of group.items) waiter.finish(status)
        return Effect.logError("a group of calls failed", defect)
      }),
      Effect.ensuring(Effect.sync(() => {
        heldBytes -= group.bytes
        underWay -= group.items.length
        if (open.size > 0) setImmediate(endTurn)
      }))
    ))

  const flush = (): void => {
    const groups = [...open.values()]
    // After `clear`, V8 would keep the calls until a full garbage collection.
    open = new Map()
    timer?.interruptUnsafe()
    timer = undefined
    for (const group of groups) {
      underWay += group.items.length
      fork(run(group))
    }
  }

  const endTurn = (): void => {
    if (underWay < busyCount) flush()
    else if (open.size > 0) timer ??= fork(Effect.map(Effect.sleep(Limits.apiCollectMillis), flush))
  }

  return (
    key: unknown,
    caller: Access.Caller,
    consistency: Operation.Consistency,
    size: number,
    item: Item<Op, A>
  ): void => {
    const bytes = size + Limits.apiCallOverheadBytes
    if (heldBytes + bytes > Limits.inflightBytesTotalMax) return item.waiter.finish(busy)
    let group = open.get(key)
    if (group === undefined) {
      if (open.size === 0) setImmediate(endTurn)
      open.set(key, group = { items: [], caller, consistency, bytes: 0 })
    }
    group.items.push(item)
    group.bytes += bytes
    heldBytes += bytes
    if (group.bytes >= Limits.apiGroupBytes) flush()
  }
})

/** Returns false if the result did not fit into the answer of its group. */
const settle = <Op, A extends Written | Operation.RangeResult>(
  { done, waiter }: Item<Op, A>,
  outcome: Outcome<A>,
  caller: Access.Caller
): boolean => {
  if (outcome._tag !== "Invalid" && outcome._tag !== "Failed") done(outcome)
  else if (outcome.reason === "AnswerTooLarge") return false
  else waiter.finish(statusOf(outcome, caller))
  return true
}

export const layer: Layer.Layer<KeyCalls, never, Kv.Kv> = Layer.effect(
  KeyCalls,
  Effect.gen(function*() {
    const kv = yield* Kv.Kv
    const write = yield* grouping<Operation.Write, Written>(
      Limits.apiBusyWrites,
      (ops, { caller }, timeoutMillis) => kv.write(ops, { caller, timeoutMillis })
    )
    const read = yield* grouping<Kv.RangeOp, Operation.RangeResult>(
      Infinity,
      (ops, { caller, consistency }, timeoutMillis) =>
        kv.read(ops, { caller, consistency, timeoutMillis, answerBytesMax: Limits.answerBytesMax })
    )
    return KeyCalls.of({
      write: (op, caller, waiter, done) =>
        write(caller, caller, "linearizable", op.key.length + ("value" in op ? op.value.length : 0), {
          op,
          waiter,
          done
        }),
      get: (key, consistency, caller, waiter, done) => {
        const op = { key, end: Bytes.empty, limit: 1, reverse: false }
        const kind = typeof consistency === "string" ? consistency : consistency.maxStalenessMillis
        read(caller === undefined ? kind : `${kind} ${caller}`, caller, consistency, key.length, { op, waiter, done })
      }
    })
  })
)

/** One of these calls as an effect. */
export const awaiting = <A>(
  exchange: Waiter["exchange"],
  call: (waiter: Waiter, done: (result: A) => void) => void
): Effect.Effect<A, Status.Status> =>
  Effect.callback((resume) => {
    const waiter = { isOver: false, exchange, finish: (status: Status.Status) => resume(Effect.fail(status)) }
    call(waiter, (result) => resume(Effect.succeed(result)))
    return Effect.sync(() => void (waiter.isOver = true))
  })
