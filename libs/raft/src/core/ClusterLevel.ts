/**
 * The level of a cluster: the newest formats, messages and commands that all its members know. It is part of the
 * configuration in the log, so it is the same on all members at the same entry, and it never goes down.
 *
 * A member announces the highest level that it is ready for. The leader raises the level when all members, learners and
 * witnesses included, are connected and ready for a higher one. Until then nothing of a newer level may be used.
 *
 * - 1: the level of a cluster whose members announce nothing.
 * - 2: configurations of versions 3 and 4, and raft heads of version 2.
 * - 3: raft heads of version 3, which differ only in that number. The state machine has new commands. Places
 *   can be reserved and claimed.
 * - 4: raft heads of version 4, which differ only in that number. The state machine has a new field in a command.
 * - 5: raft heads of version 5, which differ only in that number. Peers prove a token on a port that has one.
 */
import type { Configuration } from "./Configuration.ts"
import type { CoreState } from "./CoreState.ts"
import type { MemberId } from "./Entry.ts"
import type { Announced } from "./Input.ts"

export const lowest = 1

/** The highest level that this program knows. */
export const known = 5

/** The level of the last release. Its members can run beside those of this program, and older ones cannot. */
export const previous = 5

/** The lowest level with reserved places. */
export const ofReservations = 3

export const of = (configuration: Configuration): number => configuration.level ?? lowest

export const onAnnounced = (core: CoreState, { level, peer }: Announced): void => {
  if (level === undefined) core.announced.delete(peer)
  else core.announced.set(peer, level)
}

/** Of a leader at a level below `known`: the members, itself included, that are not ready for the next one. */
export const heldBackBy = (core: CoreState): ReadonlyArray<MemberId> => {
  const level = of(core.configuration)
  return level >= known
    ? []
    : core.configuration.members.filter(({ id }) => readiness(core, id) <= level).map(({ id }) => id)
}

/** The configuration of a leader, with the highest level that all members are ready for. */
export const raised = (core: CoreState): Configuration => {
  const { configuration, settings: { levelMax = 0 } } = core
  let level = of(configuration)
  while (level < levelMax && configuration.members.every(({ id }) => readiness(core, id) > level)) level++
  return level === of(configuration) ? configuration : { ...configuration, level }
}

/** Whether the last change, which is not committed yet, raises the level. */
export const isRising = ({ commitIndex, configurationIndex, configurations }: CoreState): boolean =>
  configurationIndex > commitIndex && configurations.length > 1 &&
  of(configurations.at(-1)!.configuration) > of(configurations.at(-2)!.configuration)

/** A member that is not connected counts as not ready. */
const readiness = (core: CoreState, id: MemberId): number =>
  (id === core.id ? core.settings.levelMax : core.announced.get(id)) ?? 0
