/** The services `Lock` and `Election`, on the same keys as the recipes of every client. */
import { Status } from "@dkv/http2"
import { Bytes, LeaseId } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Election, type LeaderKey, Lock } from "@dkv/protocol/internal/etcd"
import { Effect, Stream } from "effect"
import type { Calls } from "../../backend/Backend.ts"
import { transactionOf } from "../../backend/Keys.ts"
import type { Held } from "../../backend/Locks.ts"
import * as Limits from "../../Limits.ts"
import { type Call, decode, type Fault, type Gateway, type Method, run } from "../Gateway.ts"
import * as Responses from "../wire/Responses.ts"

const end = Bytes.empty
const noLeaderKey = Status.make("Unknown", "\"leader\" field must be provided")

export const methods = (gateway: Gateway): ReadonlyArray<Method> => {
  const written = ({ revision }: { readonly revision: number }) => {
    gateway.acknowledge(revision)
    return { revision }
  }
  const encodeHolder = ({ holder, revision }: Held): Uint8Array =>
    Responses.withHeader(gateway.sender, revision, Responses.keys(2, [holder]))
  const { campaign, leader, observe, proclaim, resign } = Election.method
  return [
    gateway.unary(
      Lock.method.lock,
      ({ lease, name }, calls, call) =>
        Effect.map(take(calls, call, { name, lease, value: Bytes.empty }), ({ key }) => ({ key }))
    ),
    gateway.unary(
      Lock.method.unlock,
      ({ key }, { keys }) => Effect.map(keys.run({ _tag: "Delete", key, end }), written)
    ),
    gateway.unary(
      campaign,
      (request, calls, call) =>
        Effect.map(take(calls, call, request), ({ createRevision, key, lease, wideLease }) => ({
          leader: { name: request.name, key, rev: BigInt(createRevision), lease: BigInt(wideLease ?? lease) }
        }))
    ),
    gateway.unary(
      proclaim,
      Effect.fnUntraced(function*({ leader, value }, calls) {
        const result = yield* asLeader(calls, leader, (key) => ({ _tag: "Put", key, value, keepLease: true }))
        return result.succeeded ? written(result) : yield* Effect.fail(Status.make("Unknown", "election: not leader"))
      })
    ),
    gateway.unary(
      resign,
      ({ leader }, calls) => Effect.map(asLeader(calls, leader, (key) => ({ _tag: "Delete", key, end })), written)
    ),
    gateway.method(leader, (call, bytes, caller) =>
      run(
        call,
        Effect.gen(function*() {
          const { name } = yield* decode(leader.input, bytes)
          const holder = yield* Effect.mapError(
            gateway.callsOf(call, caller).locks.holder(name),
            (error): Fault => error.reason === "NotFound" ? Status.make("Unknown", "election: no leader") : error
          )
          call.reply(encodeHolder({ holder, revision: yield* gateway.revision }))
        })
      )),
    gateway.method(
      observe,
      (call, bytes, caller) =>
        run(
          call,
          Effect.flatMap(decode(observe.input, bytes), ({ name }) =>
            Stream.runForEach(
              gateway.callsOf(call, call.peer.lasting(caller)).locks.holders(name),
              (held) => call.send(encodeHolder(held))
            ))
        )
    )
  ]
}

/** Waits for the lock. As in etcd, a call that is cancelled leaves the queue, and a call without a lease gets one. */
const take = Effect.fnUntraced(function*(
  { keys, leases, locks }: Calls,
  call: Call,
  { lease: given, name, value }: { readonly name: Uint8Array; readonly lease: bigint; readonly value: Uint8Array }
): Effect.fn.Return<Operation.KeyValue, Fault> {
  const lease = given === 0n ? (yield* leases.grant(Limits.etcdSessionMillis)).id : LeaseId.normal(given)
  let waiting: Operation.KeyValue | undefined
  const onWait = (own: Operation.KeyValue): void => {
    waiting = own
    call.markLasting()
  }
  // If the client has repeated the call at another member, the key has a newer revision, and stays.
  const leave = ({ key, modRevision }: Operation.KeyValue) =>
    Effect.catch(
      keys.run({ _tag: "CompareAndDelete", key, expected: modRevision }),
      ({ message }) => Effect.logWarning(`a cancelled call keeps its place at a lock until its lease ends: ${message}`)
    )
  return yield* locks.take({ name, lease, value }, { waitMillis: Infinity, onWait }).pipe(
    Effect.onInterrupt(() => waiting === undefined ? Effect.void : leave(waiting)),
    Effect.mapError((error): Fault =>
      error.reason === "NotFound" ? Status.make("Unknown", "mutex: session is expired") : error
    )
  )
})

/** Changes the key of a leader if it is still the one that has won. */
const asLeader = (
  { keys }: Calls,
  leader: LeaderKey | undefined,
  change: (key: Uint8Array) => Operation.Change
): Effect.Effect<Operation.TransactionResult, Fault> => {
  if (leader === undefined) return Effect.fail(noLeaderKey)
  const { key, rev } = leader
  const expected = rev > 0n ? Math.min(Number(rev), Number.MAX_SAFE_INTEGER) : Number.MAX_SAFE_INTEGER
  const isOwn: Operation.Condition = { key, end, target: "createRevision", relation: "=", expected }
  return keys.run(transactionOf({ conditions: [isOwn], success: [change(key)] }))
}
