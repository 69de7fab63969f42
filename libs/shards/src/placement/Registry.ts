/**
 * Effect's `RunnerStorage`. A runner is a key on its lease. The list of runners and the state of the locks are in memory.
 *
 * A runner that waits for older ones has its key below `waiting/`, so they give it no shards. Its own `Sharding` sees it as unhealthy,
 * and so only calls.
 */
import { Transaction } from "@dkv/client"
import { Duration, Effect } from "effect"
import { type RunnerHealth, RunnerStorage, type ShardingConfig } from "effect/cluster"
import * as Limits from "../base/Limits.ts"
import { orPersistenceError } from "../storage/Commits.ts"
import * as Records from "../storage/Records.ts"
import type { Store } from "../storage/Store.ts"
import type { Session, Tenure } from "./Session.ts"
import type { HeldLock, ShardLocks } from "./ShardLocks.ts"
import type { ShardOwners } from "./ShardOwners.ts"
import type * as PrefixCache from "./PrefixCache.ts"

/** `Sharding` gets an unchanged list of runners only after this time. It waits for 5 seconds at most. */
const sameRunnersMillis = 4000

export interface Entry {
  /** Effect's `Runner`, as JSON. */
  readonly runner: string
  readonly isHealthy: boolean
}

/** Whether a runner may own shards (`takeover/Takeover.ts`). */
export interface Permit {
  /** Waits for a tenure in which it may. */
  readonly tenure: Effect.Effect<Tenure>
  /** Whether it waits for the end of older runners. */
  readonly isWaiting: () => boolean
}

export interface ShardUsers {
  /** Gets each lock that `Sharding` has acquired. */
  readonly open: (lock: HeldLock) => Effect.Effect<void>
  /** Runs before a lock is released. Returns whether the handover is in order. */
  readonly close: (shard: string) => Effect.Effect<boolean>
}

/** A process that only calls has no `permit` and no `locks`. */
export const make = (
  { client, layout }: Store,
  session: Session,
  views: ShardOwners["views"],
  permit: Permit | undefined,
  locks: ShardLocks | undefined,
  { close, open }: ShardUsers
): RunnerStorage.RunnerStorage["Service"] => {
  const view = views.runners
  /** The key of this runner below `waiting/`, once it has had one. */
  let waitingKey: string | undefined

  const remove = Effect.fnUntraced(function*(key: string) {
    const { lease } = yield* session.tenure
    yield* client.transact({ if: [Transaction.lease(key, "=", lease)], then: { remove: Transaction.remove(key) } })
  })

  const stopWaiting = Effect.suspend(() =>
    waitingKey === undefined ? Effect.void : Effect.map(remove(waitingKey), () => waitingKey = undefined)
  )

  /** Returns when the list has this key. */
  const enter = Effect.fnUntraced(function*(
    list: PrefixCache.PrefixCache,
    key: string,
    address: string,
    entry: Entry,
    tenure: Effect.Effect<Tenure>
  ) {
    const warning = Effect.logWarning(
      `another process is the runner ${address} of ${layout.prefix}: this one waits until that has ended, or needs its own address`
    )
    while (true) {
      const { lease, machine } = yield* tenure
      const then = { put: Transaction.put(key, Records.encode(entry), { lease }) }
      const { succeeded } = yield* client.transact({
        if: [Transaction.isMissing(key)],
        then,
        else: { again: Transaction.nested({ if: [Transaction.lease(key, "=", lease)], then }) }
      })
      const isOwn = (keys: PrefixCache.Keys): boolean => keys.get(key)?.lease === lease
      // `Sharding` registers again without a pause while the list does not have it.
      const shown = list.until((keys) => isOwn(keys) || (!succeeded && !keys.has(key)))
      yield* Effect.raceFirst(shown, Effect.andThen(Effect.delay(warning, 1.5 * Limits.leaseMillis), Effect.never))
      if (isOwn(yield* list.keys)) return machine
    }
  })

  const register = Effect.fnUntraced(function*(address: string, runner: string, isHealthy: boolean) {
    const entry = { runner, isHealthy }
    if (permit?.isWaiting() === true) {
      return yield* enter(views.waiting, waitingKey = layout.waiting + address, address, entry, session.tenure)
    }
    const machine = yield* enter(view, layout.runners + address, address, entry, (permit ?? session).tenure)
    // This comes last, so the runner stays ready.
    yield* stopWaiting
    return machine
  }, orPersistenceError)

  const unregister = (address: string) =>
    orPersistenceError(Effect.andThen(remove(layout.runners + address), stopWaiting))

  const getRunners = Effect.map(view.keys, (keys) => {
    const entries = new Map(Array.from(keys, ([key, stored]) => [key, Records.decode<Entry>(stored)]))
    if (waitingKey !== undefined) {
      // The list may still have an older runner that had this address.
      const key = layout.runners + waitingKey.slice(layout.waiting.length)
      const own = permit!.isWaiting() ? views.waiting.now().get(waitingKey) : undefined
      entries.delete(key)
      if (own !== undefined) entries.set(key, { ...Records.decode<Entry>(own), isHealthy: false })
    }
    return Array.from(entries.values(), ({ isHealthy, runner }): [string, boolean] => [runner, isHealthy])
  })

  const setRunnerHealth = Effect.fnUntraced(function*(address: string, isHealthy: boolean) {
    const key = layout.runners + address
    const stored = (yield* view.keys).get(key)
    if (stored === undefined || waitingKey !== undefined) return
    const value = Records.encode({ ...Records.decode<Entry>(stored), isHealthy })
    yield* client.compareAndSwap(key, stored.modRevision, value, { keepLease: true })
  }, orPersistenceError)

  const isHeld = (shard: string): boolean => locks?.held(shard) !== undefined
  const storage = RunnerStorage.makeEncoded({
    register,
    // Without a lease, the entry ends by itself.
    unregister: (address) => Effect.asVoid(Effect.timeoutOption(unregister(address), Limits.leaseMillis)),
    setRunnerHealth,
    getRunners,
    acquire: (_, shards) =>
      Effect.flatMap(
        locks?.acquire(shards) ?? Effect.succeed([]),
        (acquired) => Effect.forEach(acquired, (lock) => Effect.as(open(lock), lock.shard))
      ).pipe(
        // After its timeout, `Sharding` does not know of these locks, and may never ask for them again.
        Effect.onInterrupt(() => Effect.forEach(shards, (shard) => locks?.release(shard) ?? Effect.void))
      ),
    refresh: (_, shards) => Effect.sync(() => shards.filter(isHeld)),
    release: Effect.fnUntraced(function*(_, shard) {
      if (locks === undefined) return
      if (yield* close(shard)) yield* locks.markClean(shard)
      yield* locks.release(shard)
    }),
    releaseAll: () => locks?.releaseAll ?? Effect.void
  })
  // `Sharding` asks for all its shards several times a second. The encoded form would parse each name again.
  return {
    ...storage,
    refresh: (_, shards) => Effect.sync(() => Array.from(shards).filter((shard) => isHeld(shard.toString())))
  }
}

/**
 * The storage for `Sharding`, which asks for the runners in a loop. A call that would get the same list again waits for a change.
 * With `runnerJoinDebounce`, `Sharding` also needs that loop to notice that time has passed.
 */
export const waitingForChanges = (
  storage: RunnerStorage.RunnerStorage["Service"],
  view: PrefixCache.PrefixCache,
  permit: Permit | undefined,
  { runnerJoinDebounce }: ShardingConfig.ShardingConfig["Service"]
): RunnerStorage.RunnerStorage["Service"] => {
  if (!Duration.isZero(Duration.fromInputUnsafe(runnerJoinDebounce))) return storage
  let seen: PrefixCache.Keys | undefined
  let takenOver: Effect.Effect<unknown> = Effect.never
  const getRunners = Effect.gen(function*() {
    yield* Effect.timeoutOption(Effect.raceFirst(view.until((keys) => keys !== seen), takenOver), sameRunnersMillis)
    seen = view.now()
    takenOver = permit?.isWaiting() === true ? permit.tenure : Effect.never
    return yield* storage.getRunners
  })
  return { ...storage, getRunners }
}

/** A runner without a lease is not listed, and a listed one sets its own health (`UnreachableRunners.ts`). So Effect has nothing to change. */
export const health = ({ layout }: Store, view: PrefixCache.PrefixCache): RunnerHealth.RunnerHealth["Service"] => ({
  isAlive: ({ host, port }) =>
    Effect.sync(() => {
      const stored = view.now().get(`${layout.runners}${host}:${port}`)
      return stored === undefined || Records.decode<Entry>(stored).isHealthy
    })
})
