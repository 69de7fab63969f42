/**
 * Decides what a restored member does when other listed members were restored too, as operators of etcd do it. Each is a
 * cluster of one, and only one of these clusters may run. Pure.
 *
 * A member answers probes before it sends its own. So of two that start together and can reach each other, at least one
 * sees the other. The later name in the alphabet then drops its copy, and the earlier one waits until the other has
 * decided. Data on which a member has run is never dropped.
 */
import { Option } from "effect"
import type { Initialised } from "../control/ControlMessage.ts"
import type { Record, Restored } from "../identity/MemberRecord.ts"
import type { Reply } from "../membership/Decision.ts"

export type Decision =
  | { readonly _tag: "Run" }
  /** Drop the data, and get it from the member `other`. */
  | { readonly _tag: "Join"; readonly other: string }
  | { readonly _tag: "Wait"; readonly reason: string }
  /** The same, but only an operator can end it. */
  | { readonly _tag: "Conflict"; readonly other: string; readonly reason: string }

type Rival = Initialised & Restored

/** `earlier` are the names that are listed before this member. */
export const decide = (record: Record, round: ReadonlyArray<Reply>, earlier: ReadonlyArray<string> = []): Decision => {
  const { name, restored } = record
  const rivals = rivalsOf(record, round)
  if (restored?.stage !== "unused") return afterUse(name, rivals)
  const decision = beforeUse(name, restored.backup, rivals)
  if (decision._tag !== "Run") return decision
  const serving = round.find(({ answer }) =>
    Option.exists(answer, (one) => one._tag === "Initialised" && !Option.contains(record.clusterId, one.clusterId))
  )?.listed.name
  if (serving !== undefined) {
    return {
      _tag: "Wait",
      reason:
        `${serving} belongs to another cluster: stop it, and empty its data directory. Or start ${name} with an empty one to join it`
    }
  }
  const unknown = round.filter(({ hasTimedOut }) => hasTimedOut === true).map(({ listed }) => listed.name)
  if (2 * unknown.length > round.length + 1) {
    return {
      _tag: "Wait",
      reason: `${unknown.join(", ")} neither answer nor refuse connections, so the old cluster may still run there: ` +
        "start them with empty data directories. If they are lost, remove them from --initial-cluster"
    }
  }
  // Of two members that cannot reach each other, only the earlier one may run.
  const silent = round.find(({ answer, listed }) => Option.isNone(answer) && earlier.includes(listed.name))?.listed.name
  return silent === undefined ? decision : {
    _tag: "Wait",
    reason:
      `${silent} does not answer, and may have been restored too: start it. If it is lost, list ${name} first in --initial-cluster`
  }
}

/**
 * The restored members of other clusters. A cluster that has or had a member of this name is the one that the restore
 * replaces, even if it once came from the same backup.
 */
const rivalsOf = ({ clusterId, name }: Record, round: ReadonlyArray<Reply>): ReadonlyArray<Rival> =>
  round.flatMap((reply) => {
    const answer = Option.getOrUndefined(reply.answer)
    if (answer?._tag !== "Initialised" || answer.restored === undefined) return []
    const names = [...answer.configuration.members.map((member) => member.name), ...answer.removed ?? []]
    return Option.contains(clusterId, answer.clusterId) || names.includes(name)
      ? []
      : [{ ...answer, ...answer.restored }]
  })

const isRunning = ({ configuration }: Rival): boolean => configuration.members.length > 0

const beforeUse = (name: string, backup: string, rivals: ReadonlyArray<Rival>): Decision => {
  if (rivals.length === 0) return { _tag: "Run" }
  const differing = rivals.find((rival) => rival.backup !== backup)
  if (differing !== undefined) {
    return {
      _tag: "Conflict",
      other: differing.name,
      reason: `${name} and ${differing.name} were restored from different backups (${backup}; ${differing.backup}): ` +
        "stop the members with the wrong one, and start them with empty data directories"
    }
  }
  const first = rivals.find((rival) => isRunning(rival) || (rival.stage === "unused" && rival.name < name))
  return first === undefined
    ? { _tag: "Wait", reason: `waiting for ${rivals[0]!.name}, which was restored from the same backup` }
    : { _tag: "Join", other: first.name }
}

/** Members that could not reach each other have both run. The one that others have joined continues, or the earlier name. */
const afterUse = (name: string, rivals: ReadonlyArray<Rival>): Decision => {
  const first = rivals.find((rival) => isRunning(rival) && (rival.stage === "joined" || rival.name < name))
  return first === undefined ? { _tag: "Run" } : {
    _tag: "Conflict",
    other: first.name,
    reason: `${name} and ${first.name} were both restored, and have run as separate clusters, so their data may ` +
      `differ: move the data directory of ${name} away, and start it again. It then gets the data of ${first.name}`
  }
}
