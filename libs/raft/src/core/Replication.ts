/**
 * Replication of the leader's log to the other members, and the commit index.
 *
 * Sources: Raft paper §5.3, §5.4.2; etcd-raft `tracker/` (probe, replicate, snapshot; windows) and
 * `findConflictByTerm`.
 */
import type { CoreState } from "./CoreState.ts"
import * as DeadMembers from "./DeadMembers.ts"
import * as Disagreement from "./Disagreement.ts"
import type { LogIndex, MemberId, Term } from "./Entry.ts"
import { overheadBytes } from "./Entry.ts"
import type { Applied, Connected, FromPeer, Propose, Sent, Unreachable, Unsent, Written } from "./Input.ts"
import { invariant } from "./Invariant.ts"
import * as Membership from "./Membership.ts"
import { type Append, type AppendReply, type Heartbeat, noRound } from "./Message.ts"
import * as OwnEntry from "./OwnEntry.ts"
import type { Progress } from "./Progress.ts"
import * as Quorum from "./Quorum.ts"
import * as Read from "./Read.ts"
import * as RoleChange from "./RoleChange.ts"
import * as Tracker from "./Tracker.ts"
import * as StateDamage from "./StateDamage.ts"
import * as Transfer from "./Transfer.ts"

export { appendOwn } from "./OwnEntry.ts"
export { broadcastHeartbeat, followConfiguration, onHeartbeatReply, onReply } from "./Tracker.ts"

// The leader's side.

/**
 * How far a leader's state machine may be behind: in committed entries, and in bytes on top of `uncommittedBytesMax`.
 * Beyond that the leader answers `Busy`.
 */
export const unappliedEntriesMax = 500_000
export const unappliedBytesMax = 64 * 1024 * 1024

export const onPropose = (core: CoreState, { bytes, count, group }: Propose): void => {
  if (core.transfer !== undefined) return void core.out.refusals.push({ group, reason: "Refused" })
  // the overhead counts too, or empty commands could pile up without limit
  const cost = bytes + count * overheadBytes
  const isFull = core.uncommittedBytes > 0 && core.uncommittedBytes + cost > core.settings.uncommittedBytesMax
  const isBehind = core.commitIndex - core.appliedIndex >= unappliedEntriesMax ||
    core.unappliedBytes >= core.settings.uncommittedBytesMax + unappliedBytesMax
  if (isFull || isBehind || core.pendingAppends.length >= core.settings.pendingAppendsMax) {
    return void core.out.refusals.push({ group, reason: "Busy" })
  }
  const firstIndex = core.log.lastIndex + 1
  core.log.append(core.term, count)
  core.appended(core.write({ _tag: "Proposed", group, firstIndex, term: core.term, count }))
  core.uncommittedBytes += cost
  core.uncommitted.push({ lastIndex: core.log.lastIndex, bytes: cost })
  core.unappliedBytes += cost
  core.unapplied.push({ lastIndex: core.log.lastIndex, bytes: cost })
}

export const onProposeElsewhere = (core: CoreState, { group }: Propose): void => {
  if (core.leader === "") core.out.refusals.push({ group, reason: "NoLeader" })
  else core.out.forwards.push(group)
}

export const onAppendReply = (core: CoreState, input: FromPeer<AppendReply>): void => {
  const progress = Tracker.onReply(core, input)
  if (progress === undefined) return
  const { message } = input
  if (message.success && Disagreement.isShownBy(core, message)) Disagreement.onFound(core, progress)
  else if (message.success) accepted(core, progress, message.index)
  else if (StateDamage.isRequest(message)) StateDamage.onRequest(core, progress, message.hintIndex)
  else refused(core, progress, message)
}

const accepted = (core: CoreState, progress: Progress, index: LogIndex): void => {
  progress.disagrees = false
  progress.window.free(index, core.now)
  if (index > progress.match) {
    progress.match = index
    progress.next = Math.max(progress.next, index + 1)
    core.matchChanged = true
    Membership.onProgress(core, progress)
  }
  // The answer to an append from before the probe does not say what has become of those after it.
  const isProbed = progress.state === "Probe" && index >= progress.next - 1
  if (isProbed || (progress.state === "Snapshot" && index >= core.log.previousIndex)) progress.replicate()
}

const refused = (core: CoreState, progress: Progress, message: AppendReply): void => {
  if (message.index <= progress.match) return
  if (progress.state === "Snapshot" || (progress.state === "Probe" && message.index !== progress.next - 1)) return
  progress.probe(core.log.lastWithTermAtMost(Math.min(message.hintIndex, message.index - 1), message.hintTerm) + 1)
}

export const onSent = (core: CoreState, { bytes, peer, permit, to }: Sent): void => {
  const progress = core.progress.get(peer)
  if (progress === undefined || !progress.permitted || progress.permit !== permit) return
  progress.permitted = false
  if (progress.state === "Probe") {
    progress.probed = true
    progress.probedAt = core.now
  } else if (to >= progress.next) {
    progress.next = to + 1
    progress.window.add(to, bytes, core.now)
  }
}

/**
 * The link has broken, so the appends in transit are lost. Or one could not be sent, while the earlier ones are still in
 * transit. A probe keeps its position in both cases, because nothing new is known about the member's log. If a new
 * leader started again at `match`, which is 0, it would send every member a snapshot.
 */
export const onUnreachable = (core: CoreState, { _tag, peer }: Unreachable | Unsent): void => {
  const progress = core.progress.get(peer)
  if (progress === undefined || progress.state === "Snapshot") return
  progress.probe(progress.state === "Probe" || _tag === "Unsent" ? progress.next : progress.match + 1)
  progress.probed = true
  progress.probedAt = core.now
}

export const onConnected = (core: CoreState, { peer }: Connected): void => {
  const progress = core.progress.get(peer)
  if (progress === undefined) return
  if (progress.state === "Probe") progress.probed = false
}

/** Heartbeats for readers do not delay this timer, because the other work here must happen under any load. */
export const onHeartbeatTimer = (core: CoreState): void => {
  if (core.now < core.heartbeatDeadline) return
  core.heartbeatDeadline = core.now + core.settings.heartbeatMillis
  Tracker.broadcastHeartbeat(core)
  Membership.onHeartbeat(core)
  forgetLeavers(core)
}

const forgetLeavers = (core: CoreState): void => {
  const longAgo = core.now - core.settings.electionTimeoutMillis
  for (const [id, { leavingSince, match, sentCommit }] of core.progress) {
    const knows = leavingSince <= core.now && Math.min(match, sentCommit) >= core.configurationIndex
    if (!knows && leavingSince > longAgo) continue
    core.progress.delete(id)
    core.out.configurationChanged = true
  }
}

/**
 * Check-quorum: a leader steps down if a quorum does not answer it, so that clients do not wait for it (dissertation
 * §6.2).
 */
export const onQuorumTimer = (core: CoreState): void => {
  if (core.now < core.quorumDeadline) return
  const lateMillis = core.now - core.quorumDeadline
  core.quorumDeadline = core.now + core.settings.electionTimeoutMillis
  if (!Quorum.isQuorum(core.configuration, (id) => core.answers(id))) RoleChange.becomeFollower(core, core.term, "")
  else if (isWedged(core)) {
    Transfer.giveWay(core)
    RoleChange.becomeFollower(core, core.term, "")
  } else DeadMembers.onQuorum(core, lateMillis)
}

/**
 * The disk watchdog: a quorum of other members has entries on disk that this leader's disk has not written for an
 * election timeout. The leader can apply and answer nothing, and its heartbeats keep the others from an election
 * (hashicorp/raft #503). It cannot win again before its disk has written its vote.
 */
const isWedged = (core: CoreState): boolean => {
  const oldest = core.pendingAppends[0]
  return oldest !== undefined && core.commitIndex > core.durableIndex &&
    core.now - oldest.at >= core.settings.electionTimeoutMillis
}

/** Ends a batch on a leader. The commit index comes first, since everything else depends on it. */
export const settle = (core: CoreState): void => {
  if (core.matchChanged) advanceCommit(core)
  if (core.role !== "Leader") return
  Membership.settle(core)
  StateDamage.settle(core)
  Transfer.settle(core)
  Read.settle(core)
  let isCommitOwed = false
  for (const progress of core.progress.values()) {
    feed(core, progress)
    isCommitOwed ||= needsCommit(core, progress)
  }
  // Once appends have carried a commit index, the next one gets the whole delay again.
  core.commitDeadline = isCommitOwed
    ? Math.min(core.commitDeadline, core.now + core.settings.commitDelayMillis)
    : Infinity
  if (core.log.lastIndex - core.commitIndex > 1) core.busyUntil = core.now + core.settings.heartbeatMillis
  if (isCommitOwed && isIdle(core)) sendCommit(core)
}

/**
 * All is applied, and writes have lately come one at a time. Then the next write may wait for a watch at a follower, as the first
 * step of a workflow does. A busy leader also has moments with nothing to commit, but its next append follows soon. Before
 * the entry is applied, the heartbeats would delay the answer to its caller.
 */
const isIdle = (core: CoreState): boolean => core.appliedIndex === core.log.lastIndex && core.now >= core.busyUntil

/** The highest index at which a member's log is known to be durable and to agree with this leader's. */
const durableIndexOf = (core: CoreState, id: MemberId): LogIndex =>
  id === core.id ? core.durableIndex : core.progress.get(id)?.match ?? 0

/**
 * An entry is committed when a quorum has it durably and it is of the leader's own term. Earlier entries are committed
 * with it (Raft paper §5.4.2).
 */
const advanceCommit = (core: CoreState): void => {
  core.matchChanged = false
  const index = Quorum.committedValue(
    core.configuration,
    (id) => durableIndexOf(core, id)
  )
  if (index <= core.commitIndex || core.log.termAt(index) !== core.term) return
  core.commitTo(index)
  let done = 0
  while (done < core.uncommitted.length && core.uncommitted[done]!.lastIndex <= index) {
    core.uncommittedBytes -= core.uncommitted[done]!.bytes
    done++
  }
  if (done > 0) core.uncommitted.splice(0, done)
  Membership.onCommitted(core)
}

/**
 * The last index that a member may get. A witness gets an entry only after enough full voters have it durably
 * (`Quorum.copiedValue`). If only witnesses had an entry, no member could win: witnesses do not lead, and would refuse
 * their votes to all others.
 */
const sendableIndex = (core: CoreState, progress: Progress): LogIndex =>
  progress.witness
    ? Math.min(Quorum.copiedValue(core.configuration, (id) => durableIndexOf(core, id)), core.log.lastIndex)
    : core.log.lastIndex

const feed = (core: CoreState, progress: Progress): void => {
  if (progress.permitted || progress.state === "Snapshot") return
  if (progress.next <= core.log.previousIndex) {
    if (!core.answers(progress.id)) return
    progress.awaitSnapshot()
    core.out.snapshots.push(progress.id)
    return
  }
  const sendable = sendableIndex(core, progress)
  const takesEntries = progress.state === "Probe"
    ? !progress.probed
    : progress.next <= sendable && !progress.window.isFull
  if (!takesEntries && progress.needsEmptyAppend !== true) return
  progress.needsEmptyAppend = false
  progress.permitted = true
  progress.permit = ++core.permitNumber
  progress.sentCommit = core.commitIndex
  core.out.permits.push({
    peer: progress.id,
    permit: progress.permit,
    term: core.term,
    previousIndex: progress.next - 1,
    previousTerm: core.log.termAt(progress.next - 1),
    to: takesEntries ? Math.min(sendable, progress.next - 1 + core.settings.messageEntriesMax) : progress.next - 1,
    commit: core.commitIndex,
    bytesMax: Math.min(core.settings.messageBytesMax, core.settings.windowBytesMax - progress.window.bytes)
  })
}

const needsCommit = (core: CoreState, progress: Progress): boolean =>
  progress.state === "Replicate" && Math.min(progress.match, core.commitIndex) > progress.sentCommit

export const onCommitTimer = (core: CoreState): void => {
  if (core.now >= core.commitDeadline) sendCommit(core)
}

/** Sends the commit index to members that got it with no append. Under load there are few of them. */
const sendCommit = (core: CoreState): void => {
  core.commitDeadline = Infinity
  for (const progress of core.progress.values()) {
    if (needsCommit(core, progress)) Tracker.sendHeartbeat(core, progress, noRound)
  }
}

// The follower's side.

/** Limits what a follower accepts before its disk has written anything: the full windows of this many leaders. */
export const leadersAtOnce = 4

export const onAppend = (core: CoreState, { from, message }: FromPeer<Append>): void => {
  if (!acceptLeader(core, from, message.term)) return
  const { entries, previousIndex } = message
  if (previousIndex < core.commitIndex) return acknowledge(core, from, core.commitIndex)
  if (core.log.termAt(previousIndex) !== message.previousTerm) {
    // The leader's log differs from the committed one. It learns that from the term in the answer (`Disagreement`).
    if (previousIndex === core.commitIndex) return acknowledge(core, from, core.commitIndex)
    const hintIndex = Math.max(
      core.commitIndex,
      core.log.lastWithTermAtMost(Math.min(previousIndex, core.log.lastIndex), message.previousTerm)
    )
    return core.send(from, {
      _tag: "AppendReply",
      term: core.term,
      success: false,
      index: previousIndex,
      hintIndex,
      hintTerm: Math.max(core.log.termAt(hintIndex), 0)
    })
  }
  const fresh = firstFresh(core, entries)
  if (fresh < entries.length) {
    // more arrives only if the disk hangs while leaders change
    if (core.pendingAppends.length >= leadersAtOnce * core.settings.windowMessagesMax) return
    const first = entries[fresh]!.index
    if (first <= core.log.lastIndex) core.truncate(first)
    const received = fresh === 0 ? entries : entries.slice(fresh)
    for (const entry of received) core.log.append(entry.term, 1)
    core.appended(core.write({ _tag: "Received", entries: received }))
    for (const entry of received) {
      if (entry.configuration !== undefined) OwnEntry.adopt(core, entry.index, entry.configuration)
    }
  }
  const last = previousIndex + entries.length
  core.matchedIndex = Math.max(core.matchedIndex, last)
  core.commitTo(Math.min(message.commit, last))
  if (core.out.configurationChanged) RoleChange.followConfiguration(core)
  acknowledge(core, from, last)
}

/** Position of the first entry that this log does not have, or has with another term. */
const firstFresh = (core: CoreState, entries: Append["entries"]): number => {
  let position = 0
  while (position < entries.length) {
    const entry = entries[position]!
    if (entry.index > core.log.lastIndex || core.log.termAt(entry.index) !== entry.term) return position
    position++
  }
  return position
}

/** Records one answer for all appends of a batch. It leaves once everything ordered so far is durable. */
const acknowledge = (core: CoreState, to: MemberId, index: LogIndex): void => {
  if (core.ack === undefined || core.ack.to !== to || core.ack.index < index) core.ack = { to, index }
}

export const sendAck = (core: CoreState): void => {
  const { index, to } = core.ack!
  core.ack = undefined
  Disagreement.acknowledge(core, to, index)
}

export const onHeartbeat = (core: CoreState, { from, message }: FromPeer<Heartbeat>): void => {
  if (!acceptLeader(core, from, message.term)) return
  core.commitTo(message.commit)
  if (core.out.configurationChanged) RoleChange.followConfiguration(core)
  if (message.round !== noRound) core.send(from, { _tag: "HeartbeatReply", term: core.term, round: message.round })
  StateDamage.askForState(core, from)
}

/**
 * A message from the leader of `term`. Restarts the election timer. The leader of an earlier term gets the present term
 * as an answer, so that it steps down (etcd-raft `prevote_checkquorum`).
 */
export const acceptLeader = (core: CoreState, from: MemberId, term: Term): boolean => {
  if (term < core.term) {
    core.send(from, {
      _tag: "AppendReply",
      term: core.term,
      success: false,
      index: 0,
      hintIndex: 0,
      hintTerm: 0
    })
    return false
  }
  invariant(
    term > core.term || core.role !== "Leader",
    `two leaders in term ${term}: this member and ${from}`
  )
  invariant(
    term > core.term || core.leader === "" || core.leader === from,
    `two leaders in term ${term}: ${core.leader} and ${from}`
  )
  if (term > core.term || core.role === "PreCandidate" || core.role === "Candidate") {
    RoleChange.becomeFollower(core, term, from)
  } else if (core.leader !== from) {
    core.leader = from
    Transfer.onLeaderKnown(core)
  }
  core.contactAt = core.now
  core.contactBroken = false
  RoleChange.restartElectionTimer(core)
  return true
}

// Both sides.

/** Durable writes. Truncated entries no longer count, even if their write completes later. */
export const onWritten = (core: CoreState, { number }: Written): void => {
  if (number <= core.writtenNumber) return
  core.writtenNumber = number
  let done = 0
  while (done < core.pendingAppends.length && core.pendingAppends[done]!.number <= number) {
    core.durableIndex = Math.max(core.durableIndex, core.pendingAppends[done]!.lastIndex)
    done++
  }
  if (done > 0) core.pendingAppends.splice(0, done)
  core.matchChanged = true
}

export const onApplied = (core: CoreState, { index }: Applied): void => {
  core.appliedIndex = Math.max(core.appliedIndex, index)
  let done = 0
  while (done < core.unapplied.length && core.unapplied[done]!.lastIndex <= index) {
    core.unappliedBytes -= core.unapplied[done]!.bytes
    done++
  }
  if (done > 0) core.unapplied.splice(0, done)
}

export const onLinkLost = (core: CoreState, { peer }: Unreachable): void => {
  if (peer === core.leader) RoleChange.onLeaderUnreachable(core)
}
