/**
 * Elections: pre-vote and votes.
 *
 * Sources: Raft paper §5.2, §5.4.1; dissertation §4.2.3 (stickiness), §9.6 (pre-vote); etcd-raft `raft.go`. Priorities
 * are dkv's addition: they only lengthen timers.
 */
import * as Configuration from "./Configuration.ts"
import type { CoreState } from "./CoreState.ts"
import type { Term } from "./Entry.ts"
import type { FromPeer, Written } from "./Input.ts"
import * as Lease from "./Lease.ts"
import type { TimeoutNow, VoteReply, VoteRequest } from "./Message.ts"
import * as OwnEntry from "./OwnEntry.ts"
import * as Quorum from "./Quorum.ts"
import * as Replication from "./Replication.ts"
import * as RoleChange from "./RoleChange.ts"
import * as Tracker from "./Tracker.ts"
import * as Transfer from "./Transfer.ts"

export { becomeFollower, followConfiguration, onLeaderUnreachable, restartElectionTimer } from "./RoleChange.ts"

/**
 * No message from a leader for an election timeout. A pre-vote finds out whether this member could win, without
 * disturbing the others.
 */
export const onElectionTimer = (core: CoreState): void => {
  if (core.now < core.electionDeadline) return
  if (Lease.isBound(core)) core.electionDeadline = Lease.boundUntil(core)
  else becomePreCandidate(core)
}

/** A learner or a witness never starts an election. It only forgets a leader that is silent. */
export const onContactTimer = (core: CoreState): void => {
  if (core.now < core.electionDeadline) return
  core.leader = ""
  RoleChange.restartElectionTimer(core)
}

/**
 * The leader asked this member to take over. It skips the pre-vote, which members that still receive heartbeats would
 * ignore.
 */
export const onTimeoutNow = (core: CoreState, { from, message }: FromPeer<TimeoutNow>): void => {
  if (message.term !== core.term || from !== core.leader || core.stateDamaged) return
  becomeCandidate(core, true)
}

/**
 * A vote that the leader asked for (`transfer`) is granted in spite of stickiness and leases, even by a member that has
 * just started. That is safe: the leader gave up its lease for the rest of its term before it asked, and a member that
 * has answered a later leader has a later term on disk.
 */
export const onVoteRequest = (core: CoreState, { from, message }: FromPeer<VoteRequest>): void => {
  const refuse = () => core.send(from, { _tag: "VoteReply", term: core.term, preVote: message.preVote, granted: false })
  if (message.term < core.term) return refuse()
  if (!message.transfer && (hasLiveLeader(core) || Lease.isBound(core))) return
  if (message.preVote) {
    if (message.term <= core.term || !core.log.isUpToDate(message.lastIndex, message.lastTerm)) return refuse()
    return core.send(from, { _tag: "VoteReply", term: message.term, preVote: true, granted: true })
  }
  if (message.term > core.term) RoleChange.becomeFollower(core, message.term, "")
  const mayVote = core.vote === from || (core.vote === "" && core.leader === "")
  if (!mayVote || !core.log.isUpToDate(message.lastIndex, message.lastTerm)) return refuse()
  if (core.vote !== from) {
    core.vote = from
    core.writeHardState()
  }
  RoleChange.restartElectionTimer(core)
  core.send(from, { _tag: "VoteReply", term: core.term, preVote: false, granted: true })
}

export const onVoteReply = (core: CoreState, { from, message }: FromPeer<VoteReply>): void => {
  if (!message.granted && message.term > core.term) return RoleChange.becomeFollower(core, message.term, "")
  if (message.preVote !== (core.role === "PreCandidate")) return
  if (message.granted && message.term !== core.term + (message.preVote ? 1 : 0)) return
  if (!message.granted && !message.preVote && message.term < core.term) return
  if (!core.votes.has(from)) core.votes.set(from, message.granted)
  tally(core)
}

/** A late reply may still carry a higher term. */
export const onLateVoteReply = (core: CoreState, { message }: FromPeer<VoteReply>): void => {
  if (!message.granted && message.term > core.term) RoleChange.becomeFollower(core, message.term, "")
}

/** A candidate counts its own vote only once that vote is durable. */
export const onWritten = (core: CoreState, input: Written): void => {
  Replication.onWritten(core, input)
  if (core.writtenNumber < core.hardStateWrite || core.votes.has(core.id)) return
  core.votes.set(core.id, true)
  tally(core)
}

/**
 * Leader stickiness: a member that received a message from the leader within the shortest election timeout ignores vote
 * requests.
 */
const hasLiveLeader = (core: CoreState): boolean =>
  core.role === "Leader" ||
  (core.leader !== "" && !core.contactBroken && core.now - core.contactAt < core.settings.electionTimeoutMillis)

const becomePreCandidate = (core: CoreState): void => {
  core.leader = ""
  core.transferring = false
  RoleChange.enter(core, "PreCandidate")
  core.electionTimeout = core.settings.electionTimeoutMillis * (1 + core.jitter)
  RoleChange.restartElectionTimer(core)
  core.votes.clear()
  core.votes.set(core.id, true)
  requestVotes(core, core.term + 1, true)
  tally(core)
}

const becomeCandidate = (core: CoreState, transferring: boolean): void => {
  core.leader = ""
  core.term++
  core.vote = core.id
  core.ack = undefined
  core.matchedIndex = 0
  core.writeHardState()
  core.transferring = transferring
  RoleChange.enter(core, "Candidate")
  core.electionTimeout = core.settings.electionTimeoutMillis * (1 + core.jitter)
  RoleChange.restartElectionTimer(core)
  core.votes.clear()
  requestVotes(core, core.term, false)
}

const requestVotes = (core: CoreState, term: Term, preVote: boolean): void => {
  const message: VoteRequest = {
    _tag: "VoteRequest",
    term,
    lastIndex: core.log.lastIndex,
    lastTerm: core.log.lastTerm,
    preVote,
    transfer: core.transferring
  }
  for (const id of Configuration.voterIds(core.configuration)) {
    if (id !== core.id) core.send(id, message)
  }
}

const tally = (core: CoreState): void => {
  const outcome = Quorum.voteOutcome(core.configuration, (id) => core.votes.get(id))
  if (outcome === "pending") return
  if (outcome === "lost") return RoleChange.becomeFollower(core, core.term, "")
  if (core.role === "PreCandidate") becomeCandidate(core, false)
  else becomeLeader(core)
}

const becomeLeader = (core: CoreState): void => {
  RoleChange.enter(core, "Leader")
  core.leader = core.id
  core.electionDeadline = Infinity
  core.heartbeatDeadline = core.now + core.settings.heartbeatMillis
  core.quorumDeadline = core.now + core.settings.electionTimeoutMillis
  core.round = 0
  core.sentTimeoutNow = false
  Tracker.followConfiguration(core)
  core.leaderSince = core.log.lastIndex + 1
  OwnEntry.appendOwn(core, undefined)
  Transfer.onLeaderKnown(core)
}
