/**
 * A place that was reserved for a member before it started, as by etcd's `MemberAdd`. The place has an id and a peer
 * address. A member with that address and a new data directory claims it, and takes over the id.
 *
 * Only one data directory may ever run under an id, or a member could vote twice. So raft accepts one claim, and the
 * member takes the id only from the answer to its own request, never from a configuration that it sees. If that answer
 * is lost, the cluster has its name under another id. It then gets its place as after a lost disk (`LostDisk`).
 */
import { Configuration } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import * as ControlMessage from "../control/ControlMessage.ts"

export const at = ({ members }: Configuration.Configuration, peerAddress: string): Configuration.Member | undefined =>
  members.find((member) => Configuration.isReserved(member) && member.peerAddress === peerAddress)

/** Gives `member` the reserved place with its id. */
export const grant = Effect.fnUntraced(function*(
  node: RaftNode.RaftNode["Service"],
  { clientAddress, id, name, peerAddress }: Configuration.Member
): Effect.fn.Return<ControlMessage.Answer> {
  const { configuration } = yield* node.status
  if (at(configuration, peerAddress)?.id !== id) {
    return ControlMessage.refused("Invalid", `no place is reserved at ${peerAddress} any more`)
  }
  if (configuration.members.some((member) => member.name === name)) {
    return ControlMessage.refused("Invalid", `another member is called ${name}: remove it, or choose another name`)
  }
  return yield* Effect.match(node.changeMembership({ _tag: "Claim", id, name, clientAddress }), {
    onFailure: ({ message }) => ControlMessage.refused("NotReady", message),
    onSuccess: () => ControlMessage.accepted
  })
})
