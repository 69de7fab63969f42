/**
 * Requests to change membership or leadership, from callers at this member or forwarded by another one.
 *
 * Mutable; owned by the event loop.
 */
import type { MemberId } from "../core/Entry.ts"
import type { ChangeRefusal } from "../core/Output.ts"
import * as Limits from "../Limits.ts"
import type { ChangeWish } from "../PeerMessage.ts"
import type { Wakeup } from "../actor/Wakeup.ts"

export type ChangeReason = ChangeRefusal | "Busy" | "Stopped"

export interface PendingChange {
  /**
   * Changes each time the request is forwarded, because a member that received the former id would ignore it as a copy.
   */
  id: number
  readonly wish: ChangeWish
  readonly deadline: number
  readonly answer: (refusal: ChangeReason | undefined, leader: MemberId) => void
  /** Another member has forwarded it. That member waits if there is no leader here. */
  readonly isForwarded: boolean
  /** Whether the leader may have received it. */
  underWay: boolean
  forwardedTo: MemberId
  retryAt: number
}

export class MembershipRequests {
  private readonly bell: Wakeup
  private nextId: number
  private isStopped = false
  private readonly pending = new Map<number, PendingChange>()
  private arrived: Array<PendingChange> = []
  private parked: Array<PendingChange> = []

  /** `firstId` must differ between runs: a peer may still answer requests of a former run. */
  constructor(bell: Wakeup, firstId: number) {
    this.bell = bell
    this.nextId = firstId
  }

  get size(): number {
    return this.pending.size
  }

  add(wish: ChangeWish, deadline: number, answer: PendingChange["answer"], isForwarded = false): void {
    if (this.isStopped) return answer("Stopped", "")
    if (this.pending.size >= Limits.changesMax) return answer("Busy", "")
    const change: PendingChange = {
      id: this.nextId++,
      wish,
      deadline,
      answer,
      isForwarded,
      underWay: false,
      forwardedTo: "",
      retryAt: 0
    }
    this.pending.set(change.id, change)
    this.arrived.push(change)
    this.bell.ringUnsafe()
  }

  get(id: number): PendingChange | undefined {
    return this.pending.get(id)
  }

  /** Requests to handle now. A request that has its answer already must not take effect any more, so it is left out. */
  take(): ReadonlyArray<PendingChange> {
    const taken = this.arrived
    if (taken.length > 0) this.arrived = []
    return taken.filter((change) => this.pending.has(change.id))
  }

  /**
   * There is no leader to handle the request. The member that got it from a caller tries again until the deadline. A
   * forwarded request gets `NoLeader`.
   */
  park(change: PendingChange, now: number): void {
    if (change.isForwarded) return this.settle(change.id, "NoLeader", "")
    if (change.forwardedTo !== "") {
      this.pending.delete(change.id)
      change.id = this.nextId++
      this.pending.set(change.id, change)
    }
    change.forwardedTo = ""
    change.underWay = false
    change.retryAt = now + Limits.retryMillis
    this.parked.push(change)
  }

  unpark(now: number, all: boolean): void {
    if (this.parked.length === 0) return
    const waiting: Array<PendingChange> = []
    for (const change of this.parked) {
      if (!this.pending.has(change.id)) continue
      if (all || change.retryAt <= now) this.arrived.push(change)
      else waiting.push(change)
    }
    this.parked = waiting
    if (this.arrived.length > 0) this.bell.ringUnsafe()
  }

  settle(id: number, refusal: ChangeReason | undefined, leader: MemberId): void {
    const change = this.pending.get(id)
    if (change === undefined) return
    this.pending.delete(id)
    change.answer(refusal, leader)
  }

  /** The leader closes the link of a member that it removes. Its answer to that member comes on another link, and may be later. */
  linkLost(peer: MemberId, self: MemberId): void {
    for (const { forwardedTo, id, wish } of this.pending.values()) {
      const isOwnRemoval = wish._tag === "Leave" && wish.id === self
      if (forwardedTo === peer && !isOwnRemoval) this.settle(id, "Unknown", "")
    }
  }

  expire(now: number): number {
    let next = Infinity
    for (const change of this.pending.values()) {
      if (change.deadline > now) {
        next = Math.min(next, change.deadline, change.retryAt > now ? change.retryAt : Infinity)
      } else this.settle(change.id, change.underWay ? "Unknown" : "NoLeader", "")
    }
    return next
  }

  /** The member stops: all callers get an answer, and later ones fail at once. */
  stop(): void {
    this.isStopped = true
    for (const change of this.pending.values()) this.settle(change.id, change.underWay ? "Unknown" : "Stopped", "")
  }
}
