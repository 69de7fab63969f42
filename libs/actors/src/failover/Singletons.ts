/** A singleton is not fenced. So it runs only while the lease is certain, and does not start while an evicted runner has a lease. */
import { Effect } from "effect"
import { EntityId, type Sharding } from "effect/cluster"
import type { Fences } from "../store/Commits.ts"
import type { Store } from "../store/Store.ts"
import * as Evictions from "./Evictions.ts"
import type { Session } from "../runners/Session.ts"

type Service = Sharding.Sharding["Service"]

export const register =
  (sharding: Service, store: Store, session: Session, locks: Fences): Service["registerSingleton"] =>
  (name, run, options) => {
    const shard = String(sharding.getShardId(EntityId.make(name), options?.shardGroup ?? "default"))
    // The session may have a new lease before `Sharding` has noticed that the lock has ended with the old one.
    const ifOwner = Effect.suspend(() => locks.held(shard) === undefined ? Effect.void : Effect.asVoid(run))
    return sharding.registerSingleton(
      name,
      session.whileCertain(Effect.andThen(Evictions.awaitNone(store), ifOwner)),
      options
    )
  }
