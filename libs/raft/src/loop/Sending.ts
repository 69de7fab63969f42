/**
 * What the event loop sends: messages of the core, once their write is durable, and requests that only the leader can
 * handle.
 */
import * as Codec from "../codec/PeerMessageCodec.ts"
import type { MemberId } from "../core/Entry.ts"
import type { Outgoing, Outputs } from "../core/Output.ts"
import * as Limits from "../Limits.ts"
import type { NodeContext } from "./NodeContext.ts"

/**
 * Sends the messages whose writes are durable. A message whose term has ended is dropped, as if the network had lost
 * it.
 */
export const sendMessages = (member: NodeContext, out: Outputs): void => {
  const { core, held } = member
  if (held.length > 0 && held[0]!.after <= core.writtenNumber) {
    let ready = 0
    while (ready < held.length && held[ready]!.after <= core.writtenNumber) {
      const outgoing = held[ready++]!
      if (outgoing.message._tag === "VoteReply" || outgoing.message.term >= core.term) send(member, outgoing)
    }
    held.splice(0, ready)
  }
  for (const outgoing of out.messages) {
    if (outgoing.after <= core.writtenNumber) send(member, outgoing)
    else if (held.length < Limits.heldMessagesMax) insert(held, outgoing)
  }
}

const insert = (held: Array<Outgoing>, outgoing: Outgoing): void => {
  let position = held.length
  while (position > 0 && held[position - 1]!.after > outgoing.after) position--
  held.splice(position, 0, outgoing)
}

const send = (member: NodeContext, { message, to }: Outgoing): void => {
  if (message._tag === "Append") return
  member.transport.sendUnsafe(to, "raft", [Codec.encode(message)])
}

/** Forwards a group to the leader. */
export const forward = (member: NodeContext, id: number, time: number): void => {
  const group = member.proposals.get(id)
  if (group === undefined) return
  const message = Codec.encode({
    _tag: "Forward",
    id,
    timeoutMillis: timeoutMillis(group.deadline - time),
    purpose: group.purpose,
    commands: group.commands
  })
  const { core: { leader }, transport } = member
  const { timeline } = group
  timeline?.enter("forward")
  if (timeline !== undefined && timeline.spans.length > 0 && transport.takesTraces?.(leader) === true) {
    transport.sendUnsafe(leader, "raft", [Codec.encode({ _tag: "ForwardTraces", id, parents: timeline.spans })])
  }
  if (transport.sendUnsafe(leader, "raft", [message])) group.forwardedTo = leader
  else member.proposals.park(id, time)
}

/** The rest of a timeout, as a 32-bit number. */
const timeoutMillis = (left: number): number => Math.min(Math.max(1, Math.ceil(left)), 0xffff_ffff)

/** Answers a membership change, or forwards it to the leader. */
export const settleChange = (
  member: NodeContext,
  id: number,
  refusal: Outputs["settled"][number]["refusal"],
  leader: MemberId,
  time: number
): void => {
  const change = member.changes.get(id)
  if (change === undefined) return
  if (refusal !== "NoLeader") return member.changes.settle(id, refusal, leader)
  const target = member.core.leader
  const sent = target !== "" && target !== member.core.id && member.transport.sendUnsafe(target, "raft", [Codec.encode({
    _tag: "ChangeRequest",
    id,
    timeoutMillis: timeoutMillis(change.deadline - time),
    wish: change.wish
  })])
  if (!sent) return member.changes.park(change, time)
  change.forwardedTo = target
  change.underWay = true
}
