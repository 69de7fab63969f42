/**
 * First come, first served: each program puts a key below a common name, with its lease, and is the holder when no older key
 * is left. Locks and elections are built on this. `LockKeys` of @dkv/protocol has the layout of the keys.
 */
import type { Operation } from "@dkv/protocol"
import { LockKeys } from "@dkv/protocol"
import { Deferred, Effect, Exit, Option, Schedule, Scope, Stream } from "effect"
import type { Duration } from "effect"
import * as Is from "../arguments/Arguments.ts"
import { Client } from "../Client.ts"
import { causedBy, ClientError, unavailable } from "../ClientError.ts"
import * as KeyText from "../arguments/KeyText.ts"
import * as Lease from "./Lease.ts"
import * as Limits from "../Limits.ts"
import type { Bytes } from "../keys/Range.ts"
import * as Transaction from "../keys/Transaction.ts"

export interface Options {
  /** How long the others wait after the program has died. At least 2 seconds. Default 10 seconds. */
  readonly ttl?: Duration.Input | undefined
  /**
   * The lock counts as lost this long before the others can get it, so that the work has ended by then. Less than half of
   * `ttl`. Default 0.
   */
  readonly grace?: Duration.Input | undefined
  /** Renewal stops when this effect completes, and the lock is lost within `ttl`. A waiter keeps its place. */
  readonly renewUntil?: Effect.Effect<unknown> | undefined
  /** A lease that is there already. Without it, there is a new one, which ends with the scope. */
  readonly lease?: Lease.Lease | undefined
}

export interface Held {
  /** The key that stands for this holder. */
  readonly key: string
  /** Grows from holder to holder: the create revision of the key. */
  readonly token: number
  /** The id of its lease. */
  readonly lease: number
  /** A condition for transactions: they change nothing once the lock is lost or released. */
  readonly isHeld: Transaction.Condition
  /**
   * Never succeeds. Fails when the lock is lost: the lease has ended or could not be renewed in time, its key was
   * deleted, or the key can be neither watched nor read.
   */
  readonly lost: Effect.Effect<never, Lease.LeaseLost>
  /** Runs an effect, and interrupts it when the lock is lost. */
  readonly whileHeld: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Lease.LeaseLost, R>
}

const { prefixOf } = LockKeys

const prefixBytesOf = (name: string): number => KeyText.bytesOf(prefixOf(name)).length

/** Whether a key below the name is a place in its queue. */
export const isPlace = (name: string, kv: Operation.KeyValue): boolean => LockKeys.isPlace(prefixBytesOf(name), kv)

/** The keys in use for each lease, so that several locks with the same lease and name have different ones. */
const taken = new WeakMap<Lease.Lease, Set<string>>()

/** Takes the first free key for a lease. A cluster knows it already if it was used before, which makes locks faster. */
const takeKey = (name: string, lease: Lease.Lease): string => {
  const keys = taken.get(lease) ?? new Set()
  taken.set(lease, keys)
  let key = LockKeys.keyOf(name, lease.id)
  for (let next = 1; keys.has(key); next++) key = LockKeys.keyOf(name, lease.id, next)
  keys.add(key)
  return key
}

const lostKey = (key: string) => new Lease.LeaseLost({ message: `the key ${key} was deleted, so its lock is lost` })

/** Whether to try again until the lease ends. */
const isTemporary = (error: ClientError | Lease.LeaseLost): boolean =>
  error instanceof ClientError && error.detail !== "Closed" &&
  (error.reason === "Unavailable" || error.reason === "Unknown" || error.reason === "Busy")

/** Repeats an effect while the cluster is unavailable. */
export const patiently = <A, E extends ClientError | Lease.LeaseLost, R>(
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.retry(effect, { while: isTemporary, schedule: Schedule.spaced(Limits.renewalRetryMillis) })

/** The same for a waiter. There may be thousands, and all fail at the same moment, so they spread their attempts. */
const inTurn = <A, E extends ClientError | Lease.LeaseLost, R>(
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> => Effect.retry(effect, { while: isTemporary, schedule: waiterPauses })

const waiterPauses = Schedule.jittered(
  Schedule.min([Schedule.exponential(Limits.renewalRetryMillis), Schedule.spaced(Limits.waiterRetryMillisMax)])
)

/** The place just before another one, and the revision at which it is. */
interface Ahead {
  readonly before: Operation.KeyValue | undefined
  readonly revision: number
}

interface Entered {
  readonly token: number
  /** Undefined if the transaction did not show it. */
  readonly ahead: Ahead | undefined
}

/** Puts the key. `again`: an earlier attempt may have put it. */
const enter = (
  client: Client["Service"],
  { key, name }: Place,
  value: Bytes,
  lease: number,
  again: boolean
): Effect.Effect<Entered, ClientError | Lease.LeaseLost> =>
  Effect.flatMap(
    client.transact({
      if: again ? [Transaction.isMissing(key)] : [],
      then: {
        put: Transaction.put(key, value, { lease }),
        last: Transaction.page({ prefix: prefixOf(name), ...LockKeys.last })
      }
    }),
    ({ revision, ...outcome }): Effect.Effect<Entered, ClientError | Lease.LeaseLost> =>
      outcome.succeeded
        ? Effect.succeed({ token: revision, ahead: aheadIn(name, outcome.results.last, revision) })
        : Effect.flatMap(client.get(key), (own) =>
          Option.isNone(own)
            ? Effect.fail(lostKey(key))
            : Effect.succeed({ token: own.value.createRevision, ahead: undefined }))
  )

/** `last` has the last keys below the name, as of the transaction that has put the own one. */
const aheadIn = (name: string, last: Operation.RangeResult, revision: number): Ahead | undefined => {
  // The key was there before, and has kept its place.
  if (last.kvs[0]?.createRevision !== revision) return undefined
  const before = last.kvs.length === 1 ? undefined : LockKeys.placeIn(prefixBytesOf(name), last, revision)
  return before === undefined && last.more ? undefined : { before, revision }
}

interface Place {
  readonly name: string
  readonly key: string
}

/**
 * The place that is just before the own one, and the revision at which it is. Fails if the own one is gone. Without an own
 * place, it is the last one.
 */
const look = Effect.fnUntraced(function*(client: Client["Service"], name: string, own?: Own) {
  const { isGone, place, revision } = yield* LockKeys.find(
    prefixBytesOf(name),
    own === undefined ? "last" : { before: own.token },
    (search) => client.page({ prefix: prefixOf(name), ...search })
  )
  return isGone ? yield* lostKey(own!.key) : { before: place, revision }
})

/** A place that was entered. */
interface Own {
  readonly key: string
  readonly token: number
}

/** Waits until no older key is left, and returns the revision of that. Only the place just before the own one is watched. */
const waitUntilFirst = Effect.fnUntraced(function*(
  client: Client["Service"],
  name: string,
  own: Own,
  known: Ahead | undefined
) {
  let ahead = known
  const next = inTurn(Effect.suspend(() => {
    const looked: Effect.Effect<Ahead, ClientError | Lease.LeaseLost> = ahead === undefined
      ? look(client, name, own)
      : Effect.succeed(ahead)
    ahead = undefined
    return Effect.tap(
      looked,
      ({ before, revision }) =>
        before === undefined ? Effect.void : untilDeleted(client, before.key, revision, Limits.waiterSilenceMillis)
    )
  }))
  while (true) {
    const { before, revision } = yield* next
    if (before === undefined) return revision
  }
})

/** Waits until the key may have been deleted after this revision. Fails if no member confirms the watch. */
const untilDeleted = (client: Client["Service"], key: Bytes, afterRevision: number, maxSilence: number) =>
  client.watch({ key, afterRevision, only: "deletes", maxSilence }).pipe(
    Stream.take(1),
    Stream.runDrain,
    Effect.catchTag("Compacted", () => Effect.void)
  )

/**
 * Fails when the key is deleted after this revision. While it cannot be watched, it is read. If that fails too, another program
 * may hold the lock by now.
 */
const watchKey = Effect.fnUntraced(function*(
  client: Client["Service"],
  { key, token }: Own,
  { ttlMillis = 0 }: Lease.Lease,
  revision: number
): Effect.fn.Return<never, Lease.LeaseLost> {
  const unknown = (why: string) =>
    new Lease.LeaseLost({ message: `the key ${key} can be neither watched nor read, so its lock may be lost: ${why}` })
  const read = patiently(client.page({ from: key, to: `${key}\0`, keysOnly: true })).pipe(
    Effect.mapError(({ message }) => unknown(message)),
    Effect.timeoutOrElse({
      duration: Math.max(ttlMillis, Limits.holderBlindMillisMin),
      orElse: () => Effect.fail(unknown("no member answers"))
    })
  )
  let after = revision
  while (true) {
    const isWatched = yield* Effect.isSuccess(untilDeleted(client, key, after, Limits.holderSilenceMillis))
    const page = yield* read
    if (page.kvs[0]?.createRevision !== token) return yield* lostKey(key)
    after = page.revision
    if (!isWatched) yield* Effect.sleep(Limits.rewatchMillis)
  }
})

/**
 * Waits for the lock, and holds it until the scope closes. If that fails or is interrupted, nothing is left behind. A waiter that
 * loses its lease, because the cluster was away for too long, joins the queue again.
 */
export const take = (name: string, value: Bytes, options: Options): Taking<Held> =>
  checking(name, value, options, () => {
    const once = Effect.map(apart(joinWith(name, value, options, "wait")), ([held]) => held!)
    return options.lease !== undefined ? once : Effect.catchTag(once, "LeaseLost", () =>
      Effect.retry(once, {
        while: (error) => error._tag === "LeaseLost" || isTemporary(error),
        schedule: waiterPauses
      }))
  })

/**
 * Takes the lock if no other program has it or waits for it, with the scope of the lock. None means that the cluster has shown
 * such a program. It never waits, and leaves no place in the queue.
 */
export const tryTake = (
  name: string,
  value: Bytes,
  options: Options
): Taking<Option.Option<readonly [Held, Scope.Closeable]>> =>
  checking(name, value, options, () =>
    Effect.gen(function*() {
      if ((yield* look(yield* Client, name)).before !== undefined) return Option.none()
      const [held, scope] = yield* apart(joinWith(name, value, options, "once"))
      if (held !== undefined) return Option.some([held, scope] as const)
      yield* Scope.close(scope, Exit.void)
      return Option.none()
    }).pipe(Effect.mapError((error) =>
      // Whatever was written is taken back.
      error._tag === "ClientError" && error.reason === "Unknown"
        ? causedBy(error, unavailable(`${name} was not taken: the cluster has not confirmed it`))
        : error
    )))

type Taking<A> = Effect.Effect<A, ClientError | Lease.LeaseLost, Client | Scope.Scope>

type Mode = "wait" | "once"

/** Checks the arguments, and names the keys if the caller lacks the right to use them. */
const checking = Is.checked(
  "a lock or election",
  { name: Is.name, value: Is.value, options: Is.orIndex(Is.leaseOptions) },
  <A>(name: string, _value: Bytes, _options: Options, take: () => Taking<A>): Taking<A> =>
    name === ""
      ? Effect.fail(new ClientError({ reason: "Invalid", message: "the name is empty" }))
      : Effect.mapError(
        take(),
        (error) =>
          error._tag !== "ClientError" || error.detail !== "PermissionDenied" ? error : new ClientError({
            reason: error.reason,
            detail: error.detail,
            message: `${name} needs the permission readwrite for the prefix ${
              JSON.stringify(prefixOf(name))
            }: ${error.message}`
          })
      )
)

/** `renewUntil` takes effect only once the lock is held. Otherwise a waiter would lose its place. */
const joinWith = (name: string, value: Bytes, { lease, renewUntil, ...options }: Options, mode: Mode) => {
  if (lease !== undefined) return join(name, value, lease, false, mode)
  const joinUntil = (renewUntil: Options["renewUntil"]) =>
    Effect.flatMap(Lease.make({ ...options, renewUntil }), (lease) => join(name, value, lease, true, mode))
  if (renewUntil === undefined) return joinUntil(undefined)
  return Effect.flatMap(Deferred.make<void>(), (begun) =>
    Effect.tap(
      joinUntil(Effect.flatMap(Effect.exit(renewUntil), (exit) => Effect.andThen(Deferred.await(begun), exit))),
      Deferred.succeed(begun, undefined)
    ))
}

/** The same, with the scope of the lock, which can be closed earlier. */
export const takeApart = (
  name: string,
  value: Bytes,
  options: Options
): Effect.Effect<readonly [Held, Scope.Closeable], ClientError | Lease.LeaseLost, Client | Scope.Scope> =>
  apart(take(name, value, options))

/** Runs an effect in a scope of its own. If it fails, that closes, and nothing is left in the outer one. */
const apart = <A, E, R>(
  effect: Effect.Effect<A, E, R>
): Effect.Effect<readonly [A, Scope.Closeable], E, Exclude<R, Scope.Scope> | Scope.Scope> =>
  Effect.flatMap(
    Effect.scope,
    (outer) =>
      Effect.flatMap(Scope.fork(outer), (scope) =>
        Effect.uninterruptibleMask((restore) =>
          Effect.map(
            Effect.onError(restore(Scope.provide(effect, scope)), (cause) => Scope.close(scope, Exit.failCause(cause))),
            (value) => [value, scope] as const
          )
        ))
  )

/**
 * Takes a place in the queue with this lease, and waits. With the mode `once`, it returns undefined instead of waiting.
 * `isOwn`: the lease ends with the lock, and deletes the key. Most locks are free, and then one transaction is all that it
 * takes. So this has no generators, which would cost as much as that.
 */
const join = (
  name: string,
  value: Bytes,
  lease: Lease.Lease,
  isOwn: boolean,
  mode: Mode
): Taking<Held | undefined> =>
  Effect.flatMap(Client, (client) => {
    const state: State = { key: undefined, isEntered: false, isReleased: false }
    const release = Effect.suspend(() => {
      if (state.isReleased) return Effect.void
      state.isReleased = true
      return isOwn || state.key === undefined ? Effect.void : leave(client, state.key, lease, state.isEntered)
    })
    const taken = Effect.suspend(() => {
      const key = state.key = takeKey(name, lease)
      const entered = Effect.catchIf(
        enter(client, { name, key }, value, lease.id, false),
        (error) => mode === "wait" && isTemporary(error),
        () => lease.whileHeld(inTurn(enter(client, { name, key }, value, lease.id, true)))
      )
      return Effect.flatMap(entered, ({ ahead, token }) => {
        state.isEntered = true
        const own = { key, token }
        const heldAt = (revision: number) => heldOf(client, own, lease, state, revision)
        return ahead !== undefined && ahead.before === undefined
          ? Effect.succeed(heldAt(token))
          : mode === "wait"
          ? Effect.map(lease.whileHeld(waitUntilFirst(client, name, own, ahead)), heldAt)
          : Effect.map(
            look(client, name, own),
            ({ before, revision }) => before === undefined ? heldAt(revision) : undefined
          )
      })
    })
    return Effect.andThen(Effect.addFinalizer(() => release), Effect.onError(taken, () => release))
  })

interface State {
  key: string | undefined
  isEntered: boolean
  isReleased: boolean
}

/** `revision`: the key was there then. */
const heldOf = (
  client: Client["Service"],
  { key, token }: Own,
  lease: Lease.Lease,
  state: State,
  revision: number
): Held => {
  const lost = Effect.suspend(() =>
    Effect.raceFirst(
      lease.lost,
      // A lock that was released is not lost.
      Effect.catch(
        watchKey(client, { key, token }, lease, revision),
        (error) => state.isReleased ? Effect.never : Effect.fail(error)
      )
    )
  )
  return {
    key,
    token,
    lease: lease.id,
    isHeld: Transaction.createRevision(key, "=", token),
    lost,
    whileHeld: (effect) => Effect.raceFirst(effect, lost)
  }
}

/**
 * Deletes the key, and then it is free again. If the cluster is away, that goes on as long as the lease is kept, or the key
 * would stay as long.
 */
const leave = (
  client: Client["Service"],
  key: string,
  lease: Lease.Lease,
  isEntered: boolean
): Effect.Effect<void> => {
  // Members take transactions and other writes in separate batches, so this one goes with those that take locks.
  const deleting = Effect.suspend(() => client.transact({ then: { own: Transaction.remove(key) } }))
  const freeing = Effect.map(deleting, () => void taken.get(lease)?.delete(key))
  return isEntered
    ? Effect.catch(freeing, () => Effect.asVoid(lease.background(patiently(freeing))))
    // It was interrupted, and the put may still be under way.
    : Effect.andThen(
      Effect.ignore(deleting),
      Effect.asVoid(lease.background(Effect.andThen(Effect.sleep(Limits.callTimeoutMillis), patiently(freeing))))
    )
}
