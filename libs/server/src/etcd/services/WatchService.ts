/** The service `Watch` (etcd's `v3rpc/watch.go`): the requests of a stream. `Watchers` has the responses. */
import { KeyBounds } from "@dkv/protocol"
import { Watch, type WatchCreateRequest, WatchCreateRequest_FilterType } from "@dkv/protocol/internal/etcd"
import { Deferred, Effect, Semaphore, Stream } from "effect"
import { type Caller, userOf } from "../../auth/Caller.ts"
import type { Staleness } from "../../backend/keys/Watches.ts"
import { type BackendError, isTemporary, refuse } from "../../BackendError.ts"
import { type Call, decode, type Gateway, type Method, needsLeader, run, statusOf } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"
import { reasonOf, Watchers } from "./Watchers.ts"

export const methods = (gateway: Gateway): ReadonlyArray<Method> => [
  gateway.openMethod(Watch.method.watch, (call) => run(call, serve(gateway, call)))
]

const withoutLogin = refuse("Unauthenticated", "")

/**
 * The watchers go on after the last request. The call ends when none is left: jetcd has a stream for each watcher, and never cancels
 * that stream, so it would use up the streams of its connection.
 */
const serve = Effect.fnUntraced(function*(gateway: Gateway, call: Call) {
  // A token that is not valid does not end the stream. Each watcher is refused, and Go's client then logs in again.
  const caller = yield* Effect.catchIf(
    call.peer.identify(call.exchange.headers),
    ({ code }) => code === "Unauthenticated",
    () => Effect.succeed(call.peer.withoutLogin)
  )
  const lasting = call.peer.lasting(caller)
  const stream = yield* gateway.callsOf(call, lasting).watches.open({ needsLeader: needsLeader(call) })
  const deniedReason = () => reasonOf(userOf(caller) === "" ? statusOf(call, withoutLogin) : Errors.denied)
  const watchers = new Watchers(gateway, call, stream.end, deniedReason)
  const sending = Semaphore.makeUnsafe(1)

  /** Waits for the writes that this member has acknowledged. If the leader is lost meanwhile, the other watchers must go on. */
  const whenCurrent = (ask: (options: Staleness) => Effect.Effect<void, BackendError>) =>
    Effect.flatMap(
      gateway.isCurrent,
      (stale) => Effect.catchIf(ask({ stale }), (error) => !stale && isTemporary(error), () => ask({ stale: true }))
    )

  /** Waits for the answer, so that answers are in the order of the requests. */
  const create = Effect.fnUntraced(function*(request: WatchCreateRequest) {
    const { filters, fragment, prevKv, progressNotify, rangeEnd, startRevision, watchId } = request
    // The copies keep no larger buffer alive.
    const key = request.key.length === 0 ? KeyBounds.zero : new Uint8Array(request.key)
    const end = new Uint8Array(rangeEnd)
    const fault = hasEnded(caller, lasting) ? deniedReason() : faultOf(key, end, startRevision)
    if (fault !== undefined) return yield* sending.withPermit(watchers.refuse(fault))
    const watcher = watchers.add({ watchId, previous: prevKv, progress: progressNotify, fragments: fragment })
    if (watcher === undefined) return yield* sending.withPermit(watchers.refuse(duplicate))
    const watch = {
      id: watcher.id,
      key,
      end,
      from: Math.min(Number(startRevision), Number.MAX_SAFE_INTEGER),
      isStrict: true,
      previous: prevKv,
      puts: !filters.includes(WatchCreateRequest_FilterType.NOPUT),
      deletes: !filters.includes(WatchCreateRequest_FilterType.NODELETE)
    }
    yield* whenCurrent((options) => stream.begin([watch], options))
    yield* Deferred.await(watcher.answered)
  })

  const requests = Stream.runForEach(
    call.requests!,
    Effect.fnUntraced(function*(bytes) {
      const { requestUnion: request } = yield* decode(Watch.method.watch.input, bytes)
      if (request.case === "createRequest") yield* create(request.value)
      else if (request.case === "cancelRequest") yield* sending.withPermit(watchers.cancel(request.value.watchId))
      else if (request.case === "progressRequest") yield* whenCurrent(stream.requestProgress)
    })
  )
  let hasRequests = true
  const finishIfDone = (): void => {
    if (!hasRequests && watchers.isEmpty) call.finish()
  }
  const afterRequests = sending.withPermit(Effect.sync(() => {
    hasRequests = false
    finishIfDone()
  }))
  const responses = Effect.forever(
    Effect.flatMap(stream.next, (all) => sending.withPermit(Effect.map(watchers.deliver(all), finishIfDone)))
  )
  return yield* Effect.raceFirst(requests.pipe(Effect.andThen(afterRequests), Effect.andThen(Effect.never)), responses)
}, Effect.scoped)

const duplicate = "mvcc: duplicate watch ID provided on the WatchStream"

const faultOf = (key: Uint8Array, end: Uint8Array, startRevision: bigint): string | undefined => {
  if (startRevision < 0n) return Errors.compacted.message
  const isEmpty = end.length > 0 && !KeyBounds.isZero(end) && KeyBounds.compare(key, end) >= 0
  return isEmpty ? "mvcc: watcher range is empty" : undefined
}

/** A token that has ended keeps its watchers, but begins no new one. */
const hasEnded = (caller: Caller, lasting: Caller): boolean => userOf(caller) !== userOf(lasting)
