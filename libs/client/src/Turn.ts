/**
 * First come, first served: each program puts a key below a common name, with its lease, and has its turn when no older key
 * is left. Locks and elections are built on this. The keys are those of etcd's `concurrency` package, so programs that use
 * it take turns with ours.
 */
import type { Operation } from "@dkv/protocol"
import { Deferred, Effect, Exit, Option, Schedule, Scope, Stream } from "effect"
import type { Duration } from "effect"
import { Client } from "./Client.ts"
import { ClientError } from "./ClientError.ts"
import * as Lease from "./Lease.ts"
import * as Limits from "./Limits.ts"
import type { Bytes } from "./Range.ts"
import { textOf } from "./Range.ts"
import * as Transaction from "./Transaction.ts"

export interface Options {
  /** How long the others wait after the program has died. At least 2 seconds. Default 10 seconds. */
  readonly ttl?: Duration.Input | undefined
  /**
   * The turn counts as lost this long before the others can get it, so that the work has ended by then. Less than half of
   * `ttl`. Default 0.
   */
  readonly grace?: Duration.Input | undefined
  /** Renewal stops when this effect completes, and the turn is lost within `ttl`. A waiter keeps its place. */
  readonly renewUntil?: Effect.Effect<unknown> | undefined
  /** A lease that is there already. Without it, there is a new one, which ends with the scope. */
  readonly lease?: Lease.Lease | undefined
}

export interface Turn {
  /** The key that stands for this turn. */
  readonly key: string
  /** Grows from holder to holder: the create revision of the key. */
  readonly token: number
  /** The id of its lease. */
  readonly lease: number
  /** A condition for transactions: they change nothing if the turn is over. */
  readonly isHeld: Transaction.Condition
  /**
   * Never succeeds. Fails when the turn is lost: the lease has ended or could not be renewed in time, or somebody has
   * deleted the key.
   */
  readonly lost: Effect.Effect<never, Lease.LeaseLost>
  /** Runs an effect, and interrupts it when the turn is lost. */
  readonly whileHeld: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Lease.LeaseLost, R>
}

/** The keys of everybody who waits for this name or has its turn. */
export const prefixOf = (name: string): string => `${name}/`

/** The keys in use for each lease, so that several turns with the same lease and name have different ones. */
const taken = new WeakMap<Lease.Lease, Set<string>>()

/** Takes the first free key for a lease. A cluster knows it already if it was used before, which makes locks faster. */
const takeKey = (name: string, lease: Lease.Lease): string => {
  const first = prefixOf(name) + lease.id.toString(16)
  const keys = taken.get(lease) ?? new Set()
  taken.set(lease, keys)
  let key = first
  for (let next = 1; keys.has(key); next++) key = `${first}-${next}`
  keys.add(key)
  return key
}

const lostKey = (key: string) => new Lease.LeaseLost({ message: `the key ${key} was deleted, and its turn is over` })

/** Whether to try again until the lease ends. */
const isTemporary = (error: ClientError | Lease.LeaseLost): boolean =>
  error instanceof ClientError &&
  (error.reason === "Unavailable" || error.reason === "Unknown" || error.reason === "Busy")

/** Repeats an effect while the cluster is unavailable. */
export const patiently = <A, E extends ClientError | Lease.LeaseLost, R>(
  effect: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.retry(effect, { while: isTemporary, schedule: Schedule.spaced(Limits.renewalRetryMillis) })

interface Entered {
  readonly token: number
  /** There is no other key below the name. */
  readonly isAlone: boolean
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
    // Only the number of keys: members put more of such transactions into one batch.
    client.transact({
      if: again ? [Transaction.isMissing(key)] : [],
      then: { put: Transaction.put(key, value, { lease }), count: Transaction.count({ prefix: prefixOf(name) }) }
    }),
    ({ revision, ...outcome }): Effect.Effect<Entered, ClientError | Lease.LeaseLost> =>
      outcome.succeeded
        ? Effect.succeed({ token: revision, isAlone: outcome.results.count === 1 })
        : Effect.flatMap(client.get(key), (own) =>
          Option.isNone(own)
            ? Effect.fail(lostKey(key))
            : Effect.succeed({ token: own.value.createRevision, isAlone: false }))
  )

interface Place {
  readonly name: string
  readonly key: string
}

/** Whether a key below the name is a place in the line: it is named after its own lease, as `takeKey` does it. */
export const isPlace = (name: string, { key, lease }: Pick<Operation.KeyValue, "key" | "lease">): boolean =>
  lease > 0 && textOf(key).slice(prefixOf(name).length).replace(/-\d+$/, "") === lease.toString(16)

/** The place that is just before the own one, and the revision at which it is. Fails if the own one is gone. */
const look = Effect.fnUntraced(function*(client: Client["Service"], { key, name }: Place, token: number) {
  let revision: number | undefined
  let last = token
  while (true) {
    const page = yield* client.page({
      prefix: prefixOf(name),
      maxCreateRevision: last,
      sortBy: "createRevision",
      reverse: true,
      limit: Limits.placesMax,
      keysOnly: true,
      revision
    })
    if (last === token && page.kvs[0]?.createRevision !== token) return yield* lostKey(key)
    revision ??= page.revision
    const before = page.kvs.find((kv) => kv.createRevision < token && isPlace(name, kv))
    if (before !== undefined || !page.more) return { before, revision }
    last = page.kvs.at(-1)!.createRevision - 1
  }
})

/** Waits until no older key is left, and returns the revision of that. */
const waitForTurn = Effect.fnUntraced(function*(client: Client["Service"], place: Place, token: number) {
  while (true) {
    const { before, revision } = yield* look(client, place, token)
    if (before === undefined) return revision
    yield* untilDeleted(client, before.key, revision)
  }
})

/** Waits until the key may have been deleted after this revision. */
const untilDeleted = (client: Client["Service"], key: Bytes, afterRevision: number) =>
  client.watch({ key, afterRevision, only: "deletes" }).pipe(
    Stream.take(1),
    Stream.runDrain,
    Effect.catchTag("Compacted", () => Effect.void)
  )

/** Fails when the key is deleted after this revision. */
const watchKey = Effect.fnUntraced(function*(
  client: Client["Service"],
  place: Place,
  token: number,
  revision: number
) {
  let after = revision
  while (true) {
    yield* untilDeleted(client, place.key, after)
    after = (yield* look(client, place, token)).revision
  }
})

/**
 * Waits for a turn, which lasts until the scope closes. If that fails or is interrupted, nothing is left behind. Whoever
 * waits and loses the lease, because the cluster was away for too long, joins the line again.
 */
export const take = (
  name: string,
  value: Bytes,
  options: Options
): Effect.Effect<Turn, ClientError | Lease.LeaseLost, Client | Scope.Scope> => {
  if (name === "") return Effect.fail(new ClientError({ reason: "Invalid", message: "the name is empty" }))
  if (options.lease !== undefined) return Effect.map(apart(join(name, value, options.lease, false)), ([turn]) => turn)
  const once = Effect.map(apart(joinWithNewLease(name, value, options)), ([turn]) => turn)
  return Effect.catchTag(once, "LeaseLost", () =>
    Effect.retry(once, {
      while: (error) => error._tag === "LeaseLost" || isTemporary(error),
      schedule: Schedule.spaced(Limits.renewalRetryMillis)
    }))
}

/** `renewUntil` takes effect only once the turn has begun. Otherwise a waiter would lose its place. */
const joinWithNewLease = (name: string, value: Bytes, { renewUntil, ...options }: Options) => {
  const joinUntil = (renewUntil: Options["renewUntil"]) =>
    Effect.flatMap(Lease.make({ ...options, renewUntil }), (lease) => join(name, value, lease, true))
  if (renewUntil === undefined) return joinUntil(undefined)
  return Effect.flatMap(Deferred.make<void>(), (begun) =>
    Effect.tap(
      joinUntil(Effect.flatMap(Effect.exit(renewUntil), (exit) => Effect.andThen(Deferred.await(begun), exit))),
      Deferred.succeed(begun, undefined)
    ))
}

/** The same, with the scope of the turn, which can be closed earlier. */
export const takeApart = (
  name: string,
  value: Bytes,
  options: Options
): Effect.Effect<readonly [Turn, Scope.Closeable], ClientError | Lease.LeaseLost, Client | Scope.Scope> =>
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
 * Takes a place in the line with this lease, and waits. `isOwn`: the lease ends with the turn, and deletes the key. Most locks
 * are free, and then one transaction is all that it takes. So this has no generators, which would cost as much as that.
 */
const join = (
  name: string,
  value: Bytes,
  lease: Lease.Lease,
  isOwn: boolean
): Effect.Effect<Turn, ClientError | Lease.LeaseLost, Client | Scope.Scope> =>
  Effect.flatMap(Client, (client) => {
    const place: Place = { name, key: takeKey(name, lease) }
    const state: State = { isEntered: false, isReleased: false }
    const release = Effect.suspend(() => {
      if (state.isReleased) return Effect.void
      state.isReleased = true
      return isOwn ? Effect.void : leave(client, place.key, lease, state.isEntered)
    })
    const entered = Effect.catchIf(
      enter(client, place, value, lease.id, false),
      isTemporary,
      () => lease.whileHeld(patiently(enter(client, place, value, lease.id, true)))
    )
    const waited = Effect.flatMap(entered, ({ isAlone, token }) => {
      state.isEntered = true
      return isAlone
        ? Effect.succeed(turnOf(client, place, lease, state, token, token))
        : Effect.map(
          lease.whileHeld(patiently(waitForTurn(client, place, token))),
          (revision) => turnOf(client, place, lease, state, token, revision)
        )
    })
    return Effect.andThen(Effect.addFinalizer(() => release), Effect.onError(waited, () => release))
  })

interface State {
  isEntered: boolean
  isReleased: boolean
}

/** `revision`: the key was there then. */
const turnOf = (
  client: Client["Service"],
  place: Place,
  lease: Lease.Lease,
  state: State,
  token: number,
  revision: number
): Turn => {
  const lost = Effect.suspend(() =>
    Effect.raceFirst(
      lease.lost,
      patiently(watchKey(client, place, token, revision)).pipe(
        // Whoever gives a turn up has not lost it.
        Effect.catch((error) => state.isReleased || error._tag === "ClientError" ? Effect.never : Effect.fail(error))
      )
    )
  )
  return {
    key: place.key,
    token,
    lease: lease.id,
    isHeld: Transaction.createRevision(place.key, "=", token),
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
