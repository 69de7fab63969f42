/**
 * The locks of a `Store`. Callers wait in the same line as those of `Lock`, and only that line decides who holds the lock.
 * The holder also writes its value to the key of the lock, with the lease of its place in the line.
 */
import { Deferred, Effect, Exit, Scope, Stream } from "effect"
import type { Duration } from "effect"
import { Client } from "./Client.ts"
import type { Bytes } from "./Client.ts"
import * as Limits from "./Limits.ts"
import { StoreError, toStoreError } from "./StoreError.ts"
import * as Transaction from "./Transaction.ts"
import * as Turn from "./Turn.ts"

export interface LockOptions {
  /** The value of the key while the lock is held. Default: empty. */
  readonly value?: Bytes | undefined
  /** How long the others wait after the holder has died. At least 2 seconds. Default 20 seconds. */
  readonly ttl?: Duration.Input | undefined
  /** Renewal stops when this effect completes, and the lock is lost within `ttl`. libkv calls it `RenewLock`. */
  readonly renewUntil?: Effect.Effect<unknown> | undefined
}

/** A lock that was acquired. */
export interface Held extends Pick<Turn.Turn, "token" | "isHeld"> {
  /** Completes with the reason when the lock is lost or released. */
  readonly lost: Effect.Effect<string>
}

export interface Locker {
  /**
   * Waits for the lock, and holds it until `unlock` or until the store closes. Fails with `CannotLock` if `stop` completes
   * first, or if this locker already waits or has not been unlocked.
   */
  readonly lock: (stop?: Effect.Effect<unknown>) => Effect.Effect<Held, StoreError>
  /** Releases the lock. Fails with `CannotLock` if it was not held any more. The locker is free again in each case. */
  readonly unlock: Effect.Effect<void, StoreError>
  /**
   * Runs an effect while the lock is held. If the lock is lost, interrupts the effect and fails with `CannotLock`. Several
   * fibers may call it at once.
   */
  readonly withLock: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | StoreError, R>
}

/** What a lock needs from its store. */
export interface Owner {
  readonly client: Client["Service"]
  readonly scope: Scope.Scope
  /** Fails when the store closes. */
  readonly closed: Effect.Effect<never, StoreError>
}

interface Acquired {
  readonly held: Held
  readonly release: Effect.Effect<void, StoreError>
}

export const make = (owner: Owner, key: string, options: LockOptions = {}): Locker => {
  let state: "free" | "waiting" | Acquired = "free"

  const acquireIn = (scope: Scope.Scope, stop: Effect.Effect<unknown>): Effect.Effect<Acquired, StoreError> =>
    Effect.raceAllFirst([
      owner.closed,
      Effect.flatMap(stop, () => cannotLock(key, "was not acquired, because the wait was stopped")),
      Scope.provide(acquire(owner.client, key, options), scope)
    ])

  const lock: Locker["lock"] = (stop = Effect.never) =>
    Effect.uninterruptibleMask(Effect.fnUntraced(function*(restore) {
      if (state !== "free") return yield* cannotLock(key, "is in use by this locker: unlock it, or make another locker")
      state = "waiting"
      const scope = yield* Scope.fork(owner.scope)
      const close = Scope.close(scope, Exit.void)
      const { held, release } = yield* Effect.onError(restore(acquireIn(scope, stop)), () => {
        state = "free"
        return close
      })
      state = { held, release: Effect.ensuring(release, close) }
      return held
    }))

  const unlock: Locker["unlock"] = Effect.uninterruptible(Effect.suspend(() => {
    if (typeof state === "string") return cannotLock(key, "was not released, because this locker does not hold it")
    const { release } = state
    state = "free"
    return release
  }))

  const withLock: Locker["withLock"] = (effect) =>
    Effect.acquireUseRelease(
      Scope.fork(owner.scope),
      (scope) =>
        Effect.flatMap(
          acquireIn(scope, Effect.never),
          ({ held }) => Effect.raceFirst(Effect.flatMap(held.lost, (why) => wasLost(key, why)), effect)
        ),
      Scope.close
    )

  return { lock, unlock, withLock }
}

const acquire = Effect.fnUntraced(function*(
  client: Client["Service"],
  key: string,
  { renewUntil, ttl = Limits.storeLockMillis, value = "" }: LockOptions
): Effect.fn.Return<Acquired, StoreError, Scope.Scope> {
  const turn = yield* Turn.take(key, value, { ttl, renewUntil }).pipe(
    Effect.provideService(Client, client),
    Effect.catch((error) => error._tag === "LeaseLost" ? wasLost(key, error.message) : Effect.fail(toStoreError(error)))
  )
  const whileHeld = Effect.fnUntraced(function*(step: Transaction.Step<unknown>) {
    const { revision, succeeded } = yield* client.transact({ if: [turn.isHeld], then: { step } })
    return succeeded ? revision : yield* wasLost(key, "its lease has ended, or its keys were deleted")
  }, Effect.mapError(toStoreError))
  const revision = yield* whileHeld(Transaction.put(key, value, { lease: turn.lease }))

  const ended = yield* Deferred.make<string>()
  yield* turn.whileHeld(untilChanged(client, key, revision)).pipe(
    Effect.match({ onSuccess: () => "its key was changed or deleted", onFailure: ({ message }) => message }),
    Effect.flatMap((why) => Deferred.succeed(ended, why)),
    Effect.forkScoped({ startImmediately: true })
  )
  // The holder is notified before the lease is revoked, and so before the next one can begin.
  const notify = Deferred.succeed(ended, "it was released")
  yield* Effect.addFinalizer(() => notify)
  const lost = Deferred.await(ended)
  return {
    held: { token: turn.token, isHeld: turn.isHeld, lost },
    release: Effect.flatMap(notify, (wasHeld) =>
      wasHeld
        ? Effect.asVoid(whileHeld(Transaction.revoke(turn.lease)))
        : Effect.flatMap(lost, (why) => wasLost(key, why)))
  }
})

const untilChanged = (client: Client["Service"], key: string, revision: number) =>
  client.follow({ key }).pipe(
    Stream.filter((keys) => keys.get(key)?.modRevision !== revision),
    Stream.runHead,
    Turn.patiently
  )

const cannotLock = (key: string, what: string): Effect.Effect<never, StoreError> =>
  Effect.fail(new StoreError({ reason: "CannotLock", message: `the lock "${key}" ${what}` }))

const wasLost = (key: string, why: string): Effect.Effect<never, StoreError> =>
  cannotLock(key, `is not held any more: ${why}`)
