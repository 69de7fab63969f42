/**
 * Decides what a member without a cluster does after it has asked the others: found a cluster, take part in one, ask
 * for its place, or wait. Pure, so that a test can list every case in a table.
 *
 * The rule: a cluster is founded only once. Only the first listed member founds it, and only when all others have
 * answered that they belong to no cluster. So a member that lost its disk, even the first one, finds the others in a
 * cluster. `takePart` notices the loss, and the member asks to be added again (`LostDisk`).
 */
import { ClusterLevel, Configuration } from "@dkv/raft"
import { Option } from "effect"
import type { Answer, Initialised, Uninitialised } from "../control/ControlMessage.ts"
import { foundingLevelOf, isWitness, listText } from "../identity/MemberIdentity.ts"
import type { Listed, Options } from "../identity/MemberIdentity.ts"
import * as Reservation from "./Reservation.ts"

/** The answer of the member at a listed address in this round; none if it did not answer. */
export interface Reply {
  readonly listed: Listed
  readonly answer: Option.Option<Answer>
  /** Why there is no answer. Only for people to read. */
  readonly silence?: string
  /** Its address has not even refused the connection, so a member may run there. */
  readonly hasTimedOut?: boolean
}

export type Decision =
  | {
    readonly _tag: "Found"
    readonly configuration: Configuration.Configuration
    readonly pending: ReadonlyArray<string>
  }
  | {
    readonly _tag: "Adopt"
    readonly clusterId: string
    readonly founding: Option.Option<Configuration.Configuration>
    readonly configuration: Configuration.Configuration
  }
  /** Ask the members at `via`, one after another, for the place of the member with the same name. */
  | {
    readonly _tag: "Rejoin"
    readonly clusterId: string
    readonly via: ReadonlyArray<string>
    readonly configuration: Configuration.Configuration
    /** There is no such member yet. */
    readonly isNew: boolean
  }
  /** Ask the members at `via`, one after another, for the reserved place with the id `memberId`. */
  | {
    readonly _tag: "Claim"
    readonly clusterId: string
    readonly via: ReadonlyArray<string>
    readonly configuration: Configuration.Configuration
    readonly memberId: string
  }
  | { readonly _tag: "Wait"; readonly reason: string }

const wait = (reason: string): Decision => ({ _tag: "Wait", reason })

export const decide = (memberId: string, options: Options, round: ReadonlyArray<Reply>): Decision => {
  const initialised = round.flatMap(({ answer, listed }) =>
    Option.isSome(answer) && answer.value._tag === "Initialised" ? [{ listed, answer: answer.value }] : []
  )
  if (initialised.length > 0) return takePart(memberId, options, initialised)
  if (options.joins === true) {
    if (round.length === 0) return wait("--join names only this member: give the peer address of another one")
    const asked = round.map(({ listed, silence }) =>
      `${listed.peerAddress}${silence === undefined ? "" : ` (${silence})`}`
    )
    return wait(`${options.name} waits for a member of the cluster to answer: ${asked.join(", ")}`)
  }
  if (options.initialClusterState === "existing") return wait(unknownToCluster(options))
  const first = options.initialCluster[0]!
  if (first.name === options.name) return found(memberId, options, round)
  // `--force-new-cluster` makes no difference here: if every member founded a cluster without those that do not answer,
  // there would be several clusters.
  return wait(
    `waiting for ${first.name} at ${first.peerAddress}, the first in --initial-cluster, to found the cluster` +
      silenceOf(round, first) +
      (options.forceNewCluster ? ` (--force-new-cluster has an effect only there)` : "")
  )
}

/** Decides from the answers of members that belong to a cluster. */
export const takePart = (
  memberId: string,
  options: Options,
  answers: ReadonlyArray<{ readonly listed: Listed; readonly answer: Initialised }>
): Decision => {
  const { clusterId } = answers[0]!.answer
  const stranger = answers.find(({ answer }) => answer.clusterId !== clusterId)
  if (stranger !== undefined) {
    const [one, other] = [answers[0]!.listed.name, stranger.listed.name]
    return wait(
      `${one} belongs to cluster ${clusterId} and ${other} to ${stranger.answer.clusterId}: correct --initial-cluster`
    )
  }
  const { configuration, removed } = newest(answers.map(({ answer }) => answer))
  const founding = answers.map(({ answer }) => answer.founding).find((each) =>
    Option.isSome(each) && Configuration.find(each.value, memberId) !== undefined
  )
  const isKnown = configuration.members.length > 0
  const isIn = Configuration.find(configuration, memberId) !== undefined
  if (founding !== undefined && (isIn || !isKnown)) return { _tag: "Adopt", clusterId, founding, configuration }
  if (isIn) return { _tag: "Adopt", clusterId, founding: Option.none(), configuration }
  if (founding !== undefined) {
    const command = joinCommand(options)
    return wait(
      `this member was removed from cluster ${clusterId} before it took part: remove its data directory, and then ${command}`
    )
  }
  if (!isKnown) return wait(`cluster ${clusterId} is starting`)
  const via = answers.map(({ listed }) => listed.peerAddress)
  const place = Reservation.at(configuration, options.peerAddress)
  if (place !== undefined) {
    return isWitness(options)
      ? wait(`the place at ${place.peerAddress} is for a member with data: start ${options.name} without --witness`)
      : { _tag: "Claim", clusterId, via, configuration, memberId: place.id }
  }
  const isNew = !configuration.members.some((member) => member.name === options.name)
  if (isNew) {
    // A founder may have been removed before the cluster kept such names.
    const wasFounder = answers.some(({ answer }) =>
      Option.exists(answer.founding, ({ members }) => members.some(({ name }) => name === options.name))
    )
    if (wasFounder || removed?.includes(options.name) === true) return wait(staysOut(options))
    const isListed = options.initialClusterState === "new" ||
      answers.some(({ answer }) => answer.initialCluster?.includes(listText([options])[0]!))
    if (options.joins !== true && !(isListed && removed !== undefined)) return wait(unknownToCluster(options))
  }
  // Unless this member is new, the cluster has its name with another id: it has lost its disk.
  return { _tag: "Rejoin", clusterId, via, configuration, isNew }
}

/** Returns the answer with the most recent configuration. There must be at least one answer. */
export const newest = (answers: ReadonlyArray<Initialised>): Initialised =>
  answers.reduce((left, right) => isNewer(right, left) ? right : left)

const isNewer = (left: Initialised, right: Initialised): boolean =>
  left.commitIndex !== right.commitIndex ? left.commitIndex > right.commitIndex : left.isLeader && !right.isLeader

const found = (memberId: string, options: Options, round: ReadonlyArray<Reply>): Decision => {
  const own: Array<Configuration.Member> = []
  const pending: Array<string> = []
  const seen = new Map([[memberId, options.name]])
  let level = foundingLevelOf(options)
  for (const listed of options.initialCluster) {
    if (listed.name === options.name) {
      own.push(entry(memberId, options.name, options.peerAddress, options.clientAddress, isWitness(options)))
      continue
    }
    const reply = round.find((each) => each.listed.name === listed.name)
    const answer = reply === undefined ? undefined : Option.getOrUndefined(reply.answer)
    if (answer === undefined || answer._tag !== "Uninitialised") {
      if (options.forceNewCluster) {
        pending.push(listed.name)
        continue
      }
      return wait(
        answer === undefined || answer._tag !== "Refused"
          ? `waiting for ${listed.name} at ${listed.peerAddress} to answer${silenceOf(round, listed)}: ` +
            "the cluster is founded when all listed members answer"
          : `${listed.name} at ${listed.peerAddress} refuses: ${answer.message}`
      )
    }
    const fault = disagreement(options, listed, answer, seen)
    if (fault !== undefined) return wait(fault)
    seen.set(answer.memberId, listed.name)
    level = Math.min(level, answer.level ?? ClusterLevel.lowest)
    own.push(entry(answer.memberId, listed.name, listed.peerAddress, answer.clientAddress, answer.witness))
  }
  if (own.every((member) => member.witness)) {
    return wait(
      "all founding members are witnesses, so none would hold data: start at least one without --witness"
    )
  }
  return {
    _tag: "Found",
    configuration: {
      ...Configuration.empty,
      members: own,
      voters: own.map((member) => member.id),
      ...level > ClusterLevel.lowest && { level }
    },
    pending
  }
}

const silenceOf = (round: ReadonlyArray<Reply>, listed: Listed): string => {
  const silence = round.find((each) => each.listed.name === listed.name)?.silence
  return silence === undefined ? "" : ` (${silence})`
}

const disagreement = (
  options: Options,
  listed: Listed,
  answer: Uninitialised,
  seen: ReadonlyMap<string, string>
): string | undefined => {
  if (answer.name !== listed.name) {
    return `${listed.peerAddress} is listed as ${listed.name} but answers as ${answer.name}: correct --initial-cluster`
  }
  const twin = seen.get(answer.memberId)
  if (twin !== undefined) {
    return `${twin} and ${listed.name} have the same member id ${answer.memberId}: ` +
      "one data directory is a copy of the other. Empty the copy"
  }
  const ours = listText(options.initialCluster)
  const theirs = answer.initialCluster
  if (ours[0] !== theirs[0] || [...ours].sort().join() !== [...theirs].sort().join()) {
    return `${listed.name} was started with another --initial-cluster (${theirs.join(",")}): give all members the same`
  }
  return undefined
}

const entry = (
  id: string,
  name: string,
  peerAddress: string,
  clientAddress: string,
  witness: boolean
): Configuration.Member => ({
  id,
  name,
  peerAddress,
  clientAddress,
  autoPromote: true,
  witness,
  priority: 0
})

const joinCommand = ({ name, peerAddress }: Listed): string => `run: dkvctl member-join ${name} ${peerAddress}`

/** Why a removed member is not let in by its own request. */
export const staysOut = (member: Listed): string =>
  `${member.name} was removed, and waits until it is added to the cluster; on any member ${joinCommand(member)}`

const unknownToCluster = (options: Options): string =>
  `${options.name} waits until it is added to the cluster; on any member ${joinCommand(options)}`
