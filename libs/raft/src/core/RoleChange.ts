/**
 * Changes of a member's role, and the election timer.
 *
 * Source: Raft paper §5.1, §5.2.
 */
import type { CoreState, RoleName } from "./CoreState.ts"
import type { MemberId, Term } from "./Entry.ts"
import * as PendingReads from "./PendingReads.ts"
import * as Transfer from "./Transfer.ts"

/** Becomes a follower, learner or witness, as the configuration says. A higher term clears the vote. */
export const becomeFollower = (core: CoreState, term: Term, leader: MemberId): void => {
  const deposed = core.role === "Leader"
  if (term > core.term) {
    core.term = term
    core.vote = ""
    core.ack = undefined
    core.matchedIndex = 0
    core.writeHardState()
  }
  core.leader = leader
  if (deposed) resign(core)
  enter(core, core.restingRole)
  core.contactBroken = false
  core.electionTimeout = core.settings.electionTimeoutMillis * (1 + core.jitter)
  restartElectionTimer(core)
  Transfer.onLeaderKnown(core)
}

/** Changes the role after a configuration was added or removed. A learner may have become a voter, or the reverse. */
export const followConfiguration = (core: CoreState): void => {
  if (core.role === "Leader" || core.witness) return
  if (core.isElectable === (core.role !== "Learner")) return
  enter(core, core.restingRole)
  restartElectionTimer(core)
}

/** Restarts the election timer. Each message from the leader and each granted vote does this. */
export const restartElectionTimer = (core: CoreState): void => {
  core.electionDeadline = core.now + core.electionTimeout + core.deferenceMillis
}

/**
 * The link to the leader has broken, which is the first sign of a killed process. This member then waits only a short
 * time for a heartbeat over a new link, and not the whole timeout. A lost link alone disturbs no other member: those
 * that still receive heartbeats refuse the pre-vote. With leader leases on, the whole timeout stays in force, because
 * the leader may rely on it.
 */
export const onLeaderUnreachable = (core: CoreState): void => {
  if (core.contactBroken) return
  core.contactBroken = true
  if (core.configuration.settings.leaderLeases) return
  const { electionTimeoutMillis, heartbeatMillis } = core.settings
  const soon = Math.min(electionTimeoutMillis, 2 * heartbeatMillis + core.jitter * electionTimeoutMillis / 2)
  core.electionDeadline = Math.min(core.electionDeadline, core.now + soon + core.deferenceMillis)
}

/** Clears the state of a leader. Callers get their answer now, or later from the log. */
const resign = (core: CoreState): void => {
  core.heartbeatDeadline = Infinity
  core.quorumDeadline = Infinity
  core.commitDeadline = Infinity
  core.uncommittedBytes = 0
  core.uncommitted.length = 0
  core.progress.clear()
  PendingReads.abandon(core)
  if (core.change !== undefined) {
    core.out.settled.push({ id: core.change.id, refusal: "Unknown", leader: "" })
    core.change = undefined
  }
  if (core.waitingChange !== undefined) {
    core.out.settled.push({ id: core.waitingChange.id, refusal: "NoLeader", leader: "" })
    core.waitingChange = undefined
  }
}

export const enter = (core: CoreState, role: RoleName): void => {
  if (core.role === role) return
  core.role = role
  core.epoch++
}
