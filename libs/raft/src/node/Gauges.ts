/** How full the bounded queues and tables of a member are: for monitoring, and for tests that check the limits. */
import type { Core } from "../core/Core.ts"
import * as Limits from "../Limits.ts"
import type { NodeContext } from "../loop/NodeContext.ts"
import type { Gauge } from "../RaftService.ts"

/** The present values. For queues per peer, the value of the fullest one. */
export const of = (member: NodeContext): ReadonlyArray<Gauge> => {
  const {
    applier,
    cache,
    capacity,
    changeRequests,
    changes,
    core,
    events,
    forwards,
    held,
    mailbox,
    proposals,
    readers
  } = member
  const gauges: Array<Gauge> = []
  const add = (name: string, value: number, limit: number) => void gauges.push({ name, value, limit })
  const frames = mailbox.fullest
  add("peerFramesMax", frames.frames, capacity.peerFramesMax)
  add("peerFrameBytesMax", frames.bytes, Limits.peerFrameBytesMax)
  add("proposalsMax", proposals.size, capacity.proposalsMax)
  add("proposalBytesMax", proposals.sizeBytes, Limits.proposalBytesMax)
  add("readsMax", readers.size, capacity.readsMax)
  add("waitingReadsMax", core.reads.waiting.length, Limits.waitingReadsMax)
  add("changesMax", changes.size, Limits.changesMax)
  add("sessionsMax", applier.sessions(), Limits.sessionsMax)
  add("eventsMax", events.waiting, Limits.eventsMax)
  add("trackedGroupsMax", member.stages.size, Limits.trackedGroupsMax)
  add("heldMessagesMax", held.length, Limits.heldMessagesMax)
  add("pendingAppendsMax", core.pendingAppends.length, pendingAppendsMax(core))
  add("uncommittedBytesMax", core.uncommittedBytes, Limits.uncommittedBytesMax)
  // the last group may exceed the limit
  const unappliedBytesMax = Limits.uncommittedBytesMax + Limits.unappliedBytesMax + Limits.groupBytesMax * 2
  add("unappliedBytesMax", core.unappliedBytes, unappliedBytesMax)
  // entries that are not durable stay in the cache, on top of the durable ones
  add("cacheBacklogBytesMax", cache.sizeBytes, Limits.cacheBacklogBytesMax + Limits.uncommittedBytesMax)
  let messages = 0
  let bytes = 0
  for (const { window } of core.progress.values()) {
    messages = Math.max(messages, window.messages)
    bytes = Math.max(bytes, window.bytes)
  }
  add("windowMessagesMax", messages, capacity.windowMessagesMax)
  // a single command may be larger than the rest of the window
  add("windowBytesMax", bytes, Limits.windowBytesMax + Limits.commandBytesMax)
  const remembered = Math.max(forwards.size.ids, changeRequests.size.ids)
  add("forwardsRememberedMax", remembered, Limits.forwardsRememberedMax)
  // a member that has just left may still have a row
  let rowsMax = core.progress.size + Limits.changesMax
  for (const { configuration } of core.configurations) rowsMax += configuration.members.length
  add("forwards", Math.max(forwards.size.members, changeRequests.size.members), rowsMax)
  add("transfers", member.transfers.size, rowsMax)
  add("catchingUp", member.catchingUp.size, rowsMax)
  add("snapshotsWanted", member.snapshotsWanted.length, rowsMax)
  add("slots", member.slots.size, rowsMax)
  return gauges
}

/**
 * A leader's own no-ops and configurations are never refused. A deposed leader accepts no appends until its disk has
 * written some of its own.
 */
const pendingAppendsMax = ({ pendingAppends, settings }: Core): number =>
  pendingAppends.at(-1)?.own === false
    ? Limits.leadersAtOnce * settings.windowMessagesMax
    : settings.pendingAppendsMax + Limits.changesMax
