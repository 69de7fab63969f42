/**
 * Proposal groups that wait for an answer. A group is not proposed yet or waits for a leader (`ProposalQueue`), is in
 * this member's log (`LoggedProposals`), or was forwarded to the leader. Every group is answered exactly once.
 *
 * The rules: the entry applied at its (index, term) means success. Another leader's entry applied in its place means a
 * definite failure. A deadline or a broken link gives `Unknown`, unless the group was certainly not appended. A group
 * is forwarded once.
 *
 * Mutable; owned by the event loop. `Completer` answers the callers, in a separate turn.
 */
import type { Timeline } from "@dkv/telemetry"
import { Exit } from "effect"
import * as SessionCodec from "../codec/SessionCodec.ts"
import type { LogIndex, MemberId, Term } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import { LoggedProposals } from "./LoggedProposals.ts"
import type { AppliedBatch, Group } from "./ProposalGroup.ts"
import type { Answer, Purpose } from "../PeerMessage.ts"
import { ProposalQueue } from "./ProposalQueue.ts"
import type { Reason } from "../RaftError.ts"
import { RaftError } from "../RaftError.ts"
import * as Session from "../Session.ts"
import type { Wakeup } from "../actor/Wakeup.ts"

export type { AppliedBatch, Group } from "./ProposalGroup.ts"

export class Proposals {
  private nextId: number
  private bytes = 0
  /** The error of every caller after the member has stopped. */
  private stopped: RaftError | undefined
  private groups = new Map<number, Group>()
  private readonly groupsMax: number
  private readonly queue: ProposalQueue
  private readonly logged = new LoggedProposals((group, exit) => this.finish(group, exit))

  /** `firstId` must differ between runs: a peer may still answer requests of a former run. */
  constructor(bell: Wakeup, firstId: number, groupsMax: number = Limits.proposalsMax) {
    this.queue = new ProposalQueue(bell)
    this.nextId = firstId
    this.groupsMax = groupsMax
  }

  get size(): number {
    return this.groups.size
  }

  /** Payload bytes of all groups. */
  get sizeBytes(): number {
    return this.bytes
  }

  /** Adds a group, or returns why it was refused. */
  add(
    commands: ReadonlyArray<Uint8Array>,
    purpose: Purpose,
    now: number,
    deadline: number,
    answer: Group["answer"],
    isForwarded = false,
    timeline?: Timeline
  ): RaftError | undefined {
    if (this.stopped !== undefined) return this.stopped
    if (typeof purpose !== "string" && !Session.isSound(purpose)) {
      return error("TooLarge", "The sequence numbers of a session end at 2^53 - 1; open another session.")
    }
    let bytes = typeof purpose === "string" ? 0 : SessionCodec.stampBytes(purpose)
    for (const command of commands) {
      if (command.length > Limits.commandBytesMax) {
        return error("TooLarge", `A command of ${command.length} bytes exceeds the limit of ${Limits.commandBytesMax}.`)
      }
      bytes += command.length
    }
    if (commands.length > Limits.groupCommandsMax) {
      return error(
        "TooLarge",
        `${commands.length} commands in one group exceed the limit of ${Limits.groupCommandsMax}.`
      )
    }
    if (bytes > Limits.groupBytesMax) {
      return error("TooLarge", `A group of ${bytes} bytes exceeds the limit of ${Limits.groupBytesMax}.`)
    }
    if (this.groups.size >= this.groupsMax || (this.bytes > 0 && this.bytes + bytes > Limits.proposalBytesMax)) {
      return error("Busy", "Too many proposals wait for an answer; try again later.")
    }
    const group: Group = {
      id: this.nextId++,
      commands,
      purpose,
      bytes,
      arrivedAt: now,
      deadline,
      answer,
      isForwarded,
      timeline,
      firstIndex: 0,
      term: 0,
      forwardedTo: "",
      retryAt: 0,
      results: undefined,
      done: false
    }
    this.bytes += bytes
    // In V8, the former tables of a long-lived `Map` keep deleted groups until a full garbage collection.
    if (group.id % Limits.proposalsRenewal === 0 && this.groups.size < Limits.proposalsRenewal) {
      this.groups = new Map(this.groups)
    }
    this.groups.set(group.id, group)
    this.queue.add(group)
    return undefined
  }

  get(id: number): Group | undefined {
    return this.groups.get(id)
  }

  /** Groups to propose now. A group that has its answer already must not take effect any more, so it is left out. */
  take(): ReadonlyArray<Group> {
    return this.queue.take()
  }

  /** The group is in the log from `firstIndex` on. */
  appendedAt(id: number, firstIndex: LogIndex, term: Term): Group {
    const group = this.groups.get(id)!
    group.firstIndex = firstIndex
    group.term = term
    this.queue.appended(group)
    this.logged.add(group)
    return group
  }

  /** There is no leader for the group. It waits for one here, or at the member that forwarded it. */
  park(id: number, now: number): void {
    const group = this.groups.get(id)
    if (group === undefined) return
    if (group.isForwarded) {
      return this.fail(group, "NoLeader", "No leader is known here; nothing was appended, try again.")
    }
    if (group.forwardedTo !== "") {
      this.groups.delete(id)
      group.id = this.nextId++
      this.groups.set(group.id, group)
    }
    group.forwardedTo = ""
    group.timeline?.enter("election")
    this.queue.park(group, now + Limits.retryMillis)
  }

  /** Proposes parked groups again: those whose time has come, or all of them once there is a leader. */
  unpark(now: number, all: boolean): void {
    this.queue.unpark(now, all)
  }

  succeed(group: Group, results: ReadonlyArray<Answer>): void {
    this.finish(group, Exit.succeed(results))
  }

  fail(group: Group, reason: Reason, message: string): void {
    this.finish(group, Exit.fail(error(reason, message)))
  }

  /**
   * Answers the groups whose entries were applied, and those that have other entries in their place. Batches are
   * contiguous, except after `skipped`.
   */
  applied(batch: AppliedBatch): void {
    this.logged.applied(batch)
    this.queue.applied(batch.to)
  }

  /** Another leader's entries replaced those from `index` on in this member's log. */
  truncated(index: LogIndex): void {
    this.logged.truncated(index)
    this.queue.truncated(index)
  }

  /**
   * A snapshot up to `index` replaced the state. Whether the group's entries were among those below `index` is unknown.
   */
  skipped(index: LogIndex): void {
    this.logged.skipped(index)
    this.queue.applied(index)
  }

  /** The link to `peer` broke. Groups that were forwarded to it may or may not be in the log. */
  linkLost(peer: MemberId): void {
    for (const group of this.groups.values()) {
      if (group.forwardedTo === peer) {
        this.fail(
          group,
          "Unknown",
          "The link to the leader broke after the proposal was forwarded; read the data before you try again."
        )
      }
    }
  }

  /** Answers the groups whose deadline has passed. Returns the next deadline, or Infinity. */
  expire(now: number): number {
    for (const group of this.queue.overdue(now)) {
      this.fail(group, "Busy", "Too many large values wait to be written; nothing was appended, try again later.")
    }
    let next = Infinity
    for (const group of this.groups.values()) {
      if (group.deadline > now) {
        next = Math.min(next, group.deadline, group.retryAt > now ? group.retryAt : Infinity)
        continue
      }
      if (group.firstIndex > 0 || group.forwardedTo !== "") {
        this.fail(
          group,
          "Unknown",
          "The deadline passed while the proposal was under way; read the data before you try again."
        )
      } else this.fail(group, "NoLeader", "No leader was known before the deadline; nothing was appended, try again.")
    }
    return next
  }

  /** The member stops: every group gets an answer, and later ones are refused. */
  stop(why: string): void {
    this.stopped ??= error("Stopped", why)
    for (const group of this.groups.values()) {
      if (group.firstIndex > 0 || group.forwardedTo !== "") {
        this.fail(
          group,
          "Unknown",
          "The member stopped while the proposal was under way; read the data before you try again."
        )
      } else this.finish(group, Exit.fail(this.stopped))
    }
  }

  private finish(group: Group, exit: Exit.Exit<ReadonlyArray<Answer>, RaftError>): void {
    if (group.done) return
    group.done = true
    this.groups.delete(group.id)
    this.bytes -= group.bytes
    this.queue.finished(group)
    group.answer(exit)
  }
}

const error = (reason: Reason, message: string): RaftError => new RaftError({ reason, message })
