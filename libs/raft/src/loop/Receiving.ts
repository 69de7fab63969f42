/** Handles a frame from a peer. Protocol messages go to the core, other messages to the part that they belong to. */
import { Exit } from "effect"
import * as Codec from "../codec/PeerMessageCodec.ts"
import type { MemberId } from "../core/Entry.ts"
import * as ForwardedAnswers from "../peer/ForwardedAnswers.ts"
import type { NodeContext } from "./NodeContext.ts"
import type { Forward, ForwardFailed, PeerMessage } from "../PeerMessage.ts"
import type { Group } from "../proposal/Proposals.ts"
import type { Reason } from "../RaftError.ts"

export const receive = (member: NodeContext, from: MemberId, bytes: Uint8Array, time: number): void => {
  let message: PeerMessage
  try {
    message = Codec.decode(bytes)
  } catch {
    member.malformed++
    return
  }
  switch (message._tag) {
    case "ForwardTraces":
      return void member.forwardTraces.set(from, message)
    case "Forward":
      return propose(member, from, message, time)
    case "ForwardDone": {
      const group = member.proposals.get(message.id)
      if (group?.forwardedTo === from) member.proposals.succeed(group, message.results)
      return
    }
    case "ForwardFailed": {
      const group = member.proposals.get(message.id)
      if (group?.forwardedTo !== from) return
      if (message.reason === "NoLeader" || message.reason === "Stopped") member.proposals.park(group.id, time)
      else member.proposals.fail(group, message.reason, message.message)
      return
    }
    case "ChangeRequest": {
      const { id } = message
      if (!member.changeRequests.isNew(from, id)) return
      member.changes.add(
        message.wish,
        time + message.timeoutMillis,
        (refusal, leader) =>
          void member.transport.sendUnsafe(from, "raft", [Codec.encode({
            _tag: "ChangeAnswer",
            id,
            refusal: refusal === "Busy" ? "Pending" : refusal === "Stopped" ? "NoLeader" : refusal,
            leader
          })]),
        true
      )
      member.deadlinesWakeup.ringUnsafe()
      return
    }
    case "ChangeAnswer": {
      const change = member.changes.get(message.id)
      if (change?.forwardedTo !== from) return
      if (message.refusal === "NoLeader") member.changes.park(change, time)
      else member.changes.settle(message.id, message.refusal, message.leader)
      return
    }
    case "SnapshotChunk":
      return member.receiver.chunkUnsafe(from, message)
    case "SnapshotProgress": {
      const transfer = member.transfers.get(from)
      if (transfer?.snapshot === message.snapshot) transfer.progressUnsafe(message)
      return
    }
    default:
      member.core.step({ _tag: "Message", from, message })
  }
}

/** Proposes a group that another member has forwarded, and sends the answer back. */
const propose = (member: NodeContext, from: MemberId, message: Forward, time: number): void => {
  const { commands, id, purpose, timeoutMillis } = message
  const traces = member.forwardTraces.get(from)
  member.forwardTraces.delete(from)
  if (!member.forwards.isNew(from, id)) return
  const { spans } = member.stopwatch
  const timeline = member.stopwatch.start()
  const calls = (traces?.id === id ? traces.parents : []).flatMap((parent) =>
    spans?.begin("propose", parent, "server") ?? []
  )
  for (const call of calls) timeline.trace(call)
  const send = (reply: Exclude<PeerMessage, { readonly _tag: "Append" }>) =>
    member.transport.sendUnsafe(from, "raft", [Codec.encode(reply)])
  const answer: Group["answer"] = (exit) => {
    const failure = exit._tag === "Failure" ? failureOf(id, exit.cause.reasons[0]) : undefined
    timeline.end("forwarded write", commands.length)
    for (const call of calls) spans!.end(call, failure?.reason)
    if (exit._tag === "Failure") return void send(failure!)
    const done = Codec.encode({ _tag: "ForwardDone", id, results: ForwardedAnswers.fit(exit.value) })
    if (!member.unsentAnswers.send(member.transport, from, done, time + timeoutMillis)) send(failureOf(id, undefined))
  }
  const refused = member.proposals.add(commands, purpose, time, time + timeoutMillis, answer, true, timeline)
  if (refused !== undefined) answer(Exit.fail(refused))
  member.deadlinesWakeup.ringUnsafe()
}

const failureOf = (id: number, reason: unknown): ForwardFailed => {
  const failure = reason as { readonly error?: { readonly reason: Reason; readonly message: string } } | undefined
  return {
    _tag: "ForwardFailed",
    id,
    reason: failure?.error?.reason ?? "Unknown",
    message: failure?.error?.message ?? "The leader could not send its answer; read the data before you try again."
  }
}
