/**
 * The session of a client's writes. Each write gets a sequence number when it is first sent, and keeps it when it is
 * sent again, so that it takes effect once. Every batch has the lowest number without a reply, so that the cluster can
 * drop older results.
 *
 * Mutable; owned by `Calls`. Source: dissertation §6.3.
 */
import { Limits as WireLimits } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import type { Call } from "./Call.ts"
import * as Limits from "../Limits.ts"

export class WriteSession {
  /** Undefined while no session is open. */
  id: Operation.SessionId | undefined
  private nextSequence = 1
  /** Sent calls that may still wait for a reply, in the order of their numbers. */
  private sent: Array<Pick<Call, "state" | "sequence">> = []
  private head = 0

  open(id: Operation.SessionId): void {
    this.id = id
    this.nextSequence = 1
    this.sent = []
    this.head = 0
  }

  /** The cluster has closed the session `id`. */
  expired(id: Operation.SessionId): void {
    if (this.id === id) this.id = undefined
  }

  /** Whether a batch of new writes may be sent. */
  get hasRoom(): boolean {
    return this.id !== undefined &&
      this.nextSequence + Limits.batchOperationsMax <= this.lowestUnanswered + Limits.sessionWindowMax
  }

  /** Whether the call has a number of this session. Then it may be sent again even if the session is full. */
  has(call: Call): boolean {
    return this.id !== undefined && call.session === this.id
  }

  /**
   * Gives a call a number in this session if it has none. False if the call had another session and may have taken
   * effect there.
   */
  admit(call: Call): boolean {
    if (call.session === this.id) return true
    if (call.isDoubtful) return false
    call.session = this.id
    call.sequence = this.nextSequence++
    this.sent.push(call)
    return true
  }

  /** The call has had no effect, and the session has stored that. It gets a new number when it is sent again. */
  release(call: Call): void {
    const { sequence } = call
    if (this.has(call)) this.sent[this.sent.length - (this.nextSequence - sequence)] = { state: "done", sequence }
    call.session = undefined
    call.isDoubtful = false
  }

  /** The stamp of a batch of calls that were admitted. */
  stamp(calls: ReadonlyArray<Call>): Operation.Stamp | undefined {
    if (this.id === undefined) return undefined
    const runs: Array<{ sequence: number; count: number }> = []
    for (const { sequence } of calls) {
      const last = runs.at(-1)
      if (last !== undefined && last.sequence + last.count === sequence) last.count++
      else runs.push({ sequence, count: 1 })
    }
    return { session: this.id, lowestUnanswered: this.lowestUnanswered, runs }
  }

  private get lowestUnanswered(): number {
    while (this.head < this.sent.length && this.sent[this.head]!.state === "done") this.head++
    if (this.head === this.sent.length) {
      this.sent = []
      this.head = 0
      return this.nextSequence
    }
    if (this.head * 2 > this.sent.length) {
      this.sent = this.sent.slice(this.head)
      this.head = 0
    }
    return this.sent[this.head]!.sequence
  }
}

/** Counts the runs of consecutive numbers in a batch, up to the limit of the protocol. */
export class RunCount {
  private runs = 0
  private next = -1

  /** Adds `sequence` if it fits, and returns whether it does. */
  take(sequence: number): boolean {
    if (sequence !== this.next && this.runs === WireLimits.runsPerBatchMax) return false
    if (sequence !== this.next) this.runs++
    this.next = sequence + 1
    return true
  }
}
