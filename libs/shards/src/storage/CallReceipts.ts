/**
 * The receipts of one connection: the results of calls that its caller may not have yet. A commit writes its results into one _slot_,
 * which is a key. The slot is used again once the caller has acknowledged them. `calls/Channel.ts` is the side of the caller.
 */
import type { Changes } from "./Changes.ts"

/** One key that holds the results of a commit. */
interface Slot {
  readonly key: string
  revision: number
  /** It is free once the caller has acknowledged so many answers. */
  until: number
}

export class CallReceipts {
  /** The key of the connection. The caller deletes it before it repeats a call elsewhere. */
  readonly key: string
  /** The numbers of answers that were sent, and that the caller has received. */
  answered = 0
  acknowledged = 0
  /** No further call starts, and no answer is sent. */
  isClosed = false
  private readonly slots: Array<Slot> = []
  private readonly created: number
  private readonly lease: number
  private readonly onClose: () => void

  constructor(key: string, created: number, lease: number, onClose: () => void) {
    this.key = key
    this.created = created
    this.lease = lease
    this.onClose = onClose
  }

  /** Adds results to a commit. Call the returned function when its outcome is known, and the answers are sent. */
  write(changes: Changes, results: ReadonlyArray<string>): () => void {
    const { slots } = this
    const slot = slots.find(({ until }) => until <= this.acknowledged) ??
      (slots[slots.length] = { key: `${this.key}/${slots.length}`, revision: 0, until: 0 })
    slot.until = Infinity
    this.fence(changes)
    // The commit makes this condition false, so it can be repeated.
    changes.expected.set(slot.key, slot.revision)
    changes.writes.set(slot.key, Buffer.from(`[${results.join(",")}]`))
    ;(changes.leases ??= new Map()).set(slot.key, this.lease)
    changes.onCommit.push((revision) => slot.revision = revision)
    // The answers of a closed connection are not sent, so the caller needs the slot.
    return () => slot.until = this.isClosed ? Infinity : this.answered
  }

  /** The commit fails once the caller has given the connection up. */
  fence(changes: Changes): void {
    changes.created.set(this.key, this.created)
  }

  owns(key: string): boolean {
    return key === this.key || key.startsWith(`${this.key}/`)
  }

  close(): void {
    this.isClosed = true
    this.onClose()
  }
}
