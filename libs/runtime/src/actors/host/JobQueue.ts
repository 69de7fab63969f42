/**
 * The jobs of one actor that have not started, in the order of their arrival. Its first message can be _held_: no other message passes
 * it, and no call.
 */
import type { Fiber } from "effect"
import * as Message from "@dkv/shards/storage/encoding/Message"
import type { InboxEntry, Mailbox } from "@dkv/shards/delivery/inbox/Mailboxes"
import { type Call, type Job, putOff, type Sent } from "./Job.ts"

export class JobQueue {
  calls: Array<Call> = []
  mailbox: Mailbox | undefined
  /** The first message, from its first look until its handler has succeeded. */
  head: Sent | undefined
  /** The first message is held until this fiber ends. */
  hold: Fiber.Fiber<unknown> | undefined

  /** @param lockRevision An earlier owner may have tried the messages before it, which need not be in memory yet. */
  add(call: Call, lockRevision: number): void {
    call.after = Math.max(this.mailbox?.newest ?? 0, lockRevision)
    this.calls.push(call)
  }

  /** The next job, which stays here until `remove`. */
  peek(now: number, isSuspect: (entry: InboxEntry) => boolean): Job | undefined {
    while (this.calls.length > 0 && isOver(this.calls[0]!, now)) putOff(this.calls.shift()!, tooLate)
    const [call] = this.calls
    if (this.mailbox === undefined) return call
    if (this.hold !== undefined) return undefined
    const head = this.head ??= firstOf(this.mailbox, isSuspect)
    return call !== undefined && call.after < (head?.entry.created ?? this.mailbox.behindFrom ?? Infinity) ? call : head
  }

  remove(job: Job): void {
    if (job._tag === "Call") this.calls.shift()
    else job.entry.state = "running"
  }

  /** Puts a job back at the front. */
  restore(job: Job): void {
    if (job._tag === "Call") return void this.calls.unshift(job)
    if (job.entry.state === "running") job.entry.state = "claimed"
    if (this.head !== job) this.dropHead()
    this.head = job
  }

  dropHead(): void {
    this.release()
    this.head?.leave?.(false)
    this.head = undefined
  }

  /** Ends the hold. */
  release(): void {
    const { hold } = this
    this.hold = undefined
    hold?.interruptUnsafe()
  }

  putOffCalls(why: string): void {
    for (const call of this.calls.splice(0)) putOff(call, why)
  }

  /** Frees the memory of calls that cannot start any more. */
  expire(now: number): void {
    if (this.calls.length === 0) return
    const over = this.calls.filter((call) => isOver(call, now))
    this.calls = this.calls.filter((call) => !isOver(call, now))
    for (const call of over) putOff(call, tooLate)
  }
}

const tooLate = "it has waited behind other messages of the actor, and has not started"

export const isOver = ({ deadline, receipts }: Call, now: number): boolean => deadline <= now || receipts.isClosed

const firstOf = ({ entries }: Mailbox, isSuspect: (entry: InboxEntry) => boolean): Sent | undefined => {
  for (const entry of entries.values()) {
    if (entry.state !== "claimed") continue
    const { envelope } = entry.record
    return {
      _tag: "Sent",
      entry,
      message: Message.of(envelope),
      trace: Message.traceOf(envelope),
      isSuspect: isSuspect(entry)
    }
  }
  return undefined
}
