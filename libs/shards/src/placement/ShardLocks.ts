/**
 * The locks of a runner on its shards. They are keys on its lease.
 *
 * One fiber does all writes: it takes the free locks that are wanted, and deletes the locks of this lease that the runner does not
 * hold. So a call that has timed out, or whose outcome is unknown, leaves no lock behind.
 */
import { Transaction } from "@dkv/client"
import { Array as Arr, Deferred, Effect, Exit, Fiber, FiberHandle, Latch, Option, Scope } from "effect"
import * as Limits from "../base/Limits.ts"
import { persistently } from "../base/Retries.ts"
import { stepsOf } from "../storage/Changes.ts"
import { type Fences, type Lock, removeUnchanged } from "../storage/Commits.ts"
import { part } from "../storage/Layout.ts"
import type { Store } from "../storage/Store.ts"
import type { Session, Tenure } from "./Session.ts"
import type { PrefixCache } from "./PrefixCache.ts"

export interface HeldLock extends Lock {
  /** The owner before has not handed the shard over in order. */
  readonly followsCrash: boolean
}

export interface ShardLocks extends Fences {
  /** Waits for at least one of these locks, and a moment for the others. If it is interrupted, the next call goes on. */
  readonly acquire: (shards: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<HeldLock>>
  readonly release: (shard: string) => Effect.Effect<void>
  /** Records that the shard is handed over in order. */
  readonly markClean: (shard: string) => Effect.Effect<void>
  /** Whether the runner waits for a lock. */
  readonly isWaiting: () => boolean
  readonly releaseAll: Effect.Effect<void>
}

export const none: Fences = { held: () => undefined, lose: () => Effect.void, adopt: () => Effect.void }

export const make = Effect.fnUntraced(function*(
  store: Store,
  session: Pick<Session, "tenure">,
  view: PrefixCache,
  address: string
): Effect.fn.Return<ShardLocks, never, Scope.Scope> {
  const { client, layout } = store
  const held = new Map<string, HeldLock>()
  /** Locks of this runner that `acquire` has not returned yet. */
  const taken = new Map<string, HeldLock>()
  let wanted: ReadonlyArray<string> = []
  let hasTaken = Deferred.makeUnsafe<void>()
  const work = Latch.makeUnsafe(false)
  view.listen(() => work.openUnsafe())
  const keyOf = (shard: string): string => layout.locks + part(shard)
  const isMissing = (shard: string): boolean => !held.has(shard) && !taken.has(shard)

  const take = Effect.fnUntraced(function*({ lease, scope }: Tenure, shards: ReadonlyArray<string>) {
    const steps = shards.map((shard) =>
      Transaction.nested({
        if: [Transaction.isMissing(keyOf(shard))],
        then: {
          put: Transaction.put(keyOf(shard), address, { lease }),
          inUse: Transaction.replace(layout.inUse(shard), "")
        }
      })
    )
    const outcome = yield* client.transact({ then: stepsOf(steps) })
    for (const [at, shard] of shards.entries()) {
      const one = outcome.succeeded ? outcome.results[at] : undefined
      if (one?.succeeded !== true) continue
      const followsCrash = Option.isSome(one.results.inUse)
      const lock = {
        shard,
        key: keyOf(shard),
        revision: outcome.revision,
        followsCrash,
        scope: yield* Scope.fork(scope)
      }
      taken.set(shard, lock)
      const forget = () => [held, taken].forEach((locks) => locks.get(shard) === lock && locks.delete(shard))
      yield* Scope.addFinalizer(lock.scope, Effect.andThen(Effect.sync(forget), work.open))
    }
  })

  const reconcile = Effect.gen(function*() {
    const tenure = yield* session.tenure
    for (const lock of [...taken.values()]) if (!wanted.includes(lock.shard)) yield* drop(lock)
    const keys = yield* view.keys
    const own = new Map([...held.values(), ...taken.values()].map(({ key, revision }) => [key, revision]))
    const strays = [...keys].filter(([key, { createRevision, lease }]) =>
      lease === tenure.lease && own.get(key) !== createRevision
    )
    yield* removeUnchanged(store, strays.map(([, stray]) => stray))
    const free = wanted.filter((shard) => isMissing(shard) && !keys.has(keyOf(shard)))
    for (const some of Arr.chunksOf(free, Limits.batchMax)) yield* take(tenure, some)
    const waiting = hasTaken
    hasTaken = Deferred.makeUnsafe()
    yield* Deferred.succeed(waiting, undefined)
  })
  yield* work.await.pipe(
    Effect.andThen(work.close),
    Effect.andThen(persistently("take or release shards")(reconcile)),
    Effect.forever,
    Effect.forkScoped
  )

  const until = (isMet: () => boolean): Effect.Effect<void> =>
    Effect.suspend(() => isMet() ? Effect.void : Effect.andThen(Deferred.await(hasTaken), until(isMet)))
  const want = (shards: ReadonlyArray<string>) => Effect.andThen(Effect.sync(() => wanted = shards), work.open)
  const expiry = yield* FiberHandle.make()

  const acquire: ShardLocks["acquire"] = Effect.fnUntraced(function*(shards) {
    yield* want(shards)
    yield* FiberHandle.run(expiry, Effect.delay(want([]), Limits.lockWishMillis))
    yield* Effect.timeoutOption(until(() => !shards.some(isMissing)), Limits.lockPatienceMillis)
    yield* until(() => !shards.every(isMissing))
    wanted = shards.filter(isMissing)
    return shards.flatMap((shard) => {
      const lock = taken.get(shard) ?? held.get(shard)
      taken.delete(shard)
      if (lock !== undefined) held.set(shard, lock)
      return lock ?? []
    })
  })

  const release: ShardLocks["release"] = (shard) =>
    Effect.suspend(() => held.has(shard) ? drop(held.get(shard)!) : Effect.void)

  return {
    acquire,
    release,
    releaseAll: Effect.andThen(
      want([]),
      Effect.suspend(() => Effect.forEach([...held.values()], drop, { discard: true }))
    ),
    // If it fails, the next owner only takes more care.
    markClean: (shard) =>
      Effect.suspend(() =>
        held.has(shard)
          ? Effect.ignore(
            client.compareAndDelete(layout.inUse(shard), held.get(shard)!.revision, { timeout: Limits.tickMillis })
          )
          : Effect.void
      ),
    isWaiting: () => wanted.length > 0,
    held: (shard) => held.get(shard),
    adopt: (lock) =>
      Effect.suspend(() => {
        held.set(lock.shard, { ...lock, followsCrash: false })
        return Scope.addFinalizer(
          lock.scope,
          Effect.sync(() => held.get(lock.shard)?.scope === lock.scope && held.delete(lock.shard))
        )
      }),
    // A scope does not interrupt the fiber that closes it, and that may be one of the lock's own.
    lose: (lock) =>
      Effect.suspend(() =>
        held.get(lock.shard)?.scope === lock.scope
          ? Effect.flatMap(Effect.forkDetach(release(lock.shard), { startImmediately: true }), Fiber.join)
          : Effect.void
      )
  }
})

const drop = ({ scope }: HeldLock): Effect.Effect<void> => Scope.close(scope, Exit.void)
