/** When a process is ready for calls. All that it looks at is in memory. */
import { Array as Arr, Effect } from "effect"
import type { ShardingConfig } from "effect/cluster"
import * as Limits from "../base/Limits.ts"
import type { ShardOwners } from "./ShardOwners.ts"
import type { Permit } from "./Registry.ts"
import type { Session } from "./Session.ts"
import type { ShardLocks } from "./ShardLocks.ts"

/**
 * The answer to a readiness probe. `isReached` is undefined for a process that only calls. Shards that move do not count: they move at
 * each step of a deploy, and all replicas would then leave the load balancer at once.
 */
export const isReady = (owners: ShardOwners, session: Session, isReached: (() => boolean) | undefined): boolean => {
  const lease = session.certainLease()
  if (lease === undefined) return false
  if (isReached === undefined) return owners.views.runners.now().size + owners.views.waiting.now().size > 0
  // A rolling deploy stops the next older runner only when this one is ready.
  return owners.isWaiting(lease) || (owners.isListed(lease) && isReached())
}

/** Waits until each shard of the groups of a process has an owner, and until a runner has its share. One that waits for older runners has none. */
export const wait = Effect.fnUntraced(function*(
  owners: ShardOwners,
  session: Session,
  permit: Permit | undefined,
  locks: ShardLocks | undefined,
  { assignedShardGroups, availableShardGroups, shardsPerGroup }: ShardingConfig.ShardingConfig["Service"]
): Effect.fn.Return<void> {
  const groups = locks === undefined ? availableShardGroups : assignedShardGroups
  const shards = groups.flatMap((group) => Arr.range(1, shardsPerGroup).map((id) => `${group}:${id}`))
  for (let calmMillis = 0;; yield* Effect.sleep(Limits.assignmentsMillis)) {
    const { lease } = yield* session.tenure
    const hasOwners = shards.every((shard) => owners.of(shard) !== undefined)
    if (hasOwners && permit?.isWaiting() === true && owners.isWaiting(lease)) return
    const isCalm = hasOwners && (locks === undefined || (owners.isListed(lease) && !locks.isWaiting()))
    calmMillis = isCalm ? calmMillis + Limits.assignmentsMillis : 0
    // With more runners than shards, the share of a runner may be empty.
    const hasShare = locks === undefined || shards.some((shard) => locks.held(shard) !== undefined) ||
      calmMillis > Limits.lockWishMillis
    if (isCalm && hasShare) return
  }
})
