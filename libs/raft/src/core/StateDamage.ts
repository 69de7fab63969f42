/**
 * Members whose state machine is damaged while their log is sound. Such a member still votes and acknowledges entries
 * under its id. It transfers leadership to another member, starts an election only if the others do not, and asks the
 * leader for a snapshot until it has one.
 *
 * The request is an `AppendReply` that refuses entry 0 and has a hint. No refusal of an append looks like that, and a
 * leader of an older version ignores it.
 */
import type { CoreState } from "./CoreState.ts"
import type { LogIndex, MemberId } from "./Entry.ts"
import type { AppendReply } from "./Message.ts"
import type { Progress } from "./Progress.ts"
import * as Transfer from "./Transfer.ts"

/** After a failed transfer, a leader with a damaged state waits this many election timeouts before the next one. */
export const handOverElectionTimeouts = 10

export { deferenceElectionTimeouts } from "./CoreState.ts"

export const onStateDamaged = (core: CoreState): void => {
  core.stateDamaged = true
}

/** Part of `Core.settle` of a leader. */
export const settle = (core: CoreState): void => {
  if (!core.stateDamaged || core.transfer !== undefined || core.now < core.handOverAt) return
  if (Transfer.handOver(core)) {
    core.handOverAt = core.now + handOverElectionTimeouts * core.settings.electionTimeoutMillis
  }
}

/** Sent with each answer to a heartbeat. The snapshot has to reach at least to the beginning of this member's log. */
export const askForState = (core: CoreState, leader: MemberId): void => {
  if (!core.stateDamaged) return
  const hintIndex = Math.max(1, core.log.previousIndex)
  core.send(leader, { _tag: "AppendReply", term: core.term, success: false, index: 0, hintIndex, hintTerm: 0 })
}

export const isRequest = ({ hintIndex, index, success }: AppendReply): boolean =>
  !success && index === 0 && hintIndex > 0

/** The leader still replicates to the member: a quorum may need its acknowledgements. */
export const onRequest = (core: CoreState, progress: Progress, hintIndex: LogIndex): void => {
  progress.stateWantedAt = core.now
  if (progress.state !== "Snapshot" && core.appliedIndex >= hintIndex) core.out.snapshots.push(progress.id)
}
