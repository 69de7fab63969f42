/** What the handlers of `/v1` can do in the name of the present request. */
import { Status } from "@dkv/http2"
import type { Kv } from "@dkv/kv"
import { Operation } from "@dkv/protocol"
import type { Watch } from "@dkv/protocol"
import type { RaftError } from "@dkv/raft"
import { Context, Effect, Schedule } from "effect"
import type { Scope, Semaphore } from "effect"
import type * as AdminCalls from "../api/AdminCalls.ts"
import { noData, statusOf } from "../api/Failures.ts"
import { isBetweenLeaders, type KeyCalls, type Written } from "../api/KeyCalls.ts"
import type { RestCall } from "../api/RestCall.ts"
import * as RestKeys from "../api/RestKeys.ts"
import * as Target from "../api/Target.ts"
import * as Limits from "../Limits.ts"
import type { Caller } from "../Logins.ts"

export class Asking extends Context.Service<Asking, {
  readonly call: RestCall
  readonly caller: Caller
  /** The key or the name of the lock in the path. */
  readonly key: Uint8Array
  readonly kv: Kv.Kv["Service"]
  readonly keys: KeyCalls["Service"]
  readonly admin: AdminCalls.AdminCalls["Service"]
  /** For calls with large results. Stale reads have their own, because they must work without a majority. */
  readonly turns: Readonly<Record<"stale" | "confirmed" | "encoding", Semaphore.Semaphore>>
}>()("@dkv/server/Asking") {}

export type Asked<A> = Effect.Effect<A, Status.Status, Asking>

const timeoutMillis = Limits.apiTimeoutMillis

export const sizeOf = (kvs: ReadonlyArray<Operation.KeyValue>): number =>
  kvs.reduce((bytes, { key, value }) => bytes + key.length + value.length + Limits.operationOverheadBytes, 0)

/** Waits for a turn of the event loop. Many large results in one turn would delay the heartbeats of raft. */
export const pace = (encoding: Semaphore.Semaphore): Effect.Effect<void> => encoding.withPermit(Effect.sleep(1))

export const parameter = (name: string): Asked<Uint8Array | undefined> =>
  Asking.use(({ call }) => Effect.fromResult(Target.parameter(call.target, name)))

export const admin = <N extends AdminCalls.Name>(
  name: N,
  payload: AdminCalls.Payload<N>
): Asked<AdminCalls.Success<N>> => Asking.use(({ admin, call }) => admin.call(call, name, payload))

export const write = (operation: Operation.Write): Asked<Written> =>
  Asking.use(({ call, keys }) => RestKeys.write(keys, call, operation))

export const read = (
  range: Operation.Range,
  consistency: Operation.Consistency = "linearizable"
): Asked<Operation.RangeResult> =>
  Asking.use(({ caller, kv, turns }) =>
    inTurn(
      consistency === "stale" ? turns.stale : turns.confirmed,
      only<Operation.RangeResult>(caller, () => kv.read([range], { caller: caller(), consistency, timeoutMillis }))
        .pipe(
          Effect.tap(({ kvs }) => sizeOf(kvs) > Limits.restLargeBytes ? pace(turns.encoding) : Effect.void)
        )
    )
  )

export const transact = (parts: Partial<Operation.Transaction>): Asked<Operation.TransactionResult> =>
  Asking.use(({ caller, kv: { transact }, turns }) => {
    if (transact === undefined) return Effect.fail(noData)
    const transaction: Operation.Transaction = {
      _tag: "Transaction",
      conditions: [],
      success: [],
      failure: [],
      ...parts
    }
    const done = only<Operation.TransactionResult>(
      caller,
      () => transact([transaction], { caller: caller(), timeoutMillis })
    )
    return Operation.returnsKeys(transaction) ? inTurn(turns.confirmed, done) : done
  })

/** Begins a watch, and returns the effect that waits for its next deliveries. */
export const watch = Effect.fnUntraced(function*(watch: Omit<Watch.Watch, "id">): Effect.fn.Return<
  Effect.Effect<ReadonlyArray<Watch.Delivery>, Status.Status>,
  Status.Status,
  Asking | Scope.Scope
> {
  const { call, caller, kv: { watches } } = yield* Asking
  if (watches?.openFor === undefined) return yield* Effect.fail(noData)
  call.markLasting()
  const line = yield* Effect.mapError(watches.openFor(caller, { needsLeader: true }), statusOf)
  yield* Effect.mapError(line.begin([{ id: 1, ...watch }], { timeoutMillis }), statusOf)
  return Effect.mapError(line.next, statusOf)
})

const crowded = Status.make("Unavailable", "too many calls with large results wait on this member: try again later")

/** Only the wait for the turn has a timeout here, so nothing was changed if it passes. */
const inTurn = <A>(
  turns: Semaphore.Semaphore,
  effect: Effect.Effect<A, Status.Status>
): Effect.Effect<A, Status.Status> =>
  Effect.suspend(() => {
    let hasTurn = false
    return Effect.raceFirst(
      turns.withPermit(Effect.andThen(Effect.sync(() => hasTurn = true), effect)),
      Effect.flatMap(Effect.sleep(timeoutMillis), () => hasTurn ? Effect.never : Effect.fail(crowded))
    )
  })

const untilNextLeader = Schedule.spaced(Limits.apiRetryMillis).pipe(Schedule.upTo({ duration: timeoutMillis / 2 }))

/** The result of a group of one. */
const only = <A extends Operation.RangeResult | Operation.TransactionResult>(
  caller: Caller,
  send: () => Effect.Effect<ReadonlyArray<A | Operation.Invalid | Operation.Failed>, RaftError>
): Effect.Effect<A, Status.Status> =>
  Effect.suspend(send).pipe(
    // `NoLeader` comes only after the whole timeout.
    Effect.retry({
      while: (error) => isBetweenLeaders(error) && error.reason !== "NoLeader",
      schedule: untilNextLeader
    }),
    Effect.mapError(statusOf),
    Effect.flatMap((results) => {
      const result = results[0]!
      return result._tag === "Invalid" || result._tag === "Failed"
        ? Effect.fail(statusOf(result, caller()))
        : Effect.succeed(result)
    })
  )
