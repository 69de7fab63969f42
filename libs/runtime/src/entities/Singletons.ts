/** A singleton is not fenced. So it runs only while the lease is certain, and does not start while an evicted runner may still run it. */
import { Effect, Stream } from "effect"
import { EntityId, type Sharding } from "effect/cluster"
import { persistently } from "@dkv/shards/base/Retries"
import type { Session } from "@dkv/shards/placement/Session"
import type { Fences, Lock } from "@dkv/shards/storage/Commits"
import type { Store } from "@dkv/shards/storage/Store"

type Service = Sharding.Sharding["Service"]

export const register =
  (sharding: Service, store: Store, session: Session, locks: Fences): Service["registerSingleton"] =>
  (name, run, options) => {
    const shard = String(sharding.getShardId(EntityId.make(name), options?.shardGroup ?? "default"))
    const asOwner: typeof run = Effect.gen(function*() {
      // The session may have a new lease before `Sharding` has noticed that the lock has ended with the old one.
      for (let lock = locks.held(shard); lock !== undefined; lock = locks.held(shard)) {
        yield* awaitEarlierEvictions(store, lock, name)
        if (locks.held(shard) === lock) return yield* run
      }
    })
    return sharding.registerSingleton(name, session.whileCertain(asOwner), options)
  }

/** Only a runner that was evicted before this lock was taken can still run the singleton. So a crash loop delays it only once. */
const awaitEarlierEvictions = ({ client, layout }: Store, { revision }: Lock, name: string): Effect.Effect<void> =>
  client.follow({ prefix: layout.evicted }).pipe(
    Stream.takeWhile((marks) => [...marks.values()].some(({ createRevision }) => createRevision < revision)),
    Stream.zipWithIndex,
    Stream.runForEach(([, at]) =>
      at === 0
        ? Effect.logInfo(`the singleton ${name} starts when the lease of an evicted runner has ended`)
        : Effect.void
    ),
    persistently("look for evicted runners")
  )
