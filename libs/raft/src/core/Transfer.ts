/**
 * Leadership transfer: the leader refuses proposals, brings the target up to date, and asks it to start an election at
 * once.
 *
 * Source: dissertation §3.10. After one election timeout the transfer fails, and the leader continues.
 */
import type { CoreState } from "./CoreState.ts"
import type { MemberId } from "./Entry.ts"
import type { Transfer } from "./Input.ts"
import type { ChangeRefusal } from "./Output.ts"
import type { Progress } from "./Progress.ts"

export const onTransfer = (core: CoreState, { id, to }: Transfer): void => {
  const refuse = (refusal: ChangeRefusal) => core.out.settled.push({ id, refusal, leader: "" })
  if (core.transfer !== undefined) return void refuse("Pending")
  const target = to === "" ? mostUpToDate(core) : to
  if (target === core.id) return void core.out.settled.push({ id, refusal: undefined, leader: core.id })
  const progress = core.progress.get(target)
  if (progress === undefined) return void refuse(target === "" ? "NotVoter" : "NotFound")
  if (!mayLead(core, progress)) return void refuse("NotVoter")
  if (progress.lacksState(core.now, core.settings.electionTimeoutMillis)) return void refuse("NotReady")
  core.transfer = { id, to: target, deadline: core.now + core.settings.electionTimeoutMillis, asked: false }
}

/** Starts a transfer to the best successor that no caller asked for. Returns false if there is no successor. */
export const handOver = (core: CoreState): boolean => {
  const to = mostUpToDate(core)
  if (to === "") return false
  core.transfer = { id: ownId, to, deadline: core.now + core.settings.electionTimeoutMillis, asked: false }
  return true
}

/** The id of a transfer that no caller waits for. */
const ownId = 0

export const onTransferElsewhere = (core: CoreState, { id }: Transfer): void => {
  core.out.settled.push({ id, refusal: "NoLeader", leader: core.leader })
}

/** Part of `Core.settle` of a leader. */
export const settle = (core: CoreState): void => {
  const transfer = core.transfer
  if (transfer === undefined) return
  const progress = core.progress.get(transfer.to)
  if (progress === undefined || core.now >= transfer.deadline) {
    core.transfer = undefined
    core.out.settled.push({ id: transfer.id, refusal: "Timeout", leader: "" })
    return
  }
  if (transfer.asked || progress.match < core.log.lastIndex) return
  transfer.asked = true
  sendTimeoutNow(core, transfer.to)
}

/** A leader that cannot continue asks the best successor to start an election. */
export const giveWay = (core: CoreState): void => {
  const successor = mostUpToDate(core)
  if (successor !== "") sendTimeoutNow(core, successor)
}

const sendTimeoutNow = (core: CoreState, to: MemberId): void => {
  core.sentTimeoutNow = true
  core.send(to, { _tag: "TimeoutNow", term: core.term })
}

/** A transfer succeeds when the former leader learns which member leads now. */
export const onLeaderKnown = (core: CoreState): void => {
  if (core.transfer === undefined || core.leader === "") return
  core.out.settled.push({ id: core.transfer.id, refusal: undefined, leader: core.leader })
  core.transfer = undefined
}

const mostUpToDate = (core: CoreState): MemberId => {
  let best = ""
  let match = -1
  for (const progress of core.progress.values()) {
    if (!mayLead(core, progress) || !core.answers(progress.id) || progress.match <= match) continue
    if (progress.lacksState(core.now, core.settings.electionTimeoutMillis)) continue
    best = progress.id
    match = progress.match
  }
  return best
}

const mayLead = (core: CoreState, { id, witness }: Progress): boolean =>
  !witness && core.configuration.voters.includes(id)
