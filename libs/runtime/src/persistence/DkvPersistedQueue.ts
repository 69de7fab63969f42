/** Effect's `PersistedQueue` over a dkv cluster, and so `DurableQueue`. `docs/guides/effect/stores.md` has an example. */
import { Client } from "@dkv/client"
import { Cause, Clock, Context, Duration, Effect, Layer, RcMap } from "effect"
import type { Scope } from "effect"
import { Entity } from "effect/cluster"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Limits from "@dkv/shards/base/Limits"
import { part } from "@dkv/shards/storage/Layout"
import { InWorker, withRank } from "@dkv/shards/storage/space/Overdraft"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as QueueOffers from "@dkv/workflows/steps/QueueOffers"
import * as Entries from "./Entries.ts"
import * as Elements from "./queue/Elements.ts"
import * as Keys from "./queue/Keys.ts"
import * as Taking from "./queue/Taking.ts"
import * as Worker from "./queue/Worker.ts"
import { IsChecking } from "@dkv/shards/base/StoredChecks"

export interface Options {
  /** All keys begin with it, for example `"jobs/"`. A missing slash at its end is added. */
  readonly prefix: string
  /** The elements of a process return when it was silent for this time. At least 2 seconds. Default 5 seconds. */
  readonly leaseTtl?: Duration.Input | undefined
}

/**
 * The store alone. `take` waits while the cluster does not answer, and interrupts its fiber when this layer or its client has closed. An
 * `offer` that fails may still have added its element.
 */
export const layerStore = (options: Options): Layer.Layer<PersistedQueue.PersistedQueueStore, never, Client.Client> =>
  Layer.effect(PersistedQueue.PersistedQueueStore, make(options))

/** What `PersistedQueue.make`, `DurableQueue` and `PersistedQueue.layerCleanup` need. */
export const layer = (
  options: Options
): Layer.Layer<PersistedQueue.PersistedQueueFactory | PersistedQueue.PersistedQueueStore, never, Client.Client> =>
  Layer.provideMerge(
    Layer.effect(PersistedQueue.PersistedQueueFactory, Effect.map(PersistedQueue.makeFactory, markingWorkers)),
    layerStore(options)
  )

type Factory = PersistedQueue.PersistedQueueFactory["Service"]

/** Only the factory sees the handlers. So for the store alone, what they write is new work. */
const markingWorkers = (factory: Factory): Factory => ({
  make: (options) =>
    Effect.map(factory.make(options), (queue) => ({
      ...queue,
      take: (handle) =>
        Effect.withFiber((fiber) =>
          fiber.getRef(IsChecking) ? Effect.never : Effect.provideService(queue.take(handle), InWorker, true)
        )
    }))
})

const make = Effect.fnUntraced(function*(
  options: Options
): Effect.fn.Return<PersistedQueue.PersistedQueueStore["Service"], never, Client.Client | Scope.Scope> {
  const client = yield* Client.Client
  const prefix = Entries.withSlash(options.prefix)
  const ofWorkers = withRank({ client }, ranks.backlog).client
  const queueOf = (name: string, isNew = false): Keys.Queue => ({
    client: isNew ? client : ofWorkers,
    keys: new Keys.Keys(prefix, name)
  })
  const workers: RcMap.RcMap<string, Worker.Worker> = yield* RcMap.make({
    lookup: (name: string) =>
      Worker.make(
        queueOf(name),
        options.leaseTtl ?? Limits.queueLeaseMillis,
        Effect.suspend(() => RcMap.get(workers, name))
      ),
    idleTimeToLive: Limits.queueIdleMillis
  })
  let sequence = 0

  return {
    offer: ({ deduplicate, delay = Duration.zero, element, id, isCustomId, name }) =>
      Effect.flatMap(Effect.all([Clock.currentTimeMillis, isNewWork]), ([now, isNew]) => {
        const place = { dueAt: now + Duration.toMillis(delay), sequence: sequence++, attempts: 0, id: part(id) }
        return QueueOffers.offer(
          name,
          id,
          (reopens) =>
            Elements.add(
              queueOf(name, isNew),
              place,
              { id, isCustomId, value: element },
              reopens ?? (deduplicate === "untilExecuted" ? Effect.succeed(true) : undefined)
            )
        )
      }).pipe(failed(`offer to the queue ${name}`)),
    take: (taking) =>
      Effect.flatMap(RcMap.get(workers, taking.name), (worker) => Taking.take(queueOf(taking.name), worker, taking))
        .pipe(failed(`take from the queue ${taking.name}`), endingFiber),
    cleanup: Effect.fnUntraced(function*({ failedTimeToLive, timeToLive }) {
      const now = yield* Clock.currentTimeMillis
      yield* Elements.removeEnded(client, prefix, "completed", now - Duration.toMillis(timeToLive))
      if (failedTimeToLive === undefined) return
      yield* Elements.removeEnded(client, prefix, "failed", now - Duration.toMillis(failedTimeToLive))
    }, failed(`clean up the queues of ${prefix}`))
  }
})

/**
 * Turns the interrupt of a close into one that cannot be caught. The worker of a `DurableQueue` catches each cause of `take`, logs it,
 * and takes again at once.
 */
const endingFiber = <A, E, R>(take: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchCauseIf(take, Cause.hasInterruptsOnly, (cause) =>
    Effect.withFiber((fiber) => {
      fiber.interruptUnsafe(fiber.id)
      return Effect.failCause(cause)
    }))

const isNewWork: Effect.Effect<boolean> = Effect.withFiber(({ context }) =>
  Effect.succeed(
    !Context.get(context, InWorker) && Context.getOrUndefined(context, Entity.CurrentAddress) === undefined
  )
)

const failed = (action: string) =>
  Effect.mapError((cause: { readonly message: string }) =>
    new PersistedQueue.PersistedQueueError({ message: `could not ${action}: ${cause.message}`, cause })
  )
