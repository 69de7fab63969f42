/**
 * One pass of a batch of commands over the rows they touch: synchronous work that turns commands into results and rows
 * to write. It stops when it needs the rows of a range, and continues when they are loaded. It also stops after many
 * rows, so that the member can do other work, such as heartbeats. Readers do not see its rows before the batch is
 * complete.
 */
import type { Operation } from "@dkv/protocol"
import type { Entry } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import * as Access from "../users/Access.ts"
import * as AccessChange from "../users/AccessChange.ts"
import { AccessDraft } from "../users/AccessDraft.ts"
import type { Arena } from "../format/Arena.ts"
import { toText } from "../format/Bytes.ts"
import * as Command from "../command/Command.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import { HistoryRows } from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import type { LeaseId } from "../format/LeaseId.ts"
import * as LeaseCommand from "../command/LeaseCommand.ts"
import { LeaseDraft, type LeaseTable } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "../command/Outcome.ts"
import type { KeysNeed, Need, RangeNeed } from "./Need.ts"
import { Cached, type RowCache } from "../mvcc/RowCache.ts"
import type { KeptHistory } from "../Types.ts"
import type { SmallRanges } from "../mvcc/SmallRanges.ts"
import { endOfKeys } from "../format/KeyRange.ts"
import * as Permits from "../rights/Permits.ts"
import * as Space from "../format/Space.ts"
import * as StoreCommand from "../command/StoreCommand.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"
import * as TransactionKeys from "../command/TransactionKeys.ts"
import * as TransactionRun from "./TransactionRun.ts"
import * as CallerPrefix from "../command/CallerPrefix.ts"

export class BatchApplier implements TransactionRun.Rows, StoreCommand.Draft {
  /** Every key that the batch has used so far. */
  readonly touched: Array<Cached> = []
  readonly results: Array<Uint8Array>
  readonly writes: Array<Storage.Write> = []
  /** Revision of the store after the commands so far. */
  revision: number
  /** Compacted revision of the store after the commands so far. */
  compactedRevision: number
  /** How long the history is kept, after the commands so far. */
  history: KeptHistory
  /** The size of the store after the commands so far. */
  readonly space: Space.Draft
  /** The leases after the commands so far. */
  readonly leases: LeaseDraft
  /** Users, roles and logins after the commands so far. */
  readonly access: AccessDraft

  private readonly rows: HistoryRows
  private readonly commands: ReadonlyArray<Entry.Entry>
  /** The writers of commands that have one, and these commands without it. */
  private writers: Array<CallerPrefix.Writer | undefined> | undefined
  private stripped: Array<Uint8Array | undefined> | undefined
  private readonly known: SmallRanges
  private readonly arena: Arena
  private readonly number: number
  private readonly targets: Array<Cached | undefined>
  private readonly transactions = new Map<number, Operation.Transaction>()
  /** The transaction that is being carried out, and the ranges that it has loaded. */
  private running: Generator<Need | "Pause", Uint8Array> | undefined
  private loaded: Array<RangeNeed> = []
  private byKey: Map<string, Cached> | undefined
  private cache!: RowCache
  private pending!: (key: string) => CurrentRow.CurrentRow | undefined
  /** Ranges with few keys that were read, as they were before this batch. */
  readonly learned: Array<{ from: string; to: string | undefined; keys: Set<string> }> = []
  /** Keys that the batch has created, and those up to `divided` by the known keys of their ranges. */
  private readonly created: Array<Cached> = []
  private divided = 0
  private readonly createdIn = new Map<ReadonlySet<string>, Set<Cached>>()
  /** The rows that were passed in search of ranges since the last pause. */
  private passed = 0
  private position = 0
  private rangeComplete = false
  /** The keys that the present delete of a range removes, in key order, and how many of them it has removed. */
  private removing: ReadonlyArray<Cached> | undefined
  private removed = 0
  private changed: ReadonlyArray<Cached> | undefined
  private encoded = 0

  /** `number` identifies this batch within the store. */
  constructor(
    commands: ReadonlyArray<Entry.Entry>,
    number: number,
    { compactedRevision, history, layoutVersion, revision, space }: StoreMeta,
    leases: LeaseTable,
    access: Access.Access,
    known: SmallRanges,
    arena: Arena
  ) {
    this.commands = commands
    this.number = number
    this.revision = revision
    this.compactedRevision = compactedRevision
    this.history = history
    this.space = { ...space }
    this.leases = new LeaseDraft(leases)
    this.access = new AccessDraft(access, this.leases)
    this.leases.logins = this.access
    this.known = known
    this.arena = arena
    this.rows = new HistoryRows(arena, this.writes, layoutVersion)
    this.results = new Array(commands.length)
    this.targets = new Array(commands.length)
  }

  /**
   * Decodes the commands and finds the rows of their keys, in the cache or among those that are not yet stored. Returns
   * the other keys, and those with a value that a comparison will return and that is not in memory. `load` their rows,
   * if there are any, before `advance`.
   */
  prepare(
    cache: RowCache,
    pending: (key: string) => CurrentRow.CurrentRow | undefined
  ): ReadonlySet<Cached> {
    this.cache = cache
    this.pending = pending
    const missing = new Set<Cached>()
    for (let i = 0; i < this.commands.length; i++) {
      const data = this.strip(i)
      if (data[0] === Command.tag.transaction) {
        const transaction = Command.transactionOf(data)
        if (transaction === undefined) this.results[i] = Outcome.malformed
        else {
          this.transactions.set(i, transaction)
          for (const key of TransactionKeys.keysOf(transaction)) this.find(key, missing)
        }
        continue
      }
      if (LeaseCommand.is(data)) {
        if (!LeaseCommand.isValid(data)) this.results[i] = Outcome.malformed
        continue
      }
      if (StoreCommand.is(data)) {
        if (!StoreCommand.isValid(data)) this.results[i] = Outcome.malformed
        continue
      }
      if (data[0] === Command.tag.access) continue
      const fault = Command.fault(data)
      if (fault !== undefined) {
        this.results[i] = fault === "Malformed" ? Outcome.malformed : Outcome.unsupported
        continue
      }
      const keyEnd = Command.keyEnd(data)
      if (Command.deletesRange(data, 0)) continue
      const key = toText(data, Command.keyStart(data), keyEnd)
      const cached = this.find(key, missing)
      this.targets[i] = cached
      // If an earlier command changes the key, its value is in memory.
      if (CurrentRow.lacksInline(cached.draft) && Command.fails(data, cached.draft.main)) {
        const row = pending(key)
        if (row === undefined) missing.add(cached)
        else cached.draft = row
      }
    }
    return missing
  }

  /** Takes the writer off a command. */
  private strip(position: number): Uint8Array {
    const { data } = this.commands[position]!
    if (data[0] !== CallerPrefix.tag) return data
    this.writers ??= new Array(this.commands.length)
    this.stripped ??= new Array(this.commands.length)
    this.writers[position] = CallerPrefix.read(data)
    return this.stripped[position] = data.subarray(CallerPrefix.commandStart(data, 0))
  }

  private dataAt(position: number): Uint8Array {
    return this.stripped?.[position] ?? this.commands[position]!.data
  }

  /**
   * Whether the writer of a command may make it, when calls are checked. The member that took the command has checked it. So
   * it is checked again only if the rights have changed since, or if it uses leases, whose keys may have changed.
   */
  private isAllowed(position: number, data: Uint8Array): boolean {
    // The others come from members themselves.
    if (data[0]! > Command.tag.transaction) return true
    const writer = this.writers?.[position]
    if (writer === undefined) return false
    if (writer.caller === undefined) return true
    const transaction = this.transactions.get(position)
    const isSettled = writer.revision === this.access.now.revision &&
      (transaction === undefined || !Permits.usesLeases(transaction))
    if (isSettled) return true
    const rights = Access.rightsOf(this.access.now, writer.caller)
    return transaction === undefined
      ? Permits.command(rights, data)
      : Permits.applied(rights, transaction, this.leases)
  }

  private changeAccess(data: Uint8Array, index: number): Uint8Array {
    const change = AccessChange.decode(data)
    if (change === undefined) return Outcome.malformed
    const refusal = this.access.run(change, index)
    return refusal === undefined ? Outcome.done(this.revision) : Outcome.accessRefused(refusal)
  }

  /** Takes a key into the batch, and adds it to `missing` if its row has to be loaded. */
  private find(key: string, missing: Set<Cached>): Cached {
    // A key that this batch has used may have left the cache since.
    let cached = this.cache.getWhole(key) ?? this.met(key) ?? this.cache.unpack(key)
    if (cached === undefined) {
      const row = this.pending(key)
      cached = new Cached(key, row ?? CurrentRow.absent)
      if (row === undefined) missing.add(cached)
    }
    this.touch(cached)
    return cached
  }

  /** Takes the keys that a command needs into the batch, and returns those whose rows have to be loaded. */
  findAll({ keys }: KeysNeed): ReadonlySet<Cached> {
    const missing = new Set<Cached>()
    // Meanwhile a read may have put the former row of a key into the cache.
    for (const key of keys) if (this.met(key) === undefined) this.find(key, missing)
    return missing
  }

  get isFull(): boolean {
    return Space.isFull(this.space)
  }

  /** The row of a key that the batch has used. */
  met(key: string): Cached | undefined {
    this.byKey ??= new Map(this.touched.map((cached) => [cached.key, cached]))
    return this.byKey.get(key)
  }

  private touch(cached: Cached): void {
    if (cached.batch === this.number) return
    cached.batch = this.number
    cached.draft = cached.row
    this.touched.push(cached)
    if (this.byKey !== undefined) this.byKey.set(cached.key, cached)
  }

  /**
   * Sets the row of a key that `prepare` returned. False if it differs from the row in memory, which has no value: then
   * the storage is damaged.
   */
  load(cached: Cached, row: CurrentRow.CurrentRow): boolean {
    // The cache has already counted the size of an existing row.
    if (!CurrentRow.exists(cached.row)) cached.row = row
    cached.draft = row
    return cached.row.main === row.main && cached.row.sub === row.sub
  }

  /** The present row of a key that the batch has used. */
  draftOf(key: string): CurrentRow.CurrentRow | undefined {
    return this.met(key)?.draft
  }

  /** Adds a row of a range. The batch must not have used its key. */
  addRow(key: string, row: CurrentRow.CurrentRow): void {
    this.touch(new Cached(key, row))
  }

  /** Call it when all rows of the needed range were added, or enough to refuse the command. */
  completeRange(need: RangeNeed): void {
    if (this.running === undefined) this.rangeComplete = true
    else this.loaded.push(need)
  }

  /** Whether the rows of the range were loaded for the present transaction. */
  hasRange(from: string, to: string): boolean {
    return this.loaded.some((range) => range.from <= from && (range.to === undefined || to <= range.to))
  }

  /** Takes the rows of a small range into the batch without a pause, if all of them are in memory. */
  takeKnown(from: string, to: string): boolean {
    const keys = this.known.get(from, to)
    if (keys === undefined) return false
    for (const key of keys) {
      if (this.met(key) !== undefined) continue
      const cached = this.cache.get(key)
      if (cached === undefined) return false
      this.touch(cached)
    }
    this.loaded.push({ from, to })
    return true
  }

  /** Runs commands until one needs rows or many rows were changed. Returns undefined at the end. */
  advance(): Need | "Pause" | undefined {
    for (; this.position < this.commands.length; this.position++) {
      if (this.results[this.position] !== undefined) continue
      const data = this.dataAt(this.position)
      const entry = this.commands[this.position]!
      if (this.access.now.isEnabled && this.running === undefined && !this.isAllowed(this.position, data)) {
        this.results[this.position] = Outcome.denied
        continue
      }
      if (this.running === undefined && LeaseCommand.is(data)) {
        const transaction = LeaseCommand.run(this.leases, entry)
        if (transaction === undefined) {
          this.results[this.position] = Outcome.done(this.revision)
          continue
        }
        this.transactions.set(this.position, transaction)
      }
      const transaction = this.transactions.size === 0 ? undefined : this.transactions.get(this.position)
      if (transaction !== undefined) {
        this.running ??= TransactionRun.run(this, transaction, entry.index)
        const { done, value } = this.running.next()
        if (done !== true) return value
        this.results[this.position] = value
        this.running = undefined
        this.loaded = []
        continue
      }
      if (StoreCommand.is(data)) {
        this.results[this.position] = StoreCommand.run(this, data)
        continue
      }
      if (data[0] === Command.tag.access) {
        this.results[this.position] = this.changeAccess(data, entry.index)
        continue
      }
      const cached = this.targets[this.position]
      if (cached !== undefined) {
        this.results[this.position] = this.onKey(data, cached)
        continue
      }
      if (this.removing === undefined) {
        const need = this.findRange(data)
        if (need !== undefined) return need
      }
      if (!this.removeSome()) return "Pause"
    }
    return undefined
  }

  /**
   * Appends the current rows of all changed keys, and returns these keys. Returns undefined after many rows: then call
   * it again.
   */
  finish(): ReadonlyArray<Cached> | undefined {
    if (this.changed === undefined) {
      this.rows.finish()
      if (!this.leases.isEmpty) this.leases.write(this.writes)
      if (!this.access.isEmpty) this.access.write(this.writes)
      this.changed = this.touched.filter(({ draft, row }) => draft.main !== row.main || draft.sub !== row.sub)
    }
    const end = Math.min(this.changed.length, this.encoded + Limits.stretchRowsMax)
    for (; this.encoded < end; this.encoded++) {
      const { draft, key } = this.changed[this.encoded]!
      this.writes.push(CurrentRow.encode(this.arena, Layout.prefix.current, key, draft))
    }
    return end === this.changed.length ? this.changed : undefined
  }

  /** Runs a command on one key, and returns its result. */
  private onKey(data: Uint8Array, cached: Cached): Uint8Array {
    const row = cached.draft
    const present = CurrentRow.exists(row)
    switch (data[0]) {
      case Command.tag.put:
        if (this.isFull) return Outcome.noSpace
        this.put(data, cached)
        return Outcome.put(this.revision)
      case Command.tag.delete:
        if (present) this.remove(cached, ++this.revision, 0, false)
        return Outcome.deleted(this.revision, present ? 1 : 0)
      default:
        if (Command.fails(data, present ? row.main : 0)) {
          return present ? Outcome.differs(this.revision, cached.key, row) : Outcome.missing(this.revision)
        }
        if (data[0] === Command.tag.compareAndSwap) {
          if (this.isFull) return Outcome.noSpace
          this.put(data, cached)
        } else if (present) this.remove(cached, ++this.revision, 0, false)
        return Outcome.done(this.revision)
    }
  }

  private put(data: Uint8Array, cached: Cached): void {
    const before = cached.draft
    const start = Command.keyLengthOffset(data[0]!)
    const main = ++this.revision
    const position = this.rows.place(main, 0, false, HistoryRecord.overheadBytesMax + data.length - start)
    const row = CurrentRow.put(before, { main, sub: 0, position }, data.subarray(Command.keyEnd(data)))
    HistoryRecord.putPut(this.arena, row, before, data, start, data.length)
    this.change(cached, row)
  }

  /** Puts a key in a transaction, as change number `sub` of the present revision. */
  putAt(cached: Cached, value: Uint8Array, lease: LeaseId, sub: number, ofMany: boolean): void {
    const before = cached.draft
    const bytesMax = HistoryRecord.overheadBytesMax + cached.key.length + value.length
    const place = { main: this.revision, sub, position: this.rows.place(this.revision, sub, ofMany, bytesMax) }
    const row = CurrentRow.put(before, place, value, lease)
    HistoryRecord.putPair(this.arena, row, before, cached.key, value)
    this.change(cached, row)
  }

  private change(cached: Cached, row: CurrentRow.CurrentRow): void {
    Space.count(this.space, cached.key.length, cached.draft, row)
    if (!CurrentRow.exists(cached.row) && !CurrentRow.exists(cached.draft)) this.created.push(cached)
    if (cached.draft.lease !== row.lease) this.leases.move(cached.key, cached.draft.lease, row.lease)
    cached.draft = row
  }

  /** Deletes a key in the same way. */
  removeAt(cached: Cached, sub: number, ofMany: boolean): void {
    this.remove(cached, this.revision, sub, ofMany)
  }

  private remove(cached: Cached, main: number, sub: number, ofMany: boolean): void {
    const position = this.rows.place(main, sub, ofMany, HistoryRecord.overheadBytesMax + cached.key.length)
    const row = CurrentRow.remove(cached.draft, { main, sub, position })
    HistoryRecord.putDelete(this.arena, row, cached.draft, cached.key)
    this.change(cached, row)
  }

  /** Starts or refuses the delete of a range, or returns the rows that it needs. */
  private findRange(data: Uint8Array): RangeNeed | undefined {
    const keyEnd = Command.keyEnd(data)
    const from = toText(data, Command.keyStart(data), keyEnd)
    const end = data.subarray(keyEnd)
    const to = Layout.isUnbounded(end) ? undefined : toText(end, 0, end.length)
    const live = this.liveIn(from, to)
    // If the rows in memory already have too many keys, the others need not be read.
    if (!this.rangeComplete && live.length <= Limits.deleteKeysMax) return { from, to }
    this.rangeComplete = false
    if (live.length > Limits.deleteKeysMax) {
      this.results[this.position] = Outcome.rangeTooLarge
      return undefined
    }
    if (live.length > 0) this.revision++
    this.removing = live.sort((a, b) => a.key < b.key ? -1 : 1)
    this.removed = 0
    return undefined
  }

  /** Continues the delete of a range, if there is one. Returns false if there is more to do. */
  private removeSome(): boolean {
    const { removing } = this
    if (removing === undefined) return true
    const end = Math.min(removing.length, this.removed + Limits.stretchRowsMax)
    for (; this.removed < end; this.removed++) {
      this.remove(removing[this.removed]!, this.revision, this.removed, removing.length > 1)
    }
    if (end < removing.length) return false
    this.removing = undefined
    this.results[this.position] = Outcome.deleted(this.revision, removing.length)
    return true
  }

  /** The existing keys in `[from, to)` that the batch has used. */
  liveIn(from: string, to: string | undefined): Array<Cached> {
    const few = this.liveInKnown(from, to)
    if (few !== undefined) return few
    this.passed += this.touched.length
    return this.touched.filter(({ draft, key }) =>
      CurrentRow.exists(draft) && key >= from && (to === undefined || key < to)
    )
  }

  /**
   * The same for a range whose keys were known before the batch. Undefined for others. Otherwise each of thousands of locks in a
   * batch would pass the keys of all others.
   */
  private liveInKnown(from: string, to: string | undefined): Array<Cached> | undefined {
    const keys = this.known.get(from, to ?? endOfKeys)
    if (keys === undefined) return undefined
    const live: Array<Cached> = []
    for (const key of keys) {
      const cached = this.met(key)
      if (cached === undefined) return undefined
      if (CurrentRow.exists(cached.draft)) live.push(cached)
    }
    for (; this.divided < this.created.length; this.divided++) {
      const cached = this.created[this.divided]!
      for (const { keys } of this.known.withKey(cached.key)) {
        const created = this.createdIn.get(keys)
        if (created === undefined) this.createdIn.set(keys, new Set([cached]))
        else created.add(cached)
      }
    }
    const created = this.createdIn.get(keys) ?? none
    for (const cached of created) if (CurrentRow.exists(cached.draft)) live.push(cached)
    this.passed += keys.size + created.size
    return live
  }

  /** Whether other work has waited long enough for searches of ranges. */
  isPauseDue(): boolean {
    if (this.passed < Limits.stretchPassedMax) return false
    this.passed = 0
    return true
  }
}

const none: ReadonlySet<Cached> = new Set()
