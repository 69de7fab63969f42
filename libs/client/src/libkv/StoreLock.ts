/**
 * The locks of a `Store`. Callers wait in the same queue as those of `Lock`, and only that queue decides who holds the
 * lock. The holder also writes its value to the key of the lock, with the lease of its place in the queue.
 */
import { Context, Deferred, Effect, Exit, Fiber, Latch, Scope, Stream } from "effect"
import type { Duration } from "effect"
import { millisOf } from "../arguments/CallOptions.ts"
import { Client } from "../Client.ts"
import type { Bytes } from "../Client.ts"
import * as Limits from "../Limits.ts"
import { StoreError, toStoreError } from "./StoreError.ts"
import * as Transaction from "../keys/Transaction.ts"
import * as LockQueue from "../recipes/LockQueue.ts"

export interface LockOptions {
  /** The value of the key while the lock is held. Default: empty. */
  readonly value?: Bytes | undefined
  /** How long the others wait after the holder has died. At least 2 seconds. Default, also for 0: 20 seconds. */
  readonly ttl?: Duration.Input | undefined
  /**
   * Renewal stops when this effect completes, and the lock is lost within `ttl`. A waiter keeps its place. libkv calls
   * it `RenewLock`.
   */
  readonly renewUntil?: Effect.Effect<unknown> | undefined
}

/** A lock that was acquired. */
export interface Held extends Pick<LockQueue.Held, "token" | "isHeld"> {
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
  readonly stopRenewal: Effect.Effect<unknown>
}

/** The stores in whose `withLock` the current fiber runs. It cannot wait for those locks: it would wait for itself. */
const Inside = Context.Reference<ReadonlyArray<Owner>>("@dkv/client/StoreLock/Inside", { defaultValue: () => [] })

const unlessInside = (owner: Owner, wait: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.flatMap(Inside, (owners) => owners.includes(owner) ? Effect.void : wait)

/** Closes the scope of a store in a separate fiber, because closing interrupts a caller that is inside `withLock`. */
export const closeStore = (owner: Owner, scope: Scope.Closeable): Effect.Effect<void> =>
  Scope.close(scope, Exit.void).pipe(
    Effect.provideService(Inside, []),
    Effect.forkDetach({ startImmediately: true }),
    Effect.flatMap((closing) => unlessInside(owner, Fiber.join(closing)))
  )

export const make = (owner: Owner, key: string, options: LockOptions = {}): Locker => {
  let state: "free" | "waiting" | Pick<Acquired, "release"> = "free"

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
      const { held, release, stopRenewal } = yield* Effect.onError(restore(acquireIn(scope, stop)), () => {
        state = "free"
        return close
      })
      // The holder may still be at work, so the next one waits for `unlock` or for the end of the lease.
      yield* Effect.forkIn(Effect.andThen(held.lost, stopRenewal), scope)
      state = { release: Effect.ensuring(release, close) }
      return held
    }))

  const unlock: Locker["unlock"] = Effect.uninterruptible(Effect.suspend(() => {
    if (typeof state === "string") return cannotLock(key, "was not released, because this locker does not hold it")
    const { release } = state
    state = "free"
    return release
  }))

  const storeClosed = Effect.catch(owner.closed, () => Effect.succeed("its store was closed"))
  const withLock: Locker["withLock"] = (effect) =>
    Effect.scopedWith(Effect.fnUntraced(function*(scope) {
      yield* delayClose(owner, scope)
      const { held } = yield* acquireIn(scope, Effect.never)
      return yield* Effect.raceFirst(
        Effect.flatMap(Effect.raceFirst(held.lost, storeClosed), (why) => wasLost(key, why)),
        Effect.provideService(effect, Inside, [...yield* Inside, owner])
      )
    }))

  return { lock, unlock, withLock }
}

/** Makes the closing of the store wait until `scope` has closed. */
const delayClose = Effect.fnUntraced(function*(owner: Owner, scope: Scope.Scope) {
  // It begins open, because a store that is closed already runs the finalizer at once.
  const finished = yield* Latch.make(true)
  const waiting = yield* Scope.fork(owner.scope)
  yield* Scope.addFinalizer(waiting, unlessInside(owner, finished.await))
  yield* finished.close
  yield* Scope.addFinalizer(scope, Effect.andThen(finished.open, Scope.close(waiting, Exit.void)))
}, Effect.uninterruptible)

const acquire = Effect.fnUntraced(function*(
  client: Client["Service"],
  key: string,
  { renewUntil = Effect.never, ttl = 0, value = "" }: LockOptions
): Effect.fn.Return<Acquired, StoreError, Scope.Scope> {
  const abandoned = yield* Latch.make(false)
  const holder = yield* LockQueue.take(key, value, {
    ttl: millisOf(ttl) === 0 ? Limits.storeLockMillis : ttl,
    renewUntil: Effect.raceFirst(renewUntil, abandoned.await)
  }).pipe(
    Effect.provideService(Client, client),
    Effect.catch((error) => error._tag === "LeaseLost" ? wasLost(key, error.message) : Effect.fail(toStoreError(error)))
  )
  const whileHeld = Effect.fnUntraced(function*(steps: Record<string, Transaction.Step<unknown>>) {
    const { revision, succeeded } = yield* client.transact({ if: [holder.isHeld], then: steps })
    return succeeded ? revision : yield* wasLost(key, "its lease has ended, or its keys were deleted")
  }, Effect.mapError(toStoreError))
  const place = Transaction.put(holder.key, value, { lease: holder.lease })
  const revision = yield* whileHeld({ place, own: Transaction.put(key, value, { lease: holder.lease }) })
  const isHeld = Transaction.modRevision(holder.key, "=", revision)
  // Another write to the place makes `isHeld` false, and still keeps the next holder waiting.
  const fence = LockQueue.patiently(Effect.suspend(() => client.transact({ if: [isHeld], then: { place } })))

  const ended = yield* Deferred.make<string>()
  yield* holder.whileHeld(Effect.andThen(untilChanged(client, key, revision), fence)).pipe(
    Effect.match({ onSuccess: () => "its key was changed or deleted", onFailure: ({ message }) => message }),
    Effect.flatMap((why) => Deferred.succeed(ended, why)),
    Effect.forkScoped({ startImmediately: true })
  )
  // The holder is notified before the lease is revoked, and so before the next one can begin.
  const notify = Deferred.succeed(ended, "it was released")
  yield* Effect.addFinalizer(() => notify)
  const lost = Deferred.await(ended)
  return {
    held: { token: holder.token, isHeld, lost },
    stopRenewal: abandoned.open,
    release: Effect.flatMap(notify, (wasHeld) =>
      wasHeld
        ? Effect.asVoid(whileHeld({ revoke: Transaction.revoke(holder.lease) }))
        : Effect.flatMap(lost, (why) => wasLost(key, why)))
  }
})

const untilChanged = (client: Client["Service"], key: string, revision: number) =>
  client.follow({ key, maxSilence: Limits.holderSilenceMillis }).pipe(
    Stream.filter((keys) => keys.get(key)?.modRevision !== revision),
    Stream.runHead,
    LockQueue.patiently
  )

const cannotLock = (key: string, what: string): Effect.Effect<never, StoreError> =>
  Effect.fail(new StoreError({ reason: "CannotLock", message: `the lock "${key}" ${what}` }))

const wasLost = (key: string, why: string): Effect.Effect<never, StoreError> =>
  cannotLock(key, `is not held any more: ${why}`)
