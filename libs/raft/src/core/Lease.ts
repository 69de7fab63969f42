/**
 * Leader leases: while a quorum may not elect another leader, this leader is the only one, and reads need no round of
 * heartbeats to confirm that. Off unless the cluster's settings turn them on, because leases depend on clocks: all
 * members need the same election timeout, and no clock may run faster or slower than real time by more than
 * `clockDriftMax`.
 *
 * Two rules make this safe. A member that answers a heartbeat votes for no other leader for one election timeout after
 * it received that heartbeat (`isBound`). The leader relies on a slightly shorter time, counted from when it sent the
 * heartbeat (`holds`).
 *
 * Sources: dissertation §6.4.1; openraft `docs/data/leader-lease.md`.
 */
import type { CoreState } from "./CoreState.ts"
import * as Quorum from "./Quorum.ts"

/** How much faster or slower than real time a member's clock may run. */
export const clockDriftMax = 0.05

/** How many rounds the leader keeps the send time of. An answer to an older round does not renew the lease. */
export const roundsRememberedMax = 64

/** Stores when round `core.round` of heartbeats was sent. */
export const roundSent = (core: CoreState): void => {
  core.roundsSentAt[core.round % roundsRememberedMax] = core.now
}

/** When round `round` of this leadership was sent; -Infinity if its time is no longer stored. */
export const sentAt = (core: CoreState, round: number): number =>
  round > core.round - roundsRememberedMax ? core.roundsSentAt[round % roundsRememberedMax]! : -Infinity

/**
 * Whether this leader has a lease at `now`. The result is computed each time from the configuration in force. No lease
 * is stored, so none has to be revoked.
 *
 * - An answer counts only if the member has this leader's log up to the configuration in force and up to the leader's
 *   first entry. Only then is it certain that leases are on at that member, and that no entries of another leader after
 *   that configuration turn them off.
 * - A leader that has asked another member to start an election has no lease for the rest of its term. The request may
 *   arrive at any later time, and members grant the votes it leads to in spite of leases.
 */
export const holds = (core: CoreState, now: number): boolean => {
  const { configuration, settings } = core
  if (core.role !== "Leader" || !configuration.settings.leaderLeases) return false
  if (core.sentTimeoutNow || core.transfer !== undefined || core.commitIndex < core.leaderSince) return false
  const known = Math.max(core.leaderSince, core.configurationIndex)
  const since = Quorum.reachedValue(configuration, (id) => {
    if (id === core.id) return now
    const progress = core.progress.get(id)
    return progress !== undefined && progress.match >= known ? progress.confirmedAt : -Infinity
  })
  // The leader's clock may be slow, and a member's clock fast.
  return now < since + settings.electionTimeoutMillis * (1 - 2 * clockDriftMax)
}

/**
 * Until when this member neither votes for another leader nor starts an election itself, because a leader may rely on
 * its answer. That is one election timeout after the last message from a leader, even if the link has broken since. It
 * is also at least one election timeout after the start: this member may have answered just before it stopped. A member
 * that does not know the configuration does not know whether leases are on.
 */
export const boundUntil = (core: CoreState): number =>
  core.configuration.settings.leaderLeases || core.lacksConfiguration
    ? Math.max(core.contactAt, core.startedAt) + core.settings.electionTimeoutMillis
    : -Infinity

export const isBound = (core: CoreState): boolean => core.now < boundUntil(core)
