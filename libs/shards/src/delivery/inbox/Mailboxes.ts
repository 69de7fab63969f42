/**
 * The unfinished messages of a runner's shards that are in memory, and which of them `Sharding` or an actor has claimed.
 *
 * Each entity with messages has a mailbox, in the order of their create revisions. Memory is bounded in two ways. A mailbox that is
 * full stays _behind_, and reads on when it has space. And while too many messages are unclaimed, those for further entities stay in
 * the store, until a _scan_ of their shard finds them. Claimed messages never keep another entity out, because their handlers may
 * be waiting for it. For the same reason, each type of workflow is a _lane_ with a limit of its own.
 */
import { Option } from "effect"
import type { Envelope, Reply } from "effect/cluster"
import type { MemoryBudget } from "../../base/MemoryBudget.ts"
import * as Layout from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"

/** A key of an inbox. */
export interface Stored {
  readonly key: string
  readonly record: Records.Pending
  readonly created: number
  readonly modified: number
  readonly bytes: number
  /** The chunks in its `Records.Replies`. */
  readonly chunks: ReadonlyArray<Reply.ChunkEncoded>
  /** It is a direct start, which the store does not have under this key. So no watch shows its end. */
  readonly isDirect?: true
}

/** One unfinished message in memory. */
export interface InboxEntry extends Pick<Stored, "key" | "created" | "bytes" | "isDirect"> {
  readonly mailbox: Mailbox
  record: Records.Pending
  modified: number
  chunks: Stored["chunks"]
  /** `held`: its last chunk is not acknowledged. `running`: an actor has begun it. `done`: it is finished, and the watch has not shown that yet. */
  state: "waiting" | "held" | "claimed" | "running" | "done"
}

/** The unfinished messages of one entity that are in memory. */
export interface Mailbox {
  readonly shard: Shard
  readonly prefix: string
  readonly lane: Lane
  readonly entries: Map<string, InboxEntry>
  /** The messages from this create revision on may be only in the store. */
  behindFrom: number | undefined
  /** The highest create revision that it has had, or that the watch has shown for it. */
  newest: number
  /** An actor claims all its messages, and is called after each change. */
  reader: (() => void) | undefined
  /** It reads nothing, because its first message is held. */
  isParked: boolean
}

/** The unclaimed messages of a lane. Mutable. */
interface Lane {
  readonly waiting: Set<InboxEntry>
  bytes: number
}

export interface Shard {
  readonly name: string
  readonly mailboxes: Map<string, Mailbox>
}

export interface Delivery {
  readonly envelope: Envelope.Encoded
  readonly lastSentReply: Option.Option<Reply.Encoded>
}

/** All mailboxes of one runner, and the memory that they use. */
export class Mailboxes {
  readonly budget: MemoryBudget
  readonly behind: Set<Mailbox> = new Set()
  /** The number of parked mailboxes. */
  parked = 0
  heldBytes = 0
  private readonly byId = new Map<string, InboxEntry>()
  private readonly lanes = new Map<string, Lane>()
  /** Acknowledgements and interrupts of claimed messages. */
  private signals: Array<{ readonly entry: InboxEntry; readonly delivery: Delivery }> = []
  private waitingCount = 0

  constructor(budget: MemoryBudget) {
    this.budget = budget
  }

  /** The unfinished messages in memory. */
  get size(): number {
    return this.byId.size
  }

  get entries(): Iterable<InboxEntry> {
    return this.byId.values()
  }

  /** By lane. */
  get unclaimed(): Array<ReadonlySet<InboxEntry>> {
    return Array.from(this.lanes.values(), ({ waiting }) => waiting)
  }

  get hasDeliveries(): boolean {
    return this.waitingCount + this.signals.length > 0
  }

  /** Whether another entity may get a mailbox. */
  mayOpen(lane: string): boolean {
    return (this.lanes.get(lane)?.bytes ?? 0) < this.budget.waitingBytesMax
  }

  waitingIn(lane: string): number {
    return this.lanes.get(lane)?.waiting.size ?? 0
  }

  /** How many more messages a mailbox may have now. */
  capacityOf({ entries, isParked }: Mailbox): number {
    if (isParked) return 0
    return (this.heldBytes < this.budget.heldBytesMax ? this.budget.mailboxMax : this.budget.mailboxFloor) -
      entries.size
  }

  /** The request with this id, unless it is finished. */
  get(requestId: string): InboxEntry | undefined {
    const entry = this.byId.get(requestId)
    return entry?.state === "done" ? undefined : entry
  }

  open(shard: Shard, prefix: string): Mailbox {
    const lane = Layout.laneOf(prefix)
    if (!this.lanes.has(lane)) this.lanes.set(lane, { waiting: new Set(), bytes: 0 })
    const mailbox = {
      lane: this.lanes.get(lane)!,
      shard,
      prefix,
      entries: new Map(),
      behindFrom: undefined,
      newest: 0,
      reader: undefined,
      isParked: false
    }
    shard.mailboxes.set(prefix, mailbox)
    return mailbox
  }

  setBehind(mailbox: Mailbox, from: number | undefined): void {
    mailbox.behindFrom = from
    if (from === undefined || mailbox.isParked) this.behind.delete(mailbox)
    else this.behind.add(mailbox)
    this.closeIfEmpty(mailbox)
  }

  attach(mailbox: Mailbox, reader: () => void): void {
    mailbox.reader = reader
    for (const entry of mailbox.entries.values()) if (entry.state === "waiting") this.offer(entry)
  }

  /** Its messages wait again, behind all others. */
  detach(mailbox: Mailbox): void {
    if (mailbox.reader === undefined) return
    mailbox.reader = undefined
    this.unpark(mailbox)
    this.unclaim(mailbox)
  }

  /** Drops the messages after this one from memory, until `unpark`. */
  park(first: InboxEntry): void {
    const { mailbox } = first
    if (!mailbox.isParked) this.parked++
    mailbox.isParked = true
    const later = [...mailbox.entries.values()].filter((entry) => entry.state === "claimed" && entry !== first)
    for (const entry of later) this.forget(entry)
    this.setBehind(mailbox, later[0]?.created ?? mailbox.behindFrom)
  }

  unpark(mailbox: Mailbox): void {
    if (!mailbox.isParked) return
    this.parked--
    mailbox.isParked = false
    if (mailbox.behindFrom !== undefined) this.behind.add(mailbox)
  }

  /** Adds a message, or updates its signals. A read may have shown a newer state already. */
  put(mailbox: Mailbox, stored: Stored): void {
    const known = mailbox.entries.get(stored.key)
    if (known !== undefined && stored.modified <= known.modified) return
    if (known?.created === stored.created) return this.update(known, stored)
    if (known !== undefined) this.forget(known)
    // A request that was reset must not get the signals of its earlier run.
    this.signals = this.signals.filter(({ entry }) => entry.key !== stored.key)
    const entry: InboxEntry = { ...stored, mailbox, state: "held" }
    mailbox.entries.set(entry.key, entry)
    this.byId.set(entry.record.envelope.requestId, entry)
    this.heldBytes += entry.bytes
    mailbox.newest = Math.max(mailbox.newest, entry.created)
    this.offer(entry)
    mailbox.reader?.()
  }

  /** A key was deleted at this revision. */
  remove(shard: Shard, key: string, revision: number): void {
    const entry = shard.mailboxes.get(Layout.mailboxOf(key))?.entries.get(key)
    if (entry === undefined || entry.created > revision) return
    this.forget(entry)
    this.closeIfEmpty(entry.mailbox)
  }

  close(shard: Shard): void {
    this.signals = this.signals.filter(({ entry }) => entry.mailbox.shard !== shard)
    for (const mailbox of shard.mailboxes.values()) {
      for (const entry of mailbox.entries.values()) this.forget(entry)
      this.setBehind(mailbox, undefined)
    }
  }

  /** Returns up to `limit` waiting messages that are wanted, and all wanted signals. The lanes of workflows have none of those. */
  claim(limit: number, isWanted: (entry: InboxEntry) => boolean): Array<Delivery> {
    const deliveries = this.signals.filter(({ entry }) => isWanted(entry)).map(({ delivery }) => delivery)
    this.signals = this.signals.filter(({ entry }) => !isWanted(entry))
    for (const entry of this.lanes.get("")?.waiting ?? []) {
      if (deliveries.length >= limit) break
      if (!isWanted(entry)) continue
      this.setState(entry, "claimed")
      deliveries.push(deliveryOf(entry))
      if (entry.record.interrupt !== undefined) deliveries.push(interruptOf(entry, entry.record.interrupt))
    }
    return deliveries
  }

  /** Gives up the claims on these messages of a mailbox. Its waiting messages keep their order. */
  unclaim(mailbox: Mailbox, isMeant: (entry: InboxEntry) => boolean = () => true): void {
    for (const entry of mailbox.entries.values()) {
      if (entry.state === "waiting" || (entry.state === "claimed" && isMeant(entry))) this.offer(entry)
    }
  }

  finish(entry: InboxEntry): void {
    this.setState(entry, "done")
    if (entry.isDirect) this.remove(entry.mailbox.shard, entry.key, entry.created)
  }

  /** Ends the handler of a request that was finished without it. */
  interrupt(entry: InboxEntry): void {
    this.signals.push({ entry, delivery: interruptOf(entry, entry.record.envelope.requestId) })
  }

  private update(entry: InboxEntry, { modified, record }: Stored): void {
    const before = entry.record
    entry.record = record
    entry.modified = modified
    if (entry.state === "held") return this.offer(entry)
    if (entry.mailbox.reader !== undefined) return entry.mailbox.reader()
    if (entry.state !== "claimed") return
    const { ack, envelope: { address, requestId }, interrupt } = record
    if (ack !== undefined && ack.id !== before.ack?.id) {
      const envelope = { _tag: "AckChunk", ...ack, address, requestId } as const
      this.signals.push({ entry, delivery: { envelope, lastSentReply: Option.none() } })
    }
    if (interrupt !== undefined && interrupt !== before.interrupt) {
      this.signals.push({ entry, delivery: interruptOf(entry, interrupt) })
    }
  }

  private offer(entry: InboxEntry): void {
    const isHeld = Records.unacknowledged(entry.chunks, entry.record).length > 0 && entry.record.interrupt === undefined
    this.setState(entry, isHeld ? "held" : entry.mailbox.reader === undefined ? "waiting" : "claimed")
  }

  private setState(entry: InboxEntry, state: InboxEntry["state"]): void {
    const { lane } = entry.mailbox
    const change = Number(state === "waiting") - Number(lane.waiting.delete(entry))
    entry.state = state
    if (state === "waiting") lane.waiting.add(entry)
    lane.bytes += change * entry.bytes
    this.waitingCount += change
  }

  private forget(entry: InboxEntry): void {
    this.setState(entry, "done")
    entry.mailbox.entries.delete(entry.key)
    this.byId.delete(entry.record.envelope.requestId)
    this.heldBytes -= entry.bytes
  }

  private closeIfEmpty(mailbox: Mailbox): void {
    mailbox.reader?.()
    if (mailbox.entries.size > 0 || mailbox.behindFrom !== undefined) return
    mailbox.shard.mailboxes.delete(mailbox.prefix)
    this.detach(mailbox)
  }
}

export const deliveryOf = ({ chunks, record }: Pick<InboxEntry, "chunks" | "record">): Delivery => ({
  envelope: record.envelope,
  lastSentReply: Option.fromUndefinedOr(chunks.at(-1))
})

const interruptOf = ({ record: { envelope: { address, requestId } } }: InboxEntry, id: string): Delivery => ({
  envelope: { _tag: "Interrupt", id, address, requestId },
  lastSentReply: Option.none()
})

/** Messages of one revision are in the order of their times, and then in that of their ids, in which they were sent. */
export const inOrder = (one: Stored, other: Stored): number =>
  one.created - other.created || (one.record.deliverAt ?? 0) - (other.record.deliverAt ?? 0) ||
  (one.key < other.key ? -1 : 1)
