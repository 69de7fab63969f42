/**
 * Membership changes. Every change of voters goes through a joint configuration. To add a learner or to change an
 * address leaves the quorum as it is, and takes one step. A configuration is in force from the moment it is appended.
 *
 * Sources: Raft paper §6; dissertation §4; Ongaro's raft-dev post of July 2015 (no change before an entry of the
 * leader's own term is committed).
 */
import * as ClusterLevel from "./ClusterLevel.ts"
import * as ClusterSettings from "./ClusterSettings.ts"
import * as Configuration from "./Configuration.ts"
import type { CoreState } from "./CoreState.ts"
import * as DeadMembers from "./DeadMembers.ts"
import { isMemberId } from "./Entry.ts"
import type { LogIndex, MemberId } from "./Entry.ts"
import type { Change, ChangeMembership, Transfer as TransferInput } from "./Input.ts"
import type { ChangeRefusal } from "./Output.ts"
import * as OwnEntry from "./OwnEntry.ts"
import type { Progress } from "./Progress.ts"
import * as Quorum from "./Quorum.ts"
import * as RoleChange from "./RoleChange.ts"
import * as Tracker from "./Tracker.ts"
import * as Transfer from "./Transfer.ts"

export { adopt, mistaken } from "./OwnEntry.ts"

export const onChange = (core: CoreState, input: ChangeMembership): void => {
  const { change, id } = input
  const refuse = (refusal: ChangeRefusal | undefined) => void core.out.settled.push({ id, refusal, leader: core.id })
  if (isOutOfBounds(core, change)) return refuse("Invalid")
  if (core.commitIndex < core.leaderSince) return refuse("NotReady")
  if (ClusterLevel.isRising(core) && core.waitingChange === undefined) return void (core.waitingChange = input)
  if (isChanging(core) || core.transfer !== undefined) return refuse("Pending")
  const next = checked(core, change)
  if (typeof next === "string") return refuse(next)
  if (next === core.configuration) return refuse(undefined)
  core.change = { id, index: propose(core, next) }
}

/** Starts a transfer, unless it prepares a removal that would be refused. */
export const onTransfer = (core: CoreState, input: TransferInput): void => {
  const { before, id } = input
  if (before === undefined) return Transfer.onTransfer(core, input)
  const isEarly = core.commitIndex < core.leaderSince || ClusterLevel.isRising(core)
  const next = isEarly ? "NotReady" : isChanging(core) ? "Pending" : checked(core, before)
  if (typeof next === "string") core.out.settled.push({ id, refusal: next, leader: core.id })
  else Transfer.onTransfer(core, input)
}

/** Only the leader decides, but any member can refuse an invalid change at once. */
export const onChangeElsewhere = (core: CoreState, { change, id }: ChangeMembership): void => {
  const isForLeader = change._tag === "Update" && change.swap === true
  const refusal = isOutOfBounds(core, change) ? "Invalid" : isForLeader ? "NotReady" : "NoLeader"
  core.out.settled.push({ id, refusal, leader: core.leader })
}

/**
 * The leader's commit index has moved. Finishes a joint change and answers its caller. A leader that is no longer a
 * voter asks a successor to start an election, and steps down.
 */
export const onCommitted = (core: CoreState): void => {
  if (core.commitIndex < core.leaderSince || isUncommitted(core)) return
  const configuration = core.configuration
  if (Configuration.isJoint(configuration)) {
    const index = OwnEntry.appendOwn(core, settled(configuration))
    if (core.change !== undefined) core.change = { id: core.change.id, index }
    return
  }
  if (core.out.configurationChanged) Tracker.followConfiguration(core)
  if (core.change !== undefined && core.change.index <= core.commitIndex) {
    core.out.settled.push({ id: core.change.id, refusal: undefined, leader: core.id })
    core.change = undefined
  }
  if (!Configuration.isVoter(configuration, core.id)) {
    Tracker.broadcastHeartbeat(core)
    Transfer.giveWay(core)
    RoleChange.becomeFollower(core, core.term, "")
  }
}

/**
 * Catching up goes in rounds: each covers what the log grew by during the round before. A learner is caught up when a
 * round took at most an election timeout (dissertation §4.2.1).
 */
export const onProgress = (core: CoreState, progress: Progress): void => {
  if (progress.match < progress.catchUpIndex) return
  progress.caughtUp = core.now - progress.catchUpSince <= core.settings.electionTimeoutMillis
  progress.catchUpIndex = core.log.lastIndex
  progress.catchUpSince = core.now
}

/** While nothing is written, a learner that has the whole log stays caught up. */
export const onHeartbeat = (core: CoreState): void => {
  for (const progress of core.progress.values()) {
    if (core.answers(progress.id) && progress.match === core.log.lastIndex) onProgress(core, progress)
  }
}

/**
 * Part of `Core.settle` of a leader. Promotes all learners that are ready in one joint change. If there are none, it
 * may replace a dead voter, or raise the level of the cluster.
 */
export const settle = (core: CoreState): void => {
  if (core.waitingChange !== undefined && !isChanging(core)) {
    const waiting = core.waitingChange
    core.waitingChange = undefined
    onChange(core, waiting)
  }
  if (isChanging(core) || core.commitIndex < core.leaderSince || core.transfer !== undefined) return
  let next = core.configuration
  for (const member of core.configuration.members) {
    if (!member.autoPromote || !isReady(core, member.id)) continue
    // An earlier promotion in this loop may have removed this learner: it replaces it.
    if (Configuration.find(next, member.id) === undefined) continue
    const larger = promoted(next, member.id)
    if (Configuration.hasFullVoter(larger)) next = larger
  }
  if (next === core.configuration) next = replaced(core)
  if (next === core.configuration) next = ClusterLevel.raised(core)
  if (next !== core.configuration && answers(core, next)) propose(core, next)
}

/**
 * With `deadMembers: "replace"`, a learner takes the place of a dead voter. It has to be caught up, and not meant to
 * replace another member. Learners with `autoPromote` have been promoted before. One voter at a time. A voter is only
 * removed when another one takes its place, or the cluster could shrink until one member has the only copy.
 */
const replaced = (core: CoreState): Configuration.Configuration => {
  const { configuration } = core
  if (configuration.settings.deadMembers !== "replace") return configuration
  const dead = configuration.voters.find((id) => DeadMembers.isDead(core, id))
  if (dead === undefined) return configuration
  const spare = configuration.members.find((member) =>
    !member.witness && member.replaces === undefined && isReady(core, member.id)
  )
  return spare === undefined ? configuration : promoted(without(configuration, dead), spare.id)
}

const propose = (core: CoreState, next: Configuration.Configuration): LogIndex =>
  OwnEntry.appendOwn(
    core,
    changesVoters(core.configuration, next) ? joint(core.configuration, next) : next
  )

/** A voter that leaves still votes until the final configuration, so it stays among the members until then. */
const joint = (
  { members, voters }: Configuration.Configuration,
  next: Configuration.Configuration
): Configuration.Configuration => ({
  ...next,
  members: [
    ...next.members,
    ...members.filter(({ id }) => voters.includes(id) && Configuration.find(next, id) === undefined)
  ],
  outgoing: voters
})

/** The final configuration after a joint one. */
const settled = (joint: Configuration.Configuration): Configuration.Configuration => ({
  ...joint,
  members: joint.members.filter(({ id }) => joint.voters.includes(id) || !joint.outgoing.includes(id)),
  outgoing: []
})

/** The configuration after a change. Its quorum has to answer, unless the change is forced. */
const checked = (core: CoreState, change: Change): Configuration.Configuration | ChangeRefusal => {
  const next = plan(core, change)
  const forced = (change._tag === "Promote" || change._tag === "Leave") && change.force
  if (typeof next === "string" || forced) return next
  return changesVoters(core.configuration, next) && !answers(core, next) ? "NoQuorum" : next
}

const plan = (core: CoreState, change: Change): Configuration.Configuration | ChangeRefusal => {
  const configuration = core.configuration
  const { members, voters } = configuration
  switch (change._tag) {
    case "Join": {
      const { member } = change
      const present = Configuration.find(configuration, member.id)
      if (present !== undefined) {
        if (present.name !== member.name || present.witness !== member.witness) return "Conflict"
        return updated(configuration, {
          ...present,
          peerAddress: member.peerAddress,
          clientAddress: member.clientAddress
        })
      }
      // the replaced member leaves when this one is promoted
      const room = Configuration.membersMax + (member.replaces === undefined ? 0 : 1)
      if (members.length >= room) return "Invalid"
      const isReserved = Configuration.isReserved(member)
      if (isReserved && ClusterLevel.of(configuration) < ClusterLevel.ofReservations) return "Invalid"
      const clash = members.find((other) =>
        other.id !== member.replaces &&
        ((other.name === member.name && !isReserved) || other.peerAddress === member.peerAddress)
      )
      if (clash !== undefined) return "Conflict"
      if (member.replaces !== undefined && Configuration.find(configuration, member.replaces) === undefined) {
        return "NotFound"
      }
      const joined = withMembers(configuration, [...members, member])
      return member.replaces === undefined || Configuration.hasFullVoter(promoted(joined, member.id))
        ? joined
        : "LastVoter"
    }
    case "Claim": {
      const { clientAddress, id, name } = change
      const place = Configuration.find(configuration, id)
      if (place === undefined) return "NotFound"
      if (!Configuration.isReserved(place) || members.some((other) => other.name === name)) return "Conflict"
      return withMembers(
        configuration,
        members.map((each) => each === place ? { ...place, name, clientAddress } : each)
      )
    }
    case "Update": {
      const present = Configuration.find(configuration, change.id)
      if (present === undefined) return "NotFound"
      const { clientAddress, peerAddress, priority = present.priority, swap } = change
      return updated(configuration, { ...present, peerAddress, clientAddress, priority }, swap)
    }
    case "Configure": {
      const settings = { ...configuration.settings, ...change.settings }
      return ClusterSettings.areEqual(settings, configuration.settings) ? configuration : { ...configuration, settings }
    }
    case "Promote": {
      const learner = Configuration.find(configuration, change.id)
      if (learner === undefined) return "NotFound"
      if (voters.includes(change.id)) return configuration
      if (Configuration.isReserved(learner)) return "NotReady"
      if (!change.force && !isReady(core, change.id)) return "NotReady"
      return withData(promoted(configuration, change.id))
    }
    case "Leave":
      if (Configuration.find(configuration, change.id) === undefined) return "NotFound"
      return withData(without(configuration, change.id))
  }
}

/** Refuses a configuration whose voters are all witnesses: no voter would have the data, so none could lead. */
const withData = (next: Configuration.Configuration): Configuration.Configuration | ChangeRefusal =>
  Configuration.hasFullVoter(next) ? next : "LastVoter"

const isOutOfBounds = (core: CoreState, change: Change): boolean => {
  switch (change._tag) {
    case "Join":
      return !isMemberId(change.member.id) || !isPriority(change.member.priority)
    case "Update":
      return change.priority !== undefined && !isPriority(change.priority)
    case "Configure":
      return !ClusterSettings.areValid(change.settings, core.settings.electionTimeoutMillis)
    default:
      return false
  }
}

/** A priority is stored in 32 bits. */
const isPriority = (priority: number): boolean => priority === (priority | 0)

/**
 * Changes a member's addresses or priority. A peer address belongs to one member, except that a learner may have the
 * address of the member it replaces. With `swap`, another member that has the new address gets the old one.
 */
const updated = (
  configuration: Configuration.Configuration,
  wanted: Configuration.Member,
  swap = false
): Configuration.Configuration | ChangeRefusal => {
  const { clientAddress, id, peerAddress, priority } = wanted
  const present = Configuration.find(configuration, id)!
  if (
    present.peerAddress === peerAddress && present.clientAddress === clientAddress && present.priority === priority
  ) return configuration
  const isInTheWay = (other: Configuration.Member): boolean =>
    other.id !== id && other.id !== present.replaces && other.peerAddress === peerAddress
  if (!swap && configuration.members.some(isInTheWay)) return "Conflict"
  return {
    ...configuration,
    members: configuration.members.map((member) =>
      member.id === id ? wanted : isInTheWay(member) ? { ...member, peerAddress: present.peerAddress } : member
    )
  }
}

/** Makes a learner a voter. The member that it replaces leaves in the same change. */
const promoted = (configuration: Configuration.Configuration, id: MemberId): Configuration.Configuration => {
  const member = Configuration.find(configuration, id)!
  const { replaces, ...rest } = member
  const base = replaces === undefined ? configuration : without(configuration, replaces)
  return {
    ...base,
    members: base.members.map((other) => other.id === id ? rest : other),
    voters: [...base.voters, id]
  }
}

const without = (configuration: Configuration.Configuration, id: MemberId): Configuration.Configuration => ({
  ...withMembers(configuration, configuration.members.filter((member) => member.id !== id)),
  voters: configuration.voters.filter((voter) => voter !== id)
})

/** Replaces the members, and notes the names that are gone. */
const withMembers = (
  { removed: before = [], ...configuration }: Configuration.Configuration,
  members: ReadonlyArray<Configuration.Member>
): Configuration.Configuration => {
  const removed = [...before, ...configuration.members.map(({ name }) => name)]
    .filter((name) => !Configuration.isReserved({ name }) && !members.some((member) => member.name === name))
    .slice(-Configuration.removedMax)
  const isKept = removed.length > 0 && ClusterLevel.of(configuration) > ClusterLevel.lowest
  return { ...configuration, members, ...isKept && { removed } }
}

const isReady = (core: CoreState, id: MemberId): boolean => {
  const progress = core.progress.get(id)
  return progress !== undefined && Configuration.isLearner(core.configuration, id) && core.answers(id) &&
    progress.state === "Replicate" && progress.caughtUp
}

const isUncommitted = (core: CoreState): boolean => core.configurationIndex > core.commitIndex

const isChanging = (core: CoreState): boolean => isUncommitted(core) || Configuration.isJoint(core.configuration)

const changesVoters = (from: Configuration.Configuration, to: Configuration.Configuration): boolean =>
  from.voters.length !== to.voters.length || from.voters.some((id) => !to.voters.includes(id))

/** Whether a new quorum answers now, with enough members among them that hold data. */
const answers = (core: CoreState, next: Configuration.Configuration): boolean =>
  Quorum.isQuorum(next, (id) => core.answers(id)) && Quorum.copiedValue(next, (id) => core.answers(id) ? 1 : 0) === 1
