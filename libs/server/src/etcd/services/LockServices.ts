/** The services `Lock` and `Election`, on the same keys as the recipes of every client. */
import { Status } from "@dkv/http2"
import { Bytes, LeaseId } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Election, type LeaderKey, Lock } from "@dkv/protocol/internal/etcd"
import { Deferred, Effect, Exit, Fiber, Stream } from "effect"
import type { Calls } from "../../backend/Backend.ts"
import { type Keys, transactionOf } from "../../backend/keys/Keys.ts"
import type { Held } from "../../backend/locks/Locks.ts"
import { type BackendError, isTemporary } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import { type Call, decode, type Fault, type Gateway, type Method, needsLeader, run } from "../Gateway.ts"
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
    gateway.method(observe, (call, bytes, caller) =>
      run(
        call,
        Effect.flatMap(decode(observe.input, bytes), ({ name }) =>
          Stream.runForEach(
            holdersOf(gateway.callsOf(call, call.peer.lasting(caller)), call, name),
            (held) => call.send(encodeHolder(held))
          ))
      ))
  ]
}

/** Waits for the lock. As in etcd, a call that is cancelled leaves the queue, and a call without a lease gets one. */
const take = Effect.fnUntraced(function*(
  { keys, leases, locks }: Calls,
  call: Call,
  { lease: given, name, value }: { readonly name: Uint8Array; readonly lease: bigint; readonly value: Uint8Array }
): Effect.fn.Return<Operation.KeyValue, Fault> {
  const lease = given === 0n ? (yield* leases.grant(Limits.etcdSessionMillis)).id : LeaseId.normal(given)
  const waiting = Deferred.makeUnsafe<Operation.KeyValue>()
  const onWait = (own: Operation.KeyValue): void => {
    call.markLasting()
    Deferred.doneUnsafe(waiting, Effect.succeed(own))
  }
  // Both fibers outlast the call, and do not hold up a member that stops.
  return yield* Effect.acquireUseRelease(
    Effect.forkDetach(
      locks.take({ name, lease, value }, { waitMillis: Infinity, onWait, onLongSearch: () => call.markLasting() })
    ),
    Fiber.join,
    (taking, exit) =>
      Exit.hasInterrupts(exit)
        ? Effect.forkDetach(leave(keys, taking, waiting), { startImmediately: true })
        : Effect.void
  ).pipe(
    Effect.mapError((error): Fault =>
      error.reason === "NotFound" ? Status.make("Unknown", "mutex: session is expired") : error
    )
  )
})

/** Deletes the key of a cancelled call as soon as it is known. Else it would block the lock for as long as its lease is renewed. */
const leave = Effect.fnUntraced(
  function*(
    keys: Keys,
    taking: Fiber.Fiber<Operation.KeyValue, BackendError>,
    waiting: Deferred.Deferred<Operation.KeyValue>
  ) {
    const hasWaited = yield* Deferred.isDone(waiting)
    const { key, modRevision, version } = yield* Effect.raceFirst(Deferred.await(waiting), Fiber.join(taking))
    yield* Fiber.interrupt(taking)
    // The key stays if another call with this lease has put it: later, or before a put that was already cancelled.
    if (hasWaited || version === 1) yield* keys.run({ _tag: "CompareAndDelete", key, expected: modRevision })
  },
  Effect.catch(({ message }) =>
    Effect.logWarning(`a cancelled call may keep its place at a lock until its lease ends: ${message}`)
  )
)

/** As in etcd, the stream outlasts a time without a leader, unless the call needs one. */
const holdersOf = ({ locks }: Calls, call: Call, name: Uint8Array): Stream.Stream<Held, BackendError> => {
  if (needsLeader(call)) return locks.holders(name)
  const pause = Stream.fromEffectDrain(Effect.sleep(Limits.lockRetryMillis))
  return locks.holders(name).pipe(
    Stream.catchIf((error) => isTemporary(error) && error.reason !== "Witness", () => pause),
    Stream.forever,
    Stream.changesWith((one, other) => one.holder.modRevision === other.holder.modRevision)
  )
}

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
