/**
 * The one lease of a process, with the machine id for its message ids. When the lease ends, the session takes a new one.
 *
 * A lease that could not be renewed in time is in doubt: the cluster may only lack a leader. Entities go on then, because their
 * commits are fenced. What is not fenced must stop (`whileCertain`).
 */
import { type ClientError, Transaction } from "@dkv/client"
import { Renewal } from "@dkv/client/internal"
import { Monotonic } from "@dkv/protocol"
import { Deferred, Effect, FiberHandle, Latch, Scope } from "effect"
import { MachineId, type Snowflake } from "effect/cluster"
import type { ActorsError } from "../base/errors/ActorsError.ts"
import * as Limits from "../base/Limits.ts"
import { persistently } from "../base/Retries.ts"
import type { Store } from "../storage/Store.ts"
import * as Machines from "./Machines.ts"

export interface Tenure {
  readonly lease: number
  readonly machine: number
  /** Closes when the lease has ended, or this process has stopped renewing it. */
  readonly scope: Scope.Scope
}

export interface Session {
  readonly ttlMillis: number
  /** Waits while there is no lease. */
  readonly tenure: Effect.Effect<Tenure>
  /** Undefined without a lease, and while it is in doubt. */
  readonly certainLease: () => number | undefined
  /** Whether its own clock shows that the lease lasts. After a pause of the process, no timer has noticed its end yet. */
  readonly isCertain: () => boolean
  /** Returns when that may be so again. */
  readonly untilCertain: Effect.Effect<void>
  /** The revision of the store when the last tenure began. */
  readonly revision: () => number
  /** A condition that holds while the last tenure lasts. A restore of a backup ends that too. */
  readonly fence: () => Transaction.Condition
  /** Why the lease could not be renewed, until a renewal succeeds. */
  readonly trouble: () => string | undefined
  /** Ends this lease for this reason, if it is the one of the session. */
  readonly end: (lease: number, why: string) => Effect.Effect<void>
  /** Runs an effect while the lease is certain: interrupts it at a doubt, and starts it again afterwards. */
  readonly whileCertain: <E, R>(
    effect: Effect.Effect<void, E, R>
  ) => Effect.Effect<never, E, Exclude<R, Scope.Scope>>
}

/** A lease can be long, and its revoke must not hold up a stop. */
const revokeMillisMax = 10_000

/** Fails if the first lease cannot be had. */
export const make = Effect.fnUntraced(function*(
  store: Store,
  ttlMillis: number,
  generator: Snowflake.Snowflake.Generator
): Effect.fn.Return<Session, ActorsError | ClientError, Scope.Scope> {
  const { client } = store
  yield* Machines.refuseTooOld(store)
  const now = yield* Monotonic.reader
  const [certain, doubtful] = [Latch.makeUnsafe(false), Latch.makeUnsafe(true)]
  const doubt = Effect.andThen(certain.close, doubtful.open)
  /** Open while no effect of `whileCertain` runs, with its finalizers. */
  const stopped = Latch.makeUnsafe(true)
  let running = 0
  const counted = Effect.acquireRelease(
    Effect.sync(() => running++ === 0 && stopped.closeUnsafe()),
    () => Effect.sync(() => --running === 0 && stopped.openUnsafe())
  )
  let next = Deferred.makeUnsafe<Tenure>()
  let revision = 0
  let fence: Transaction.Condition
  let kept: Renewal.Kept | undefined
  let current: { readonly lease: number; readonly ended: Deferred.Deferred<string> } | undefined

  const isCertain = (): boolean => certain.isOpen() && now() < kept!.since + kept!.ttlMillis

  /** Returns why the lease is over. */
  const renew = Effect.fnUntraced(function*(lease: number, grantedAt: number, ttlMillis: number) {
    const deadline = yield* FiberHandle.make()
    yield* Effect.addFinalizer(() => doubt)
    const own: Renewal.Kept = kept = { id: lease, ttlMillis, since: grantedAt }
    const onRenewed = Effect.gen(function*() {
      const left = own.since + ttlMillis - now()
      yield* FiberHandle.run(deadline, Effect.delay(doubt, Math.max(0, left)))
      if (left > 0) yield* Effect.andThen(doubtful.close, certain.open)
    })
    yield* onRenewed
    // The timeout grows, because this process may be the slow one.
    const end = yield* Renewal.run(client, own, {
      limitMillis: ttlMillis + Limits.doubtMillis,
      timeoutMillisMax: ttlMillis,
      onRenewed
    })
    return end === "ended" ? "it has ended" : own.lastFailure ?? "the process was paused"
  }, Effect.scoped)

  const hold = Effect.gen(function*() {
    const grantedAt = now()
    const granted = yield* Effect.acquireRelease(
      client.grantLease(ttlMillis),
      // Without an answer it ends by itself.
      ({ id }) => Effect.ignore(client.revokeLease(id, { timeout: Math.min(ttlMillis, revokeMillisMax) })),
      { interruptible: true }
    )
    const { ended } = current = { lease: granted.id, ended: yield* Deferred.make<string>() }
    const begin = Effect.gen(function*() {
      const { machine, claimedAt } = yield* Machines.claim(store, granted.id)
      if (revision > 0) yield* Effect.logInfo("this process has a lease again")
      revision = claimedAt
      fence = Transaction.lease(Machines.keyOf(store.layout, machine), "=", granted.id)
      yield* generator.setMachineId(MachineId.make(machine))
      // It closes after the next finalizer. So `tenure` never gives one whose scope is closing.
      const scope = yield* Scope.fork(yield* Effect.scope)
      yield* Effect.addFinalizer(() => Effect.sync(() => next = Deferred.makeUnsafe()))
      yield* Deferred.succeed(next, { lease: granted.id, machine, scope })
      return yield* Deferred.await(ended)
    })
    const why = yield* Effect.raceFirst(renew(granted.id, grantedAt, granted.ttlMillis), Effect.scoped(begin))
    yield* Effect.logWarning(`this process has lost its lease and its shards, and takes a new lease: ${why}`)
    // Once the lease is revoked, other runners start what this one may still be stopping.
    yield* Effect.timeoutOption(stopped.await, granted.ttlMillis)
  }).pipe(Effect.scoped)

  const failed = yield* Deferred.make<never, ActorsError | ClientError>()
  const first = next
  yield* hold.pipe(
    Effect.catch((error) => Deferred.fail(failed, error)),
    Effect.flatMap((hasFailed) => hasFailed ? Effect.void : Effect.forever(persistently("take a lease")(hold))),
    Effect.forkScoped
  )
  yield* Effect.raceFirst(Deferred.await(first), Deferred.await(failed))
  return {
    ttlMillis,
    tenure: Effect.suspend(() => Deferred.await(next)),
    certainLease: () => isCertain() ? current?.lease : undefined,
    isCertain,
    untilCertain: Effect.suspend(() => Effect.andThen(isCertain() ? Effect.void : doubt, certain.await)),
    revision: () => revision,
    fence: () => fence,
    trouble: () => kept?.lastFailure,
    end: (lease, why) =>
      Effect.suspend(() =>
        current?.lease === lease ? Effect.asVoid(Deferred.succeed(current.ended, why)) : Effect.void
      ),
    whileCertain: (effect) => {
      // The race also waits for the child fibers of the effect.
      const once = Effect.raceFirst(Effect.scoped(Effect.andThen(effect, Effect.never)), doubtful.await)
      return Effect.forever(Effect.scoped(Effect.all([certain.await, counted, once])))
    }
  }
})
