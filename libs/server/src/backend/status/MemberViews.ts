/** The members and the status of this one, as clients get them. */
import { Admin } from "@dkv/protocol"
import { Configuration } from "@dkv/raft"
import type { MemberId, RaftNode } from "@dkv/raft"
import type { Vitals } from "@dkv/telemetry"
import { type Effect, Option } from "effect"
import type { MemberInfo } from "../parts/MemberInfo.ts"
import type { Store } from "../parts/Parts.ts"

export const viewOf = (status: RaftNode.Status, member: Configuration.Member): Admin.MemberView =>
  new Admin.MemberView({
    id: member.id,
    name: member.name,
    peerAddress: member.peerAddress,
    clientAddress: member.clientAddress,
    role: !Configuration.isVoter(status.configuration, member.id) ? "learner" : member.witness ? "witness" : "voter",
    autoPromote: member.autoPromote,
    priority: member.priority,
    isLeader: Option.getOrUndefined(status.leader) === member.id
  })

export const listOf = (status: RaftNode.Status): Admin.MemberListView =>
  new Admin.MemberListView({
    members: status.configuration.members.map((member) => viewOf(status, member)),
    leader: status.leader,
    isJoint: Configuration.isJoint(status.configuration)
  })

export const statusOf = (
  status: RaftNode.Status,
  info: MemberInfo["Service"],
  { cluster, differing, fenced, isRemoved, space, vitals, waiting }: {
    readonly fenced: Option.Option<string>
    readonly waiting: Option.Option<string>
    readonly space: Effect.Success<Store["space"]>
    readonly differing: ReadonlyArray<string>
    readonly cluster: Option.Option<string>
    readonly isRemoved: boolean
    readonly vitals: Vitals.Vitals
  }
): Admin.StatusView => {
  const { configuration } = status
  const nameOf = (id: MemberId) => Configuration.find(configuration, id)?.name ?? ""
  return new Admin.StatusView({
    id: status.id,
    name: info.name,
    version: info.version,
    clientAddress: info.clientAddress,
    peerAddress: info.peerAddress,
    role: status.role,
    term: status.term,
    leader: status.leader,
    leaderName: Option.match(status.leader, { onNone: () => "", onSome: nameOf }),
    commitIndex: status.commitIndex,
    appliedIndex: status.appliedIndex,
    lastIndex: status.lastIndex,
    previousIndex: status.previousIndex,
    members: configuration.members.length,
    voters: configuration.voters.length,
    copies: status.copies,
    peers: status.peers.map((peer) => new Admin.PeerView({ ...peer, name: nameOf(peer.id) })),
    fenced: Option.orElse(
      fenced,
      () =>
        Option.map(Option.fromUndefinedOr(status.damage), (damage) => `the state is damaged, the log is not: ${damage}`)
    ),
    ...Option.isSome(cluster) && { cluster: cluster.value },
    ...Option.isSome(waiting) && { waiting: waiting.value },
    ...status.level !== undefined && { level: status.level },
    ...status.levelHeldBackBy !== undefined && { levelHeldBackBy: status.levelHeldBackBy.map(nameOf) },
    ...differing.length > 0 && { differing },
    ...space?.bytes !== undefined && { spaceBytes: space.bytes, spaceBytesMax: space.bytesMax },
    ...space?.diskBytes !== undefined && { diskBytes: space.diskBytes },
    ...space?.alarms !== undefined && { alarms: space.alarms },
    ...status.contacts !== undefined && { contacts: status.contacts },
    ...isRemoved && { isRemoved },
    ...vitals
  })
}
