/**
 * Voters that have been silent for so long that an operator or the cluster has to act. The leader reports each silence
 * once, and reports when the voter answers again. The cluster's settings decide whether it does more: `Membership` can
 * give the place of a dead voter to a learner.
 *
 * A silence begins with the last answer that this leader received, or when it began to lead or to replicate to the
 * member. A leader that was itself stopped for a while starts to count again, since it could not receive answers.
 */
import * as Configuration from "./Configuration.ts"
import type { CoreState } from "./CoreState.ts"
import type { MemberId } from "./Entry.ts"

/** Runs once per election timeout on a leader that a quorum answers. `lateMillis` is how late the timer fired. */
export const onQuorum = (core: CoreState, lateMillis: number): void => {
  const { configuration, now, settings } = core
  const { deadMemberMillis, deadMembers } = configuration.settings
  const wasStopped = lateMillis >= settings.electionTimeoutMillis
  for (const progress of core.progress.values()) {
    if (wasStopped) progress.watchedSince = now
    const silentMillis = now - Math.max(progress.answeredAt, progress.watchedSince)
    const isSilent = deadMembers !== "off" && silentMillis >= deadMemberMillis &&
      Configuration.isVoter(configuration, progress.id)
    if (isSilent && !progress.isSilent) core.out.silent.push(progress.id)
    if (progress.isSilent && core.answers(progress.id)) core.out.heardAgain.push(progress.id)
    progress.isSilent = isSilent
  }
}

/** Whether the member counts as dead, and has not answered within the last election timeout. */
export const isDead = (core: CoreState, id: MemberId): boolean =>
  core.progress.get(id)?.isSilent === true && !core.answers(id)
