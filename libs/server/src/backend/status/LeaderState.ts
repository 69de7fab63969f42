/** The ids, the term and whether there is a leader, for protocols that send them in each response. */
import { Admin } from "@dkv/protocol"
import { RaftNode } from "@dkv/raft"
import { Effect, Option, Stream } from "effect"
import type { Parts } from "../parts/Parts.ts"

export interface LeaderState {
  /** 16 hexadecimal digits each. A member without a cluster has zeros for that. */
  readonly cluster: string
  readonly member: string
  /** The term in which the leader last changed. */
  readonly term: number
  readonly hasLeader: boolean
}

/** Emits at once, and at each change of the leader. It is empty for a store without raft. */
export const changes = ({ info, node }: Parts): Stream.Stream<LeaderState> =>
  Stream.unwrap(Effect.match(node, {
    onFailure: () => Stream.empty,
    onSuccess: (node) =>
      Stream.mapEffect(node.leader, (leader) =>
        Effect.zipWith(node.status, info.cluster, ({ id, term }, cluster) => ({
          cluster: Option.getOrElse(cluster, () => Admin.noMember),
          member: id,
          term,
          hasLeader: Option.isSome(leader)
        })))
  }))

/** A store without raft is never cut off. */
export const untilCutOff = ({ node }: Parts): Effect.Effect<void> =>
  Effect.matchEffect(node, { onFailure: () => Effect.never, onSuccess: RaftNode.untilCutOff })
