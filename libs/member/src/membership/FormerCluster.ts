/**
 * A member founds a cluster alone, and others join it. It then loses its disk, and starts empty or from a backup. Its usual list has no
 * other member to ask. The only sign of its former cluster is that those members still dial its address. So it begins no cluster while
 * they do. If they dial it later while it is alone, it stops until an operator has decided. So does a survivor after `dkv recover`,
 * if the members that seemed lost return, or if a second survivor was recovered too.
 */
import { MemberStopped, type RaftNode } from "@dkv/raft"
import { type Control, PeerPort } from "@dkv/transport"
import { Effect, Option, Queue } from "effect"
import type { Initialised } from "../control/ControlMessage.ts"
import * as Retry from "../control/Retry.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import type { MemberRecordError, Record } from "../identity/MemberRecord.ts"
import * as Limits from "../Limits.ts"
import * as Bootstrap from "./Bootstrap.ts"

/** Fails if an earlier start has found the former cluster. */
export const check = (self: MemberIdentity): Effect.Effect<void, MemberStopped> =>
  Effect.suspend(() => {
    const { rivalCluster } = self.record()
    return rivalCluster === undefined ? Effect.void : Effect.fail(stopped(self, rivalCluster))
  })

/** Whether the member is about to begin a cluster, and has no other member to ask. */
export const beginsAlone = (self: MemberIdentity): boolean => {
  const { initialCluster, initialClusterState, joins } = self.options
  const { clusterId, restored } = self.record()
  const isNew = Option.isNone(clusterId) && initialClusterState === "new" && !joins
  return initialCluster.length <= 1 && (isNew || restored?.stage === "unused")
}

/** Returns if the member may go on to find or found its cluster, or to run on restored data. */
export const listen = Effect.fnUntraced(
  function*(self: MemberIdentity): Effect.fn.Return<void, never, PeerPort.PeerPort> {
    const other = yield* Effect.timeoutOption(nextDial(self), Limits.formerPeersMillis)
    if (Option.isNone(other)) return
    const reason = `${dialledBy(self, other.value)}, so it begins no second cluster. To return to that cluster, ` +
      `${rejoin}. Otherwise stop all members of that cluster, and start it again`
    self.setWaiting(reason)
    yield* Effect.logError(reason)
    return yield* Effect.never
  }
)

/** Fails if a member that has begun its cluster alone, and still is, finds the cluster that it belongs to. */
export const watch = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: RaftNode.RaftNode["Service"]
): Effect.fn.Return<never, MemberStopped | MemberRecordError, PeerPort.PeerPort | Control.Control> {
  const isJoined = Effect.map(node.status, ({ configuration }) => configuration.members.length > 1)
  const other = yield* hasBegunAlone(self.record()) ? dialler(self, isJoined) : relative(self, isJoined)
  if (other === undefined || (yield* isJoined)) return yield* Effect.never
  yield* self.update((record) => ({ ...record, rivalCluster: other }))
  return yield* stopped(self, other)
})

const dialler = Effect.fnUntraced(function*(self: MemberIdentity, isJoined: Effect.Effect<boolean>) {
  const other = yield* nextDial(self)
  yield* Retry.until(Effect.zipWith(mayServe(self, other), isJoined, (serves, joined) => serves || joined))
  return other
})

/** The id of a listed cluster that continues the same data as this recovered member. Undefined once another member has joined. */
const relative = Effect.fnUntraced(function*(self: MemberIdentity, isJoined: Effect.Effect<boolean>) {
  if (self.record().formerClusters.length === 0) return undefined
  let found: string | undefined
  yield* Retry.until(Effect.gen(function*() {
    if (yield* isJoined) return true
    const answers = (yield* Bootstrap.probeListed(self)).flatMap(({ answer }) => Option.toArray(answer))
    found = answers.filter((one) => one._tag === "Initialised").find((one) => prevails(self, one))?.clusterId
    return found !== undefined
  }))
  return found
})

/**
 * The old cluster prevails if it takes writes, and has this address: a copy that was recovered elsewhere may run. Of two recovered
 * members, one that is alone stops. If both are alone, the first in the alphabet goes on, as after a restore.
 */
const prevails = ({ options, record }: MemberIdentity, other: Initialised): boolean => {
  const { clusterId, formerClusters } = record()
  const { members } = other.configuration
  if (Option.contains(clusterId, other.clusterId)) return false
  if (formerClusters.includes(other.clusterId)) {
    return other.isLeader && members.some(({ peerAddress }) => peerAddress === options.peerAddress)
  }
  return other.formerClusters?.some((id) => formerClusters.includes(id)) === true &&
    (members.length > 1 || other.name < options.name)
}

/** A cluster without a leader takes no writes, as when one member was not emptied for a restore. Only listed members can be asked. */
const mayServe = (self: MemberIdentity, clusterId: string): Effect.Effect<boolean, never, Control.Control> =>
  Effect.map(Bootstrap.probeListed(self), (replies) =>
    replies.length === 0 ||
    replies.some(({ answer }) =>
      Option.exists(answer, (one) => one._tag === "Initialised" && one.clusterId === clusterId && one.isLeader)
    ))

/** After `dkv recover`, a member has neither a founding nor a restore in its record. */
const hasBegunAlone = ({ founding, restored }: Record): boolean =>
  restored?.stage === "alone" || Option.exists(founding, ({ members }) => members.length === 1)

const stopped = (self: MemberIdentity, other: string): MemberStopped =>
  new MemberStopped({
    message: `${rivalOf(self, other)}, but it has begun another cluster. To return to the first one, ${rejoin}. ` +
      "To keep its own data instead, stop all members of that cluster, and run dkv recover on its data directory"
  })

const rivalOf = (self: MemberIdentity, other: string): string =>
  hasBegunAlone(self.record())
    ? dialledBy(self, other)
    : `${self.options.name} is listed with members of cluster ${other}, which continues the same data`

const dialledBy = ({ options }: MemberIdentity, clusterId: string): string =>
  `cluster ${clusterId} has a member at ${options.peerAddress}, the address of ${options.name}`

const rejoin = "move its data directory away, and start it with --join and the peer address of another member"

/** The id of the next other cluster whose Raft dials this port. */
const nextDial = Effect.fnUntraced(function*(self: MemberIdentity) {
  const dials = yield* Queue.dropping<string>(1)
  yield* (yield* PeerPort.PeerPort).onHello?.(({ clusterId, kind }) => {
    if (kind === "raft" && !Option.contains(self.record().clusterId, clusterId)) Queue.offerUnsafe(dials, clusterId)
  }) ?? Effect.void
  return yield* Queue.take(dials)
}, Effect.scoped)
