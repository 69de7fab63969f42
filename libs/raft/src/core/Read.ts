/**
 * Linearizable reads without writing to the log. The leader notes its commit index, confirms with a round of heartbeats
 * that it still leads, and only then lets the reads go ahead.
 *
 * Rounds are numbered within a term. A reply confirms only its own round and earlier ones, so an old acknowledgement
 * can never confirm a newer read (etcd #20418). A leader with a lease needs no round. Source: dissertation §6.4.
 *
 * The request of a follower is itself a confirmation. The follower sent it after the read began, and in a term in which
 * it follows this leader. So it had not voted for a later leader when the read began. If both together are a quorum, as
 * two of three voters, then there was no later leader, and every write that was acknowledged before the read is
 * committed here. The read needs no round.
 */
import type { CoreState } from "./CoreState.ts"
import type { FromPeer, Read } from "./Input.ts"
import * as Lease from "./Lease.ts"
import type { HeartbeatReply, ReadIndex, ReadIndexReply } from "./Message.ts"
import * as PendingReads from "./PendingReads.ts"
import * as Quorum from "./Quorum.ts"
import * as RoleChange from "./RoleChange.ts"
import * as Tracker from "./Tracker.ts"

export { abandon, make, type Reads, waitingReadsMax } from "./PendingReads.ts"

export const onRead = (core: CoreState, { id }: Read): void => PendingReads.wait(core, { from: "", id })

export const onReadElsewhere = (core: CoreState, { id }: Read): void => {
  if (core.leader === "") core.out.reads.push({ id, index: -1 })
  else core.send(core.leader, { _tag: "ReadIndex", term: core.term, id })
}

export const onReadIndex = (core: CoreState, { from, message }: FromPeer<ReadIndex>): void => {
  const read = { from, id: message.id }
  const isConfirmed = core.commitIndex >= core.leaderSince &&
    Quorum.isQuorum(core.configuration, (id) => id === core.id || id === from)
  if (isConfirmed) PendingReads.answer(core, read, core.commitIndex)
  else PendingReads.wait(core, read)
}

export const onReadIndexElsewhere = (core: CoreState, { from, message }: FromPeer<ReadIndex>): void => {
  core.send(from, { _tag: "ReadIndexReply", term: core.term, id: message.id, index: -1 })
}

/**
 * Only the leader that was asked answers, and an index that it confirmed stays valid in every later term. The reply
 * also contains the commit index. This member commits as far as its log is known to agree with the leader's, and needs
 * no heartbeat for that.
 */
export const onReadIndexReply = (core: CoreState, { from, message }: FromPeer<ReadIndexReply>): void => {
  if (message.term === core.term && from === core.leader) {
    core.commitTo(Math.min(message.index, core.matchedIndex))
    if (core.out.configurationChanged) RoleChange.followConfiguration(core)
  }
  core.out.reads.push({ id: message.id, index: message.index })
}

export const onHeartbeatReply = (core: CoreState, input: FromPeer<HeartbeatReply>): void => {
  const progress = Tracker.onReply(core, input)
  if (progress === undefined) return
  const { message } = input
  if (message.round > progress.round) {
    progress.round = message.round
    progress.confirmedAt = Lease.sentAt(core, message.round)
  }
  if (core.reads.confirming.length > 0) confirm(core)
  Tracker.onHeartbeatReply(core, progress)
}

/**
 * Part of `Core.settle` of a leader. With a lease, reads go ahead at once. Otherwise this starts a round if reads wait
 * and no round is under way.
 *
 * The lease was valid at `core.now`, which is after the callers asked and before they get their answers. At that moment
 * no other member could commit anything, so this leader's commit index was that of the cluster. That makes the read
 * linearizable, even if the process stops for a long time before the answers leave.
 */
export const settle = (core: CoreState): void => {
  const reads = core.reads
  // the members that had not answered may have left, and then no further answer would trigger this
  if (core.out.configurationChanged && reads.confirming.length > 0) confirm(core)
  if (reads.waiting.length > 0 && Lease.holds(core, core.now)) {
    return PendingReads.release(core, reads.waiting, core.commitIndex)
  }
  if (reads.waiting.length === 0 || reads.confirming.length > 0 || core.commitIndex < core.leaderSince) return
  const confirming = reads.waiting
  reads.waiting = reads.confirming
  reads.confirming = confirming
  reads.index = core.commitIndex
  Tracker.broadcastHeartbeat(core)
  reads.round = core.round
  confirm(core)
}

const confirm = (core: CoreState): void => {
  const confirmed = Quorum.reachedValue(
    core.configuration,
    (id) => id === core.id ? core.round : core.progress.get(id)?.round ?? 0
  )
  if (confirmed >= core.reads.round) PendingReads.release(core, core.reads.confirming, core.reads.index)
}
