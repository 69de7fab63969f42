/**
 * A member that has lost its disk. It starts with an empty data directory, so it has a new id. The loss is noticed in
 * `Decision.takePart`: the cluster has a member of this name, but with another id. The member then asks for that place
 * (`Bootstrap`), and the leader replaces the former entry here.
 *
 * If the directory is there but its log is missing or damaged, see `repair/Damage` and `repair/Rebuild`.
 */
import { Configuration } from "@dkv/raft"
import type { MembershipError, RaftNode } from "@dkv/raft"
import { Effect, Option } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"
import type { Answer } from "../control/ControlMessage.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import { staysOut } from "./Decision.ts"

/**
 * Adds a member that lost its data, in place of the former member with the same name, or a new one (`isNew`).
 * Call this on the leader: only the leader knows whether the former member is down.
 */
export const readmit = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: RaftNode.RaftNode["Service"],
  status: RaftNode.Status,
  { isNew = false, member }: Pick<ControlMessage.Join, "isNew" | "member">
): Effect.fn.Return<Answer> {
  const { configuration } = status
  if (Configuration.find(configuration, member.id) !== undefined) {
    // The change that added it may not be committed yet, and could be undone.
    return yield* Effect.match(node.configuration(), {
      onFailure: ({ message }) => ControlMessage.refused("NotReady", message),
      onSuccess: () => ControlMessage.accepted
    })
  }
  const former = configuration.members.filter((other) => other.name === member.name)
  if (Configuration.wasRemoved(configuration, member.name)) return ControlMessage.refused("Invalid", staysOut(member))
  if (former.length === 0 && isNew) {
    return yield* Effect.match(node.changeMembership({ _tag: "Join", member, replaces: Option.none() }), {
      onFailure: ({ message }) => ControlMessage.refused("NotReady", message),
      onSuccess: () => ControlMessage.accepted
    })
  }
  if (former.length === 0) {
    return ControlMessage.refused("Invalid", `no member of this cluster is called ${member.name}`)
  }
  const activeIn = ({ peers }: RaftNode.Status) =>
    former.find((other) => !peers.some((peer) => peer.id === other.id && !peer.active))
  let alive = activeIn(status)
  if (alive === undefined) {
    // A new leader has not received messages from any member yet.
    yield* Effect.sleep(self.options.electionTimeoutMillis ?? 1000)
    const after = yield* node.status
    if (after.role !== "Leader" || after.term !== status.term) {
      return ControlMessage.refused("NotReady", "another leader is being elected")
    }
    alive = activeIn(after)
  }
  if (alive !== undefined) {
    return ControlMessage.refused(
      "InUse",
      `${member.name} (member ${alive.id}) still answers, and two members cannot have the same name. If it is down, wait until the leader notices`
    )
  }
  const voter = former.find((other) => Configuration.isVoter(configuration, other.id))
  const last = voter ?? former[0]!
  if (last.witness !== member.witness) {
    return ControlMessage.refused(
      "Invalid",
      `${member.name} was ${
        last.witness ? "a witness: start it with" : "a full member: start it without"
      } --witness, ` +
        "or remove it with dkvctl member-leave first"
    )
  }
  return yield* Effect.gen(function*() {
    for (const other of former) {
      if (other !== voter) yield* node.changeMembership({ _tag: "Leave", id: other.id, force: false })
    }
    const entry = { ...member, autoPromote: voter !== undefined || last.autoPromote, priority: last.priority }
    yield* node.changeMembership({
      _tag: "Join",
      member: entry,
      replaces: Option.fromNullishOr(voter?.id)
    })
    return ControlMessage.accepted
  }).pipe(
    Effect.catch((error: MembershipError) => Effect.succeed(ControlMessage.refused("NotReady", error.message)))
  )
})
