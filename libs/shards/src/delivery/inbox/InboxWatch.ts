/**
 * Keeps the mailboxes of one shard in step with the store: by a watch, and by reads for what the watch had no space for.
 *
 * Reads and events take turns. So a read is never older than an event that was applied, and cannot bring a finished message back.
 */
import { Client, type ClientError, type Watch } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Array as Arr, Effect, Option, Semaphore, Stream } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Lock } from "../../storage/Commits.ts"
import * as Layout from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import type { Store } from "../../storage/Store.ts"
import { inOrder, type Mailbox, type Mailboxes, type Shard, type Stored } from "./Mailboxes.ts"
import { DelayedMessages } from "./DelayedMessages.ts"

/** How far one lane of the shard was searched for messages that are only in the store. */
interface Scan {
  readonly lane: string
  readonly bounds: KeyBounds.Bounds
  /** From this key on, entities without a mailbox may have messages. */
  cursor: Uint8Array | undefined
  /** So may those before the cursor. */
  needsAnother: boolean
}

export class InboxWatch implements Shard {
  readonly name: string
  readonly mailboxes: Map<string, Mailbox> = new Map()
  readonly lock: Lock
  readonly timers: DelayedMessages = new DelayedMessages()
  private readonly store: Store
  private readonly all: Mailboxes
  private readonly prefix: string
  private readonly turn = Semaphore.makeUnsafe(1)
  /** By lane. The scan of the empty lane also finds the others. */
  private readonly scans = new Map<string, Scan>()
  private hasFoundLanes = false
  /** A runner asks each of its shards after each turn, and nearly all have nothing to scan. */
  private mayHaveCursor = true
  private isOpen = true
  /** Keys in the inbox that are no requests. */
  private readonly foreign: Array<string> = []

  constructor(store: Store, all: Mailboxes, lock: Lock) {
    this.name = lock.shard
    this.lock = lock
    this.store = store
    this.all = all
    this.prefix = store.layout.inbox(lock.shard)
    this.scanOf("")
  }

  get needsScan(): boolean {
    if (!this.mayHaveCursor) return false
    this.mayHaveCursor = this.scans.values().some(({ cursor }) => cursor !== undefined)
    for (const { cursor, lane } of this.scans.values()) if (cursor !== undefined && this.all.mayOpen(lane)) return true
    return false
  }

  /** Whether runs have messages that no reader has got. */
  get hasWaitingRuns(): boolean {
    return !this.hasFoundLanes ||
      [...this.scans.values()].some(({ cursor, lane }) => lane !== "" && cursor !== undefined) ||
      [...this.mailboxes.values()].some(({ prefix, reader }) => reader === undefined && Layout.laneOf(prefix) !== "")
  }

  isIdle(mailbox: string): boolean {
    return !this.mailboxes.has(mailbox) && this.mayOpen(mailbox) &&
      this.all.waitingIn(Layout.laneOf(mailbox)) < Limits.queuedMax
  }

  /** The mailbox of an entity, unless that has no message. If a scan could still find some, it gets one that reads them. */
  find(prefix: string): Mailbox | undefined {
    if (!this.mailboxes.has(prefix) && !this.mayOpen(prefix)) this.all.setBehind(this.all.open(this, prefix), 0)
    return this.mailboxes.get(prefix)
  }

  addStart(record: Records.Request, revision: number, size: number): boolean {
    const key = this.store.layout.pending(record.envelope)
    if (!this.mailboxes.has(Layout.mailboxOf(key)) && !this.mayOpen(Layout.mailboxOf(key))) return false
    const bytes = size + Limits.messageOverheadBytes
    this.all.put(this.mailboxFor(key), {
      key,
      record,
      created: revision,
      modified: revision,
      bytes,
      chunks: [],
      isDirect: true
    })
    return true
  }

  /** A scan passes the mailboxes that are open, so none may open beside it. */
  private mayOpen(mailbox: string): boolean {
    const { cursor, lane } = this.scanOf(Layout.laneOf(mailbox))
    return this.hasFoundLanes && cursor === undefined && this.all.mayOpen(lane)
  }

  /** Runs `changed` after each batch of events. */
  watch(changed: Effect.Effect<void>): Effect.Effect<void, ClientError | Watch.Compacted> {
    const { client, layout } = this.store
    return Stream.runForEachArray(
      client.watch({ prefix: layout.shard(this.name), afterRevision: this.lock.revision }),
      (revisions) =>
        Effect.andThen(this.inTurn(Effect.sync(() => revisions.forEach((one) => this.apply(one)))), changed)
    )
  }

  /** Gives mailboxes to the next entities that have messages. */
  readonly scan: Effect.Effect<void, ClientError> = Effect.suspend(() =>
    Effect.forEach([...this.scans.values()], (scan) => this.inTurn(this.scanOn(scan)), { discard: true })
  )

  private scanOn(scan: Scan): Effect.Effect<void, ClientError> {
    return Effect.gen({ self: this }, function*() {
      const { bounds, cursor, lane } = scan
      if (cursor === undefined || !this.all.mayOpen(lane)) return
      const { kvs, more } = yield* this.store.client.page({
        from: cursor,
        to: bounds.end,
        limit: this.all.budget.pageMax
      })
      const scanFor = (mailbox: string): Scan => this.scanOf(Layout.laneOf(mailbox))
      const isNew = (mailbox: string): boolean => scanFor(mailbox) === scan && !this.mailboxes.has(mailbox)
      const cut = more ? Layout.mailboxOf(Client.keyText(kvs.at(-1)!.key)) : undefined
      const found = yield* this.withChunks(kvs, (key) => isNew(Layout.mailboxOf(key)) && Layout.mailboxOf(key) !== cut)
      if (!this.isOpen) return
      for (const stored of found) this.all.put(this.mailboxFor(stored.key), stored)
      if (cut === undefined) {
        scan.cursor = scan.needsAnother ? bounds.key : undefined
        scan.needsAnother = false
        this.hasFoundLanes ||= lane === ""
      } else {
        if (isNew(cut)) this.all.setBehind(this.all.open(this, cut), 0)
        scan.cursor = (scanFor(cut) === scan ? KeyBounds.ofPrefix(Buffer.from(cut)) : scanFor(cut).bounds).end
      }
    })
  }

  private scanOf(lane: string): Scan {
    if (!this.scans.has(lane)) {
      const bounds = KeyBounds.ofPrefix(Buffer.from(this.prefix + lane))
      this.scans.set(lane, { lane, bounds, cursor: this.hasFoundLanes ? undefined : bounds.key, needsAnother: false })
    }
    return this.scans.get(lane)!
  }

  /** Reads the next messages of a mailbox that is behind. */
  refill(mailbox: Mailbox): Effect.Effect<void, ClientError> {
    return this.inTurn(Effect.gen({ self: this }, function*() {
      const [from, capacity] = [mailbox.behindFrom, this.all.capacityOf(mailbox)]
      if (from === undefined || capacity < this.all.budget.refillMin) return
      const known = [...mailbox.entries.values()].filter(({ created }) => created === from).length
      const { kvs, more } = yield* this.store.client.page({
        prefix: mailbox.prefix,
        sortBy: "createRevision",
        minCreateRevision: from,
        limit: known + Math.min(capacity, this.all.budget.pageMax)
      })
      const found = yield* this.withChunks(kvs, () => true)
      // The mailbox may have dropped earlier messages meanwhile.
      if (!this.isOpen || mailbox.behindFrom !== from) return
      for (const stored of found) this.all.put(mailbox, stored)
      this.all.setBehind(mailbox, more ? kvs.at(-1)!.createRevision : undefined)
    }))
  }

  close(): void {
    this.isOpen = false
    this.all.close(this)
  }

  private inTurn<E>(effect: Effect.Effect<void, E>): Effect.Effect<void, E> {
    return Effect.flatMap(this.turn.withPermit(effect), () =>
      this.foreign.length === 0
        ? Effect.void
        : Effect.logWarning(`these keys are no messages, and are ignored: ${this.foreign.splice(0).join(" ")}`))
  }

  private apply({ changes, revision }: Watch.Changes): void {
    // A delete may close a mailbox. If that came between two puts, the first would open it again without the second.
    for (const { _tag, key } of changes) if (_tag === "Delete") this.all.remove(this, Client.keyText(key), revision)
    const added: Array<Stored> = []
    for (const change of changes) {
      if (change._tag === "Delete") continue
      const key = Client.keyText(change.key)
      if (!key.startsWith(this.prefix)) this.timers.add(Layout.timeOf(key))
      else if (this.admits(key, change)) added.push(...this.decode(key, change))
    }
    for (const stored of added.sort(inOrder)) this.all.put(this.mailboxFor(stored.key), stored)
  }

  /** Whether a message goes into memory now. If not, a later read will find it. */
  private admits(key: string, { createRevision, key: bytes }: Client.KeyValue): boolean {
    const mailbox = this.mailboxes.get(Layout.mailboxOf(key))
    if (mailbox === undefined) {
      const scan = this.scanOf(Layout.laneOf(Layout.mailboxOf(key)))
      if (scan.cursor !== undefined && KeyBounds.compare(bytes, scan.cursor) >= 0) return false
      if (!scan.needsAnother && this.all.mayOpen(scan.lane)) return true
      this.mayHaveCursor = true
      if (scan.cursor === undefined) scan.cursor = scan.bounds.key
      else scan.needsAnother = true
      return false
    }
    if (mailbox.entries.has(key)) return true
    mailbox.newest = Math.max(mailbox.newest, createRevision)
    if (mailbox.behindFrom === undefined && this.all.capacityOf(mailbox) <= 0) {
      this.all.setBehind(mailbox, createRevision)
    }
    return mailbox.behindFrom === undefined
  }

  private mailboxFor(key: string): Mailbox {
    const prefix = Layout.mailboxOf(key)
    return this.mailboxes.get(prefix) ?? this.all.open(this, prefix)
  }

  private decode(key: string, stored: Client.KeyValue): Array<Stored> {
    const record = Records.decodePending(stored)
    if (record === undefined) this.foreign.push(key)
    const bytes = stored.value.length + Limits.messageOverheadBytes
    const revisions = { created: stored.createRevision, modified: stored.modRevision }
    return record === undefined ? [] : [{ key, record, ...revisions, bytes, chunks: [] }]
  }

  /** A message that was read, unlike one of the watch, may have chunks from an earlier owner. */
  private withChunks(
    kvs: ReadonlyArray<Client.KeyValue>,
    isWanted: (key: string) => boolean
  ): Effect.Effect<Array<Stored>, ClientError> {
    const found = kvs.flatMap((stored) => {
      const key = Client.keyText(stored.key)
      return isWanted(key) ? this.decode(key, stored) : []
    }).sort(inOrder)
    if (found.length === 0) return Effect.succeed(found)
    const { client, layout } = this.store
    return Effect.map(
      client.getMany(found.map(({ record }) => layout.replies(record.envelope.requestId))),
      ({ kvs }) =>
        Arr.zipWith(found, kvs, (stored, replies) =>
          Option.isNone(replies) ? stored : {
            ...stored,
            chunks: Records.decode<Records.Replies>(replies.value).replies.filter((reply) => reply._tag === "Chunk")
          })
    )
  }
}
