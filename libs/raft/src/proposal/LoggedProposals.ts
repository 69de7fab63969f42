/**
 * Proposal groups that are or were in this member's log, and their outcome. If the entry that is applied at a group's
 * index has the group's term, the group has succeeded. If it is another leader's entry, the group has definitely
 * failed.
 *
 * That another leader's entry replaced it in this member's log proves nothing yet. A third leader may still have it and
 * commit it (Raft paper §5.4.2, figure 8).
 *
 * Mutable; part of `Proposals`.
 */
import { Exit } from "effect"
import type { LogIndex, Term } from "../core/Entry.ts"
import type { Entry } from "../Entry.ts"
import type { AppliedBatch, Group } from "./ProposalGroup.ts"
import type { Answer } from "../PeerMessage.ts"
import type { Reason } from "../RaftError.ts"
import { RaftError } from "../RaftError.ts"
import type { Refusal } from "../session/Sessions.ts"

export class LoggedProposals {
  /** Groups in the log, by position. */
  private appended: Array<Group> = []
  /** Groups whose entries were replaced in this member's log, at least in part. */
  private displaced: Array<Group> = []
  private readonly finish: (group: Group, exit: Exit.Exit<ReadonlyArray<Answer>, RaftError>) => void

  /** `finish` answers a group, unless it has been answered before. */
  constructor(finish: (group: Group, exit: Exit.Exit<ReadonlyArray<Answer>, RaftError>) => void) {
    this.finish = finish
  }

  add(group: Group): void {
    this.appended.push(group)
  }

  /**
   * Answers the groups whose entries were applied, and those that have other entries in their place. Batches are
   * contiguous, except after `skipped`.
   */
  applied(batch: AppliedBatch): void {
    const { entries } = batch
    let position = 0
    let settled = 0
    for (const group of this.appended) {
      while (position < entries.length && entries[position]!.index < nextIndex(group)) position++
      if (!group.done && !this.advance(group, batch, position)) break
      settled++
    }
    // Remove them now: a group that is answered must not keep its commands and results in memory.
    if (settled > 0) this.appended = this.appended.slice(settled)
    if (this.displaced.length === 0) return
    this.displaced = this.displaced.filter((group) =>
      !group.done &&
      (nextIndex(group) > batch.to ||
        !this.advance(group, batch, entries.findIndex(({ index }) => index === nextIndex(group))))
    )
  }

  /**
   * Continues a group whose next command is at `position`, if the batch contains it. Returns true if the group is
   * complete.
   */
  private advance(group: Group, { entries, from, refusals, results, to }: AppliedBatch, position: number): boolean {
    const first = nextIndex(group)
    if (first > to) return false
    const before = group.results ?? none
    const left = group.commands.length - before.length
    let count = 0
    while (count < left && isAt(entries[position + count], first + count, group.term)) count++
    const part: Array<Answer> = results.slice(position, position + count)
    if (refusals.size > 0) {
      // all commands of a group belong to the same session
      if (count > 0 && refusals.get(first) === "Expired") {
        this.finish(group, Exit.fail(errorFor.Expired))
        return true
      }
      putRefusals(part, refusals, first)
    }
    group.results = before.length === 0 ? part : before.concat(part)
    if (count === left) {
      this.finish(group, Exit.succeed(group.results))
      return true
    }
    if (first + count > to) return false
    if (first < from) {
      this.fail(group, "Unknown", "This member skipped its log entries; read the data before you try again.")
    } else if (group.results.length > 0) {
      this.fail(group, "Unknown", "Another leader's entries replaced a part of it; read the data before you try again.")
    } else this.fail(group, "Lost", "Another leader's entry replaced it; try again.")
    return true
  }

  /** Another leader's entries replaced those from `index` on in this member's log. */
  truncated(index: LogIndex): void {
    let kept = this.appended.length
    while (kept > 0 && endOf(this.appended[kept - 1]!) > index) kept--
    if (kept === this.appended.length) return
    this.displaced = [...this.displaced, ...this.appended.slice(kept)].filter(({ done }) => !done)
    this.appended = this.appended.slice(0, kept)
  }

  /**
   * A snapshot up to `index` replaced the state. Whether the group's entries were among those below `index` is unknown.
   */
  skipped(index: LogIndex): void {
    for (const group of [...this.appended, ...this.displaced]) {
      if (group.firstIndex > index) continue
      this.fail(group, "Unknown", "A snapshot replaced its log entries; read the data before you try again.")
    }
    this.appended = this.appended.filter(({ done }) => !done)
    this.displaced = this.displaced.filter(({ done }) => !done)
  }

  private fail(group: Group, reason: Reason, message: string): void {
    this.finish(group, Exit.fail(new RaftError({ reason, message })))
  }
}

/** Puts refusals in the places of the commands that were not executed. The first command has log index `first`. */
const putRefusals = (part: Array<Answer>, refusals: ReadonlyMap<LogIndex, Refusal>, first: LogIndex): void => {
  for (let position = 0; position < part.length; position++) {
    const refusal = refusals.get(first + position)
    if (refusal !== undefined) part[position] = errorFor[refusal]
  }
}

/** Created once, because a group may need as many of them as it has commands. */
const errorFor: { readonly [R in Refusal]: RaftError } = {
  Expired: new RaftError({
    reason: "Expired",
    message:
      "The session is not open: too many other sessions were used since. Open another one. An earlier attempt may have taken effect."
  }),
  Answered: new RaftError({
    reason: "Unknown",
    message: "The client has reported that it has the answer already; the command was not executed again."
  }),
  Window: new RaftError({
    reason: "Busy",
    message: "The session has too many commands after an unanswered one; wait for the answers first."
  }),
  NotKept: new RaftError({
    reason: "Unknown",
    message:
      "The command took effect before, but its answer was too large to be stored: read the data to see its effect."
  })
}

const none: Array<Answer> = []

/** Log index of the first command that was not applied yet. */
const nextIndex = ({ firstIndex, results }: Group): LogIndex =>
  firstIndex + (results === undefined ? 0 : results.length)

const endOf = ({ commands, firstIndex }: Group): LogIndex => firstIndex + commands.length

const isAt = (entry: Entry | undefined, index: LogIndex, term: Term): boolean =>
  entry !== undefined && entry.index === index && entry.term === term
