/**
 * Proposal groups that are not proposed yet: new ones, large ones that wait for room, and parked ones that wait
 * for a leader.
 *
 * The log is written, sent and applied in order, so a small command waits for everything that was appended before it.
 * Groups of large commands therefore wait in a queue: only a few are under way at a time, and small groups pass them.
 * So two calls of a client may take effect in either order, unless the client waits for the first before it makes the
 * second.
 *
 * Mutable; part of `Proposals`.
 */
import type { LogIndex } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import type { Group } from "./ProposalGroup.ts"
import type { Wakeup } from "../actor/Wakeup.ts"

export class ProposalQueue {
  private readonly bell: Wakeup
  private arrived: Array<Group> = []
  private parked: Array<Group> = []
  /** Groups of large commands that wait for room, in order. */
  private readonly large = new Set<Group>()
  /** Large groups that were taken, but are not in this member's log: they are being appended, or were forwarded. */
  private readonly taken = new Set<Group>()
  /**
   * Large groups in this member's log that are not applied, whether their callers have an answer or not: the last index
   * and the size of each.
   */
  private logged: Array<{ readonly last: LogIndex; readonly bytes: number }> = []
  /** The bytes of `taken` and `logged`. */
  private bytesUnderWay = 0

  constructor(bell: Wakeup) {
    this.bell = bell
  }

  add(group: Group): void {
    if (isLarge(group)) this.large.add(group)
    else this.arrived.push(group)
    this.bell.ringUnsafe()
  }

  /** Groups to propose now. */
  take(): ReadonlyArray<Group> {
    const { arrived } = this
    if (arrived.length > 0) this.arrived = []
    const taken = arrived.some(isDone) ? arrived.filter((group) => !group.done) : arrived
    return this.large.size === 0 ? taken : [...taken, ...this.takeLarge()]
  }

  private takeLarge(): ReadonlyArray<Group> {
    const groups: Array<Group> = []
    for (const group of this.large) {
      if (!this.hasRoom(group)) break
      this.large.delete(group)
      this.taken.add(group)
      this.bytesUnderWay += group.bytes
      groups.push(group)
    }
    return groups
  }

  private hasRoom({ bytes }: Group): boolean {
    return this.bytesUnderWay === 0 || this.bytesUnderWay + bytes <= Limits.largeBytesUnderWayMax
  }

  /**
   * Groups that have waited for room for most of their timeout. If they were proposed now, they would take effect
   * after their callers have stopped waiting and have sent them again. If the first one has room, it is not
   * overdue: it was just added, perhaps after it had waited for a leader.
   */
  overdue(now: number): ReadonlyArray<Group> {
    const [first] = this.large
    if (first === undefined || this.hasRoom(first)) return none
    return Array.from(this.large).filter(({ arrivedAt, deadline }) =>
      now >= arrivedAt + (deadline - arrivedAt) * Limits.largeWaitShare
    )
  }

  /** Keeps the group until `retryAt`, or until there is a leader. */
  park(group: Group, retryAt: number): void {
    this.release(group)
    group.retryAt = retryAt
    this.parked.push(group)
  }

  /** Proposes parked groups again: those whose time has come, or all of them. */
  unpark(now: number, all: boolean): void {
    if (this.parked.length === 0) return
    const { parked } = this
    this.parked = []
    for (const group of parked) {
      if (group.done) continue
      if (all || group.retryAt <= now) this.add(group)
      else this.parked.push(group)
    }
  }

  /** The group is in this member's log. */
  appended(group: Group): void {
    if (!this.taken.delete(group)) return
    this.logged.push({ last: group.firstIndex + group.commands.length - 1, bytes: group.bytes })
  }

  /** Entries up to `index` were applied. */
  applied(index: LogIndex): void {
    let count = 0
    while (count < this.logged.length && this.logged[count]!.last <= index) {
      this.bytesUnderWay -= this.logged[count++]!.bytes
    }
    if (count > 0) this.logged = this.logged.slice(count)
    this.ringIfWaiting(count > 0)
  }

  /** Entries from `index` on are no longer in this member's log. */
  truncated(index: LogIndex): void {
    const before = this.logged.length
    while (this.logged.length > 0 && this.logged.at(-1)!.last >= index) this.bytesUnderWay -= this.logged.pop()!.bytes
    this.ringIfWaiting(this.logged.length < before)
  }

  /** The group's caller has its answer. A group in the log still counts as under way. */
  finished(group: Group): void {
    this.large.delete(group)
    this.release(group)
  }

  private release(group: Group): void {
    if (!this.taken.delete(group)) return
    this.bytesUnderWay -= group.bytes
    this.ringIfWaiting(true)
  }

  private ringIfWaiting(hasRoom: boolean): void {
    if (hasRoom && this.large.size > 0) this.bell.ringUnsafe()
  }
}

const isLarge = ({ bytes, commands }: Group): boolean => bytes > commands.length * Limits.largeCommandBytes

const isDone = (group: Group): boolean => group.done

const none: ReadonlyArray<Group> = []
