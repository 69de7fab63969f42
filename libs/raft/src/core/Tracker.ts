/**
 * The members that a leader replicates to: the set of them, heartbeats to them, and what their replies mean.
 *
 * Source: etcd-raft `tracker/`.
 */
import type * as Configuration from "./Configuration.ts"
import type { CoreState } from "./CoreState.ts"
import type { MemberId, Term } from "./Entry.ts"
import type { FromPeer } from "./Input.ts"
import * as Lease from "./Lease.ts"
import { Progress } from "./Progress.ts"
import * as RoleChange from "./RoleChange.ts"

/**
 * Makes the set of members that this leader replicates to match the configuration. A member that leaves stays
 * in the set until it has the commit index of its removal, but at most for one election timeout.
 */
export const followConfiguration = (core: CoreState): void => {
  const { windowBytesMax, windowMessagesMax } = core.settings
  const kept = new Map<MemberId, Configuration.Member>()
  for (const { configuration } of core.configurations) {
    for (const member of configuration.members) kept.set(member.id, member)
  }
  for (const [id, progress] of core.progress) {
    if (kept.has(id)) progress.leavingSince = Infinity
    else if (progress.leavingSince === Infinity) progress.leavingSince = core.now
  }
  for (const [id, { witness }] of kept) {
    if (id === core.id || core.progress.has(id)) continue
    const progress = new Progress({
      id,
      witness,
      next: core.log.lastIndex + 1,
      now: core.now,
      windowMessagesMax,
      windowBytesMax
    })
    core.progress.set(id, progress)
  }
}

export const broadcastHeartbeat = (core: CoreState): void => {
  core.round++
  Lease.roundSent(core)
  for (const progress of core.progress.values()) sendHeartbeat(core, progress, core.round)
}

/** The commit index in a heartbeat never exceeds what the member is known to have (rule 16 in `tools/e2e/test/known/Rules.md`). */
export const sendHeartbeat = (core: CoreState, progress: Progress, round: number): void => {
  const commit = Math.min(progress.match, core.commitIndex)
  progress.sentCommit = Math.max(progress.sentCommit, commit)
  core.send(progress.id, { _tag: "Heartbeat", term: core.term, commit, round })
}

/** Any reply. A leader steps down on a higher term, and ignores replies of a lower one. */
export const onReply = (
  core: CoreState,
  { from, message }: FromPeer<{ readonly term: Term } & FromPeer["message"]>
): Progress | undefined => {
  if (message.term > core.term) {
    RoleChange.becomeFollower(core, message.term, "")
    return undefined
  }
  if (message.term < core.term || core.role !== "Leader") return undefined
  const progress = core.progress.get(from)
  if (progress !== undefined) progress.answeredAt = core.now
  return progress
}

/**
 * A member answers heartbeats, but has not answered appends for two of them. The appends are lost, or they wait in the
 * queue of a slow link or disk. To send them again would make that queue longer. So the leader sends an empty append
 * behind them. The member accepts it if it has all entries before it. Otherwise its refusal says where its log ends.
 */
export const onHeartbeatReply = (core: CoreState, progress: Progress): void => {
  const isWaiting = progress.state === "Probe" ? progress.probed : !progress.window.isEmpty
  if (!isWaiting) return
  const since = Math.max(progress.probedAt, progress.state === "Probe" ? -Infinity : progress.window.waitingSince)
  if (since > core.now - 2 * core.settings.heartbeatMillis) return
  progress.needsEmptyAppend = true
  progress.probedAt = core.now
}
