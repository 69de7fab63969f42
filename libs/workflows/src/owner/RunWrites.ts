/** The writes by which an owner changes a run. Each adds to a commit. */
import * as Limits from "@dkv/shards/base/Limits"
import type { InboxEntry as Message } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Appended, Changes } from "@dkv/shards/storage/Changes"
import { type Address, isHashed, type Layout, keyedAt } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as EntryRows from "../journal/EntryRows.ts"
import * as Folded from "../journal/Folded.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import { listingOf } from "../requests/RunRequests.ts"
import * as EventQueue from "../requests/EventQueue.ts"
import * as Rounds from "../journal/Rounds.ts"
import * as StartRequests from "../starts/StartRequests.ts"
import * as Streams from "@dkv/shards/streams/Format"
import * as Writing from "@dkv/shards/streams/Writing"
import * as Labels from "../journal/Labels.ts"
import type { YoungRun } from "./YoungRun.ts"
import * as Chunks from "../journal/Chunks.ts"
import type * as Exits from "../journal/Exits.ts"
import * as SharedLists from "../short/SharedLists.ts"
import * as ShortRuns from "../short/ShortRuns.ts"
import type { Reply } from "../starts/OfferedStart.ts"

interface Waiting {
  readonly wakeAt?: number | undefined
  /** The key of the limit that the run waits for. */
  readonly limit?: string | undefined
  readonly failing?: Format.Failing | undefined
}

/** Mutable, with its journal. */
export class RunWrites {
  readonly journal: Journal
  private readonly address: Address
  private readonly sender: Sender
  private readonly layout: Layout
  private readonly prefix: string
  private readonly young: YoungRun | undefined
  /** The JSON of the entries for the chunk of the commit that is being made. */
  private readonly chunk = new Map<string, string>()
  private chunkLength = 0

  constructor(sender: Sender, address: Address, journal: Journal, young?: YoungRun) {
    this.young = young
    this.sender = sender
    this.layout = sender.store.layout
    this.address = address
    this.prefix = this.layout.requests(address)
    this.journal = journal
  }

  putEntry(changes: Changes, entry: Format.Entry): void {
    for (const reference of Format.largeOf(entry)) this.journal.countLarge(reference)
    if (this.young?.add(entry) === true) return
    this.spill(changes)
    this.putStored(changes, entry)
  }

  /** Whether the commit that is being made should take no further write. */
  get isChunkFull(): boolean {
    return this.chunkLength >= Limits.chunkBytesMax
  }

  /** Ends the commit that is being made. */
  putChunk({ onCommit, writes }: Changes): void {
    const { address, chunk, journal, journal: { chunks }, sender } = this
    if (chunk.size === 0) return
    const number = (chunks.at(-1) ?? -1) + 1
    const value = Chunks.encode(sender.nextId(), address, number, chunk.values())
    chunk.clear()
    this.chunkLength = 0
    writes.set(Chunks.keyOf(this.prefix, number), value)
    onCommit.push(() => {
      chunks.push(number)
      journal.count(value)
    })
  }

  /** Gives an entry a row, so that it can be deleted once the chunks are gone. */
  putRow(changes: Changes, entry: Format.Entry): void {
    const row = this.rowOf(entry)
    const value = EntryRows.encode(row, entry)
    this.chunk.delete(Format.keyOf(entry))
    changes.writes.set(EntryRows.keyOf(this.prefix, entry), value)
    if (entry.exit !== undefined) changes.onCommit.push(() => this.journal.count(value))
  }

  removeChunk({ writes }: Changes, number: number): void {
    writes.set(Chunks.keyOf(this.prefix, number), undefined)
  }

  /** Ends the youth of the run: its steps get their keys, and a direct start gets its message. */
  spill(changes: Changes): void {
    const { journal, layout, young } = this
    if (young?.hasLines !== true) return young?.close()
    const isRunning = young.direct !== undefined && journal.result === undefined
    if (young.direct !== undefined) journal.start = { ...journal.start!, isDirect: undefined, isListed: true }
    const start = Records.encode(journal.start!)
    for (const entry of this.takeLines(changes, young)) this.putStored(changes, entry)
    changes.writes.set(layout.keyed(this.address, "run", ""), start)
    if (!isRunning) return
    changes.writes.set(layout.pending(journal.start!.envelope), start)
    changes.writes.set(listingOf(layout, journal.start!, journal.head?.status ?? "running"), new Uint8Array())
  }

  /** Deletes its row, if it has one. */
  removeEntry(changes: Changes, entry: Pick<Format.Entry, "kind" | "name">): void {
    if (!this.journal.ids.has(Format.keyOf(entry))) return
    const name = Records.nameOf(this.rowOf(entry))
    this.spill(changes)
    changes.writes.set(this.layout.request(name), undefined).set(this.layout.replies(name.requestId), undefined)
  }

  removeEvent({ writes }: Changes, name: string): void {
    const { address, journal, layout } = this
    const requestId = journal.events.get(name)?.requestId
    if (requestId === undefined) return
    for (const key of [
      layout.keyed(address, "deferred", name),
      layout.replies(requestId),
      layout.pending({ address, requestId })
    ]) {
      writes.set(key, undefined)
    }
  }

  removeUnread({ removals }: Changes, event: Format.Queued): void {
    removals.push(EventQueue.keyOf(this.layout, this.address, event))
    if (event.start !== undefined) removals.push(StartRequests.keyOf(this.layout, this.address, event.start))
  }

  /** Adds a message that makes the owner look at all requests for a start. */
  notifyOfStarts(changes: Changes): void {
    StartRequests.notify(this.layout, changes, this.sender.nextId(), this.address)
  }

  putUnread(changes: Changes, event: Format.Queued): void {
    // Its request has gone when a wait took it.
    EventQueue.put(this.layout, changes, this.address, { ...event, start: undefined })
  }

  putHead({ writes }: Changes, fields: Partial<Format.Head>): void {
    const head = this.journal.head = { status: "running", ...this.journal.head, ...fields }
    const row = { ...Format.row(this.sender.nextId(), this.address, "head", "", null), head }
    writes.set(this.layout.keyed(this.address, "head", ""), Records.encode(row))
  }

  /** `isEdit`: these are not the first labels of the run. */
  label(changes: Changes, edits: Labels.Edits, isEdit = false): void {
    const { status = "running" } = this.journal.head ?? {}
    this.putHead(changes, { labels: { ...this.relist(changes, status, edits)!, position: isEdit ? 0 : undefined } })
  }

  /** Takes the run off the list of those that wait for a limit. */
  unqueue(changes: Changes): void {
    const { head } = this.journal
    if (head?.labels?.values[Labels.limit] === undefined) return
    this.putHead(changes, { labels: this.relist(changes, head.status, { [Labels.limit]: undefined }) })
  }

  /** Lists the run as failing, or no longer. */
  setFailing(changes: Changes, failing: Format.Failing | undefined): void {
    const { failing: before, status = "running" } = this.journal.head ?? {}
    if (failing === before) return
    this.putHead(changes, { failing, labels: this.relist(changes, status, { [Labels.failing]: failing && "" }) })
  }

  append(changes: Changes, entries: ReadonlyArray<Appended>, source?: Writing.Source): void {
    const { address, journal, layout, sender } = this
    if (source?.isRetry === true && journal.output === undefined) return
    const output = journal.output = source?.isRetry === true
      ? Writing.retry(sender, changes, address, journal.output!, source.step)
      : Writing.append(sender, changes, address, journal.output, entries, source)
    const envelope = { requestId: sender.nextId(), address, tag: Streams.indexTag }
    changes.writes.set(Streams.indexKeyOf(layout, address), Records.encode({ envelope, key: "", output }))
  }

  /** Replaces the timer of the run, and returns the `alarm` for its head. */
  setAlarm({ writes }: Changes, deliverAt: number | undefined): string | undefined {
    const { journal: { head }, layout } = this
    if (head?.alarm !== undefined) writes.set(layout.prefix + head.alarm, undefined)
    if (deliverAt === undefined) return undefined
    const row = {
      ...Format.row(this.sender.nextId(), this.address, "resume", undefined, {}),
      deliverAt,
      isSingle: true
    } as const
    const key = layout.timer(Records.nameOf(row), deliverAt)
    writes.set(key, Records.encode(row))
    return key.slice(layout.prefix.length)
  }

  /** A run without a result has its start in the inbox, where the next owner finds it. */
  setStatus(changes: Changes, head: Format.Head, result?: Format.Result, waiting: Waiting = {}): void {
    const { journal, layout, young } = this
    const [{ writes }, start] = [changes, journal.start!]
    const [pending, reply] = [layout.pending(start.envelope), layout.replies(start.envelope.requestId)]
    // An operator changes the status without the head. So did layout 1.
    const isKnown = journal.head === undefined
      ? (start.isListed ?? start.isDirect) === true && journal.result === undefined &&
        !journal.events.has(Format.control.restart)
      : journal.head.status === Format.statusOf(journal.result, journal.head)
    for (const status of isKnown ? [journal.head?.status ?? "running"] : Format.statuses) {
      writes.set(listingOf(layout, start, status), undefined)
    }
    writes.set(listingOf(layout, start, head.status), new Uint8Array())
    if (journal.head !== undefined || result?._tag !== "Complete") {
      const { failing } = waiting
      const edits = { [Labels.limit]: waiting.limit, [Labels.failing]: failing && "" }
      const labels = this.relist(changes, head.status, edits)
      this.putHead(changes, {
        failing,
        reason: undefined,
        stack: undefined,
        isInDoubt: undefined,
        unreached: undefined,
        open: undefined,
        ...head,
        labels,
        alarm: this.setAlarm(changes, waiting.wakeAt)
      })
    }
    if (result !== undefined) {
      journal.replyId = this.sender.nextId()
      writes.set(reply, Format.replyTo(start, journal.replyId, result))
      if (young?.direct === undefined || !young.hasLines) writes.set(pending, undefined)
    } else if (journal.result !== undefined) writes.set(reply, undefined).set(pending, Records.encode(start))
    journal.result = result
    if (result?._tag === "Suspended" || head.status === "blocked") this.spill(changes)
  }

  /** Ends a short run (`short/ShortRuns.ts`). Returns false if this is none. */
  finishShort(changes: Changes, exit: Exits.Json): boolean {
    const { journal, journal: { entries, events, head, output, parents, start, unread }, layout, young } = this
    const isAlone = (head ?? output) === undefined && events.size + unread.size + parents.length === 0
    if (young?.answer === undefined || !young.hasLines || exit._tag !== "Success" || !isAlone) return false
    // Retention must mark such a run, so that it refuses late events.
    if (entries.values().some(({ kind }) => kind === "event")) return false
    const id = this.sender.nextId()
    const value = Records.encode({ ...Folded.fold(start!, journal.inOrder, undefined), result: { id, exit } })
    if (value.length > Limits.youngBytesMax) return false
    journal.result = { _tag: "Complete", exit }
    journal.replyId = id
    changes.writes.set(keyedAt(this.prefix, "run", ""), value)
    SharedLists.add(layout, changes, ShortRuns.completedOf(start!, id))
    this.takeLines(changes, young, exit)
    return true
  }

  /** Follows the `setStatus` of a run that has finished. Returns the keys of the steps that have gone into its start. */
  finish(changes: Changes, hasParents: boolean, isOfLayout1: boolean): Array<string> {
    const { address, journal, layout, young } = this
    const { writes } = changes
    const { events, head, output, replyId, result, unread } = journal
    const start = journal.start!
    const { requestId } = start.envelope
    const startKey = layout.request(Records.nameOf(start))
    const endedAt = Format.timeOf(replyId!)
    // Only the older list removes the records of layout 1.
    if (isOfLayout1) {
      const keys = [layout.replies(requestId), startKey].map((key) => key.slice(layout.prefix.length))
      writes.set(layout.finished("workflows", endedAt, requestId), Records.encode({ keys }))
      this.spill(changes)
      return []
    }
    const stored = journal.inOrder
    // A sweep could not find a reference in compressed steps.
    const folded = stored.length === 0 || journal.hasLarge || journal.bytes > Limits.foldedJournalBytesMax
      ? undefined
      : Records.encode(Folded.fold(start, stored, head))
    const isFolded = folded !== undefined && folded.length <= Limits.foldedBytesMax
    const hasFailed = Format.statusOf(result, head) === "failed"
    const name = Format.nameOf(address)
    const keysMax = journal.ids.size + journal.chunks.length + events.size + unread.size + journal.parents.length +
      Math.min(head?.generation ?? 0, Limits.earlierRoundsMax) +
      (output ? Streams.sizeOf(output) : 0)
    const ended: Format.Ended = {
      id: address.entityId,
      name: isHashed(name) ? name : undefined,
      hasFailed: hasFailed || undefined,
      hasParents: hasParents || undefined,
      mayGetEvents: hasFailed || events.size + unread.size > 0 || stored.some(({ kind }) => kind === "event") ||
        undefined,
      labels: head?.labels?.values,
      output: output?.id,
      isLarge: keysMax > Limits.removedKeysMax || undefined
    }
    writes.set(layout.ended(name, endedAt, requestId), Records.encode(ended))
    if (head !== undefined && (head.generation ?? head.undoing ?? head.labels) === undefined) {
      writes.set(layout.keyed(address, "head", ""), undefined)
    }
    if (!isFolded) {
      this.spill(changes)
      return []
    }
    writes.set(startKey, folded)
    this.chunk.clear()
    if (young?.hasLines === true) this.takeLines(changes, young)
    return [
      ...journal.chunks.map((number) => Chunks.keyOf(this.prefix, number)),
      ...stored.flatMap((entry) => journal.ids.has(Format.keyOf(entry)) ? EntryRows.keyOf(this.prefix, entry) : [])
    ]
  }

  /** Comes before `continueWith` drops any step. The next owner may find only some of them, and then keeps this record. */
  keepRound(changes: Changes): void {
    const { journal, layout, sender } = this
    const { generation = 0, keptGeneration } = journal.head ?? {}
    if (keptGeneration === generation) return
    Rounds.put(layout, changes, journal, sender.nextId())
    this.putHead(changes, { keptGeneration: generation })
  }

  /** The last write of a run that goes on after it was folded. Its steps have their keys again. */
  unfold({ writes }: Changes): void {
    const start = this.journal.start = Folded.unfold(this.journal.start!)
    writes.set(this.layout.request(Records.nameOf(start)), Records.encode(start))
  }

  setUndoing(changes: Changes, undoing: Format.Head["undoing"]): void {
    this.putHead(changes, { undoing })
  }

  /** Takes a message out of the inbox. */
  acknowledge(changes: Changes, { key }: Message): void {
    changes.writes.set(key, undefined)
  }

  /** Moves the keys of the labels, and returns the labels for the head. */
  private relist({ writes }: Changes, status: Format.Status, edits: Labels.Edits): Format.Labels | undefined {
    const { address, journal: { head, start }, layout } = this
    const labels = { ...head?.labels, status, values: Labels.edited(head?.labels?.values, edits) }
    const before = new Set(Labels.keysOf(layout, address, start!.envelope.requestId, head?.labels))
    const after = Labels.keysOf(layout, address, start!.envelope.requestId, labels)
    for (const key of after) if (!before.delete(key)) writes.set(key, new Uint8Array())
    for (const key of before) writes.set(key, undefined)
    // Only a run whose program has never set one has none.
    const isOfEngine = Labels.limit in edits || Labels.failing in edits
    return after.length === 0 && labels.position === undefined && isOfEngine ? undefined : labels
  }

  /** The commit must write the start again. */
  private takeLines({ onCommit }: Changes, young: YoungRun, reply: Reply = "started"): Iterable<Format.Entry> {
    onCommit.push(() => young.end(reply))
    return young.takeAll()
  }

  private putStored(changes: Changes, entry: Format.Entry): void {
    const [key, json] = [Format.keyOf(entry), JSON.stringify(entry)]
    if (this.journal.ids.has(key) || Chunks.needsRow(entry, json)) return this.putRow(changes, entry)
    this.chunk.set(key, json)
    this.chunkLength += json.length
  }

  private rowOf(entry: Pick<Format.Entry, "kind" | "name">): Format.Row {
    const [{ ids }, key] = [this.journal, Format.keyOf(entry)]
    if (!ids.has(key)) ids.set(key, this.sender.nextId())
    return EntryRows.rowOf(ids.get(key)!, this.address, entry)
  }
}
