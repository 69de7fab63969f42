/**
 * The members of a cluster and their parts in it. A configuration is a value in the log: it takes effect when it is
 * appended, and is undone when it is truncated (Raft paper §6; dissertation §4.3).
 */
import * as ClusterSettings from "./ClusterSettings.ts"
import type { MemberId } from "./MemberId.ts"

/** A member and its addresses. A host name is resolved at each dial. */
export interface Member {
  readonly id: MemberId
  /** Empty while the place is reserved. */
  readonly name: string
  /** `host:port` for the other members. */
  readonly peerAddress: string
  /** `host:port` for clients; empty until it is known. */
  readonly clientAddress: string
  /** Whether the leader promotes this learner as soon as it has caught up. */
  readonly autoPromote: boolean
  /** A witness keeps no data: it only votes and acknowledges. A witness can never become a full member. */
  readonly witness: boolean
  /**
   * Preference in elections; 0 is normal. A voter waits one election timeout longer if another voter has a higher
   * priority.
   */
  readonly priority: number
  /**
   * The member whose place this learner takes, such as one that lost its disk. It leaves in the same joint change that
   * promotes this learner.
   */
  readonly replaces?: MemberId
}

/**
 * `outgoing` is empty except during a joint change, when elections, commits and read confirmations need
 * a majority of `voters` and a majority of `outgoing`. Members in neither list are learners.
 */
export interface Configuration {
  readonly members: ReadonlyArray<Member>
  readonly voters: ReadonlyArray<MemberId>
  readonly outgoing: ReadonlyArray<MemberId>
  readonly settings: ClusterSettings.Settings
  /** See `ClusterLevel`. Left out at the lowest level. */
  readonly level?: number
  /** The names of removed members that were not added again, oldest first. Kept from level 2 on; left out if empty. */
  readonly removed?: ReadonlyArray<string>
}

/** Names in `removed`. One more pushes the oldest out. */
export const removedMax = 64

/**
 * Members of a configuration, learners included. Further ones cannot join. An entry with a configuration always fits
 * into one message.
 */
export const membersMax = 128

export const empty: Configuration = { members: [], voters: [], outgoing: [], settings: ClusterSettings.defaults }

/** A member as a program lists it. Only `id` and `peerAddress` are required. */
export type Founder = Pick<Member, "id" | "peerAddress"> & Partial<Member>

/** The first configuration of a cluster: all members vote. Pass the same list to every founding member. */
export const founding = (members: ReadonlyArray<Founder>): Configuration => ({
  ...empty,
  members: members.map((member) => ({
    name: member.id,
    clientAddress: "",
    autoPromote: true,
    witness: false,
    priority: 0,
    ...member
  })),
  voters: members.map(({ id }) => id)
})

export const wasRemoved = (configuration: Configuration, name: string): boolean =>
  configuration.removed?.includes(name) === true

/** Whether this is a place for a member that has not started yet. No process has its id, until one claims it. */
export const isReserved = ({ name }: Pick<Member, "name">): boolean => name === ""

export const isJoint = (configuration: Configuration): boolean => configuration.outgoing.length > 0

export const isVoter = (configuration: Configuration, id: MemberId): boolean =>
  configuration.voters.includes(id) || configuration.outgoing.includes(id)

export const isLearner = (configuration: Configuration, id: MemberId): boolean =>
  !isVoter(configuration, id) && configuration.members.some((member) => member.id === id)

export const isWitness = (configuration: Configuration, id: MemberId): boolean =>
  find(configuration, id)?.witness === true

/** Whether any voter holds data. Without one, no member can lead. */
export const hasFullVoter = (configuration: Configuration): boolean =>
  configuration.voters.some((id) => !isWitness(configuration, id))

export const find = (configuration: Configuration, id: MemberId): Member | undefined =>
  configuration.members.find((member) => member.id === id)

/** Whether another voter has a higher priority than voter `id`. Witnesses do not count: they never lead. */
export const prefersAnother = (configuration: Configuration, id: MemberId): boolean => {
  const own = find(configuration, id)
  return own !== undefined && isVoter(configuration, id) &&
    configuration.members.some((other) =>
      other.priority > own.priority && !other.witness && configuration.voters.includes(other.id)
    )
}

/** All members with a vote, each once. */
export const voterIds = (configuration: Configuration): ReadonlyArray<MemberId> =>
  configuration.outgoing.length === 0
    ? configuration.voters
    : [...new Set([...configuration.voters, ...configuration.outgoing])]
