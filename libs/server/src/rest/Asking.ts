/** What the handlers of `/v1` can do in the name of the present request. */
import { Status } from "@dkv/http2"
import type { Kv } from "@dkv/kv"
import { Operation } from "@dkv/protocol"
import type { Watch } from "@dkv/protocol"
import { Context, Effect } from "effect"
import type { Scope, Semaphore } from "effect"
import type * as AdminCalls from "../http/AdminCalls.ts"
import { invalid, noData, statusOf } from "../http/Failures.ts"
import type { KeyCalls, Written } from "../backend/KeyCalls.ts"
import type { RestCall } from "../http/RestCall.ts"
import * as RestKeys from "../http/RestKeys.ts"
import * as SingleCalls from "../backend/SingleCalls.ts"
import * as Target from "../http/Target.ts"
import * as Limits from "../Limits.ts"
import type { Caller } from "../auth/Logins.ts"

export class Asking extends Context.Service<Asking, {
  readonly call: RestCall
  readonly caller: Caller
  /** The key or the name of the lock in the path. */
  readonly key: Uint8Array
  /** The value is the whole body of the request or of the answer. */
  readonly isRaw: boolean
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

/** The bytes in the parameter `name` or `nameBase64` of the query. */
export const parameter = Effect.fnUntraced(
  function*(name: string): Effect.fn.Return<Uint8Array | undefined, Status.Status, Asking> {
    const { target } = (yield* Asking).call
    const plain = yield* Effect.fromResult(Target.parameter(target, name))
    const encoded = yield* Effect.fromResult(Target.parameter(target, `${name}Base64`))
    if (encoded === undefined) return plain
    if (plain !== undefined) return yield* Effect.fail(invalid(`give ${name} or ${name}Base64, not both`))
    // A `+` that was not percent-encoded has become a blank.
    return Target.fromBase64(encoded.toString("latin1").replaceAll(" ", "+")) ??
      (yield* Effect.fail(invalid(`the parameter ${name}Base64 must be base64. Example: ?${name}Base64=aGk=`)))
  }
)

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
      SingleCalls.read(kv, caller, range, consistency).pipe(
        Effect.tap(({ kvs }) => sizeOf(kvs) > Limits.restLargeBytes ? pace(turns.encoding) : Effect.void)
      )
    )
  )

export const transact = (parts: Partial<Operation.Transaction>): Asked<Operation.TransactionResult> =>
  Asking.use(({ caller, kv, turns }) => {
    const transaction: Operation.Transaction = {
      _tag: "Transaction",
      conditions: [],
      success: [],
      failure: [],
      ...parts
    }
    const done = SingleCalls.transact(kv, caller, transaction)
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
