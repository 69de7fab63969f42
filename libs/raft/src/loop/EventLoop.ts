/**
 * The only loop that reads a member's mailbox. Each turn takes everything from the mailbox, passes it through the core,
 * and carries out the result once. The loop ends after the batch in which the role has changed. It never waits for
 * another actor.
 */
import { Effect } from "effect"
import type { RoleName } from "../core/Core.ts"
import type { MemberId } from "../core/Entry.ts"
import type { Outputs } from "../core/Output.ts"
import * as Limits from "../Limits.ts"
import type { NodeContext } from "./NodeContext.ts"
import { now } from "./NodeContext.ts"
import type { ChangeWish } from "../PeerMessage.ts"
import * as Observing from "./Observing.ts"
import * as LogWrites from "./LogWrites.ts"
import * as Receiving from "./Receiving.ts"
import * as Replicator from "../peer/Replicator.ts"
import * as Sending from "./Sending.ts"

/** Runs the present role until it ends, and returns the next role. */
export const serve = (member: NodeContext): Effect.Effect<RoleName> =>
  Effect.suspend(() => {
    const { core, mailbox } = member
    const epoch = core.epoch
    const turns = mailbox.wakeup.repeat(() => {
      turn(member)
      return core.epoch === epoch
    })
    return Effect.map(turns, () => core.role)
  })

const turn = (member: NodeContext): void => {
  const { changes, core, mailbox, proposals, readers } = member
  const time = now(member)
  let isReplaced = false
  core.begin(time, member.random.nextDoubleUnsafe())
  for (const input of mailbox.takeCompletions()) {
    if (input._tag === "Unreachable") linkLost(member, input.peer)
    else if (input._tag === "Applied" || input._tag === "SnapshotInstalled") readers.applied(input.index)
    if (input._tag === "SnapshotInstalled") isReplaced = true
    Observing.completed(member, input, time)
    core.step(input)
  }
  for (const { bytes, from } of mailbox.takeFrames()) Receiving.receive(member, from, bytes, time)
  for (const group of proposals.take()) {
    core.step({ _tag: "Propose", group: group.id, count: group.commands.length, bytes: group.bytes })
  }
  const read = readers.take(time)
  if (read !== 0) core.step({ _tag: "Read", id: read })
  for (const change of changes.take()) stepChange(member, change.id, change.wish)
  carryOut(member, core.settle(), time)
  member.unsentAnswers.flush(member.transport, time)
  if (isReplaced) member.logWriter.afterUnsafe(member.receiver.loggedUnsafe)
}

const stepChange = (member: NodeContext, id: number, wish: ChangeWish): void => {
  const change = member.changes.get(id)
  if (change !== undefined) change.underWay = member.core.role === "Leader"
  if (wish._tag === "Transfer") member.core.step({ ...wish, id })
  else member.core.step({ _tag: "ChangeMembership", id, change: wish })
}

const linkLost = (member: NodeContext, peer: MemberId): void => {
  member.proposals.linkLost(peer)
  member.changes.linkLost(peer, member.core.id)
}

const carryOut = (member: NodeContext, out: Outputs, time: number): void => {
  const { applier, core, readers } = member
  if (out.truncatedFrom > 0) {
    member.cache.truncate(out.truncatedFrom)
    member.proposals.truncated(out.truncatedFrom)
    member.stages.truncated(out.truncatedFrom)
  }
  const writes = out.writes.length > 0 ? LogWrites.prepare(member, out, time) : undefined
  if (writes !== undefined) {
    member.cache.evict(core.durableIndex, Limits.cacheBacklogBytesMax, Limits.cacheBacklogEntriesMax)
  }
  member.cache.evict(core.releasableIndex, 0, 0)
  Sending.sendMessages(member, out)
  for (const permit of out.permits) Replicator.handOver(slotOf(member, permit.peer), permit)
  // The appends leave first, because their way to a disk is the longer one.
  if (writes !== undefined) member.logWriter.orderUnsafe(writes, core.writeNumber)
  if (core.commitDeadline !== Infinity) member.commitWakeup.ringUnsafe()
  applier.advanceUnsafe(core.applicableIndex)
  for (const { group, reason } of out.refusals) {
    if (reason === "NoLeader") member.proposals.park(group, time)
    else refuse(member, group, reason)
  }
  for (const group of out.forwards) Sending.forward(member, group, time)
  for (const { id, index } of out.reads) readers.answered(id, index, applier.head().index, time)
  for (const { id, leader, refusal } of out.settled) Sending.settleChange(member, id, refusal, leader, time)
  for (const offer of out.offers) member.receiver.offeredUnsafe(offer)
  if (out.snapshots.length > 0) {
    member.snapshotsWanted.push(...out.snapshots)
    member.snapshotsWakeup.ringUnsafe()
  }
  if (out.configurationChanged) {
    member.peersWakeup.ringUnsafe()
    member.replicatorsWakeup.ringUnsafe()
  }
  if (out.silent.length + out.heardAgain.length > 0) {
    for (const id of out.silent) member.silences.set(id, true)
    for (const id of out.heardAgain) member.silences.set(id, false)
    member.silencesWakeup.ringUnsafe()
  }
  Observing.settled(member, out, time)
  if (out.removed) member.removed = true
  const { epoch, leader, term } = core
  const { known } = member
  if (leader !== known.leader || term !== known.term || epoch !== known.epoch) member.known = { leader, term, epoch }
  if (leader !== known.leader || (leader !== "" && term !== known.term)) member.leaderWakeup.ringUnsafe()
  if (leader !== known.leader) {
    const hasLeader = leader !== ""
    member.proposals.unpark(time, hasLeader)
    readers.unpark(time, hasLeader)
    member.changes.unpark(time, hasLeader)
  }
}

/** The slot for a peer's permits. The replicator takes it when it starts. */
export const slotOf = (member: NodeContext, peer: MemberId): Replicator.Slot => {
  let slot = member.slots.get(peer)
  if (slot === undefined) member.slots.set(peer, slot = Replicator.makeSlot(member.makeWakeup()))
  return slot
}

const refuse = (member: NodeContext, id: number, reason: "Busy" | "Refused"): void => {
  const group = member.proposals.get(id)
  if (group === undefined) return
  member.proposals.fail(
    group,
    reason,
    reason === "Busy"
      ? "The leader has too many entries that are not committed or not applied yet; try again later."
      : "The leader is transferring leadership to another member; try again."
  )
}
