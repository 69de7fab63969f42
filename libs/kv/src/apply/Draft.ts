/**
 * The store as the commands of a batch have changed it so far, and the rows to write. Readers do not see it before the batch
 * is complete. Mutable.
 */
import type { Operation } from "@dkv/protocol"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import { levels } from "../command/Features.ts"
import type * as StoreCommand from "../command/StoreCommand.ts"
import type { Arena } from "../format/Arena.ts"
import { getUint64, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import { HistoryRows } from "../format/HistoryRow.ts"
import { boundsOf, isEmpty, type Range } from "../format/KeyRange.ts"
import * as Layout from "../format/Layout.ts"
import type { LeaseId } from "../format/LeaseId.ts"
import * as Space from "../format/Space.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"
import type { IndexPage } from "../keyindex/IndexPage.ts"
import { LeaseDraft, type LeaseTable } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import * as IndexLoader from "../mvcc/IndexLoader.ts"
import * as RangeScan from "../mvcc/RangeScan.ts"
import type { Rows, Unpublished, Used, Work } from "../mvcc/Rows.ts"
import * as Values from "../mvcc/Values.ts"
import type { KeptHistory } from "../Types.ts"
import type { Access } from "../users/Access.ts"
import { AccessDraft } from "../users/AccessDraft.ts"

/** Before a batch runs, the first rows of so many of its ranges are loaded into the index. The others are loaded when needed. */
const loadedRangesMax = 512

/** What is left of a delete in slices (`Removal.ts`). */
export interface Removal {
  /** The delete of a range, or the end of a lease. */
  readonly step: Extract<Operation.Step, { readonly _tag: "Delete" | "Revoke" }>
  /** The sub revision of its next change. */
  readonly sub: number
}

type Row = CurrentRow.CurrentRow

export class DraftKey implements Used {
  readonly key: string
  row: Row
  draft: Row
  /** Its page when it was found there. */
  readonly page: IndexPage | undefined

  constructor(key: string, row: Row, page?: IndexPage) {
    this.key = key
    this.row = this.draft = row
    this.page = page
  }
}

/** What a draft begins with. */
export interface Base {
  readonly meta: StoreMeta
  readonly rows: Rows
  readonly leases: LeaseTable
  readonly access: Access
  readonly arena: Arena
  /** A delete of more keys takes slices (`Removal`). */
  readonly removalKeysMax: number
}

export class Draft implements Unpublished, StoreCommand.Draft {
  revision: number
  compactedRevision: number
  hasSkipped = false
  history: KeptHistory
  readonly space: Space.Draft
  readonly leases: LeaseDraft
  readonly access: AccessDraft
  readonly rows: Rows
  readonly used: Map<string, DraftKey> = new Map()
  readonly unindexed: Set<DraftKey> = new Set()
  readonly changed: Array<DraftKey> = []
  /** Keys whose rows or values came from the storage. */
  readonly loaded: Array<DraftKey> = []
  readonly writes: Array<Storage.Write> = []
  /** The level of the cluster at these commands. */
  readonly level: number
  /** What its last command has left to delete. */
  removal: Removal | undefined

  private readonly removalKeysMax: number
  private readonly arena: Arena
  private readonly changes: HistoryRows
  /** The rows of `changes` by their keys, once a command has read one. */
  private historyRows: Map<string, Uint8Array> | undefined
  /** What the next `load` has to read. */
  private readonly ranges: Array<Range> = []
  private missing: Array<DraftKey> = []
  private wanted: Array<DraftKey> = []
  private wantedBytes = 0

  constructor({ access, arena, leases, meta, removalKeysMax, rows }: Base, level: number) {
    this.level = level
    this.removalKeysMax = removalKeysMax
    this.revision = meta.revision
    this.compactedRevision = meta.compactedRevision
    this.history = meta.history
    this.space = { ...meta.space }
    this.leases = new LeaseDraft(leases)
    this.access = new AccessDraft(access, this.leases)
    this.leases.logins = this.access
    this.rows = rows
    this.arena = arena
    this.changes = new HistoryRows(arena, this.writes, meta.layoutVersion)
  }

  get isFull(): boolean {
    return Space.isFull(this.space)
  }

  /** Whether the last operation of a command may delete any number of keys. */
  get hasLargeRemovals(): boolean {
    return this.level >= levels.largeRemovals
  }

  /** The keys of one slice. */
  get sliceKeys(): number {
    return Math.ceil(this.removalKeysMax / Limits.removalSlicesMin)
  }

  /** How many of the keys that a command deletes go into this draft. `isLast` is true if the batch has nothing after it. */
  keysMaxOf(count: number, isLast: boolean): number {
    return isLast && this.hasLargeRemovals && count > this.removalKeysMax ? this.sliceKeys : Infinity
  }

  /** Takes a key into the batch. Its row is valid after the next `load`. */
  use(key: string): DraftKey {
    let one = this.used.get(key)
    if (one !== undefined) return one
    const { rows } = this
    const page = rows.index.pageOf(key)
    const row = page.isLoaded ? page.get(key) : rows.cache.peek(key) ?? rows.pending(key)
    one = new DraftKey(key, row ?? CurrentRow.absent, page)
    if (row === undefined) this.missing.push(one)
    this.used.set(key, one)
    return one
  }

  /** A command will probably need the value of this key. So `load` reads it together with others, up to a limit. */
  want(one: DraftKey): void {
    if (one.row.value !== undefined || this.wantedBytes > Limits.wantedBytesMax) return
    this.wantedBytes += one.row.valueBytes
    this.wanted.push(one)
  }

  /** A command may need the keys of this range. Without this, each range that is not in memory would wait for a read of its own. */
  wantRange(bounds: Parameters<typeof boundsOf>[0]): void {
    const { index } = this.rows
    if (index.isComplete || this.ranges.length >= loadedRangesMax) return
    const range = boundsOf(bounds)
    if (!isEmpty(range) && index.gapAt(range, false) !== undefined) this.ranges.push(range)
  }

  get needsLoad(): boolean {
    return this.missing.length > 0 || this.wanted.length > 0 || this.ranges.length > 0
  }

  /** Reads what `use`, `want` and `wantRange` did not find in memory. None of these keys may be changed before. */
  *load(): Work<void> {
    const { missing, wanted } = this
    this.missing = []
    this.wanted = []
    const ranges = this.ranges.splice(0)
    if (ranges.length > 0) yield* IndexLoader.fillEach(this.rows, ranges, false, IndexLoader.shortRowsMax)
    for (const [at, row] of (yield* this.rows.stored(missing.map(({ key }) => key))).entries()) missing[at]!.row = row
    yield* Values.load(this.rows, wanted)
    for (const one of [...missing, ...wanted]) {
      one.draft = one.row
      this.loaded.push(one)
    }
  }

  /** The present row of a key, with its value. */
  *whole({ draft, key }: DraftKey): Work<Row> {
    if (draft.value !== undefined) return draft
    const one = { key, row: draft }
    yield* Values.load(this.rows, [one])
    return one.row
  }

  /** Passes the keys that exist in a range now, in order, while `add` returns true. */
  *each(range: Range, add: (one: Values.KeyRow) => boolean): Work<void> {
    yield* RangeScan.scan(this.rows, range, false, RangeScan.present, { wanted: Limits.scanRowsMax, add })
  }

  *count(range: Range): Work<number> {
    return (yield* RangeScan.count(this.rows, range, RangeScan.present))!
  }

  /** Takes the first keys that exist in a range into the batch, and returns them in order. */
  *useAll(range: Range, keysMax = Infinity): Work<ReadonlyArray<DraftKey>> {
    const found: Array<DraftKey> = []
    yield* this.each(range, ({ key, row }) => {
      let one = this.used.get(key)
      if (one === undefined) this.used.set(key, one = new DraftKey(key, row))
      return found.push(one) < keysMax
    })
    return found
  }

  /** Puts a key in a revision of its own. `command` has the key's length from `start` on, and the value from `valueStart`. */
  putCommand(one: DraftKey, command: Uint8Array, start: number, valueStart: number): void {
    const main = ++this.revision
    const position = this.changes.place(main, 0, false, HistoryRecord.overheadBytesMax + command.length - start)
    const row = CurrentRow.put(one.draft, { main, sub: 0, position }, command.subarray(valueStart))
    HistoryRecord.putPut(this.arena, row, one.draft, command, start, command.length)
    this.change(one, row)
  }

  /** Puts a key, as change number `sub` of the present revision. `ofMany` is true if the revision has several. */
  put(one: DraftKey, value: Uint8Array, lease: LeaseId, sub: number, ofMany: boolean): void {
    const main = this.revision
    const position = this.changes.place(
      main,
      sub,
      ofMany,
      HistoryRecord.overheadBytesMax + one.key.length + value.length
    )
    const row = CurrentRow.put(one.draft, { main, sub, position }, value, lease)
    HistoryRecord.putPair(this.arena, row, one.draft, one.key, value)
    this.change(one, row)
  }

  /** Deletes a key in the same way. */
  remove(one: DraftKey, sub: number, ofMany: boolean): void {
    const main = this.revision
    const position = this.changes.place(main, sub, ofMany, HistoryRecord.overheadBytesMax + one.key.length)
    const row = CurrentRow.remove(one.draft, { main, sub, position })
    HistoryRecord.putDelete(this.arena, row, one.draft, one.key)
    this.change(one, row)
  }

  /** The same for many keys, from change number `sub` on, with pauses for other work such as heartbeats. */
  *removeAll(keys: ReadonlyArray<DraftKey>, sub: number, ofMany: boolean): Work<void> {
    for (const [at, one] of keys.entries()) {
      if (at > 0 && at % Limits.stretchRowsMax === 0) yield* Effect.yieldNow
      this.remove(one, sub + at, ofMany)
    }
  }

  historyRow(key: Uint8Array): Uint8Array | undefined {
    if (getUint64(key, 1) <= this.rows.revision) return undefined
    this.changes.finish()
    this.historyRows ??= new Map()
    for (const write of this.writes.slice(this.historyRows.size)) {
      if (write._tag === "Put") this.historyRows.set(toText(write.key, 0, write.key.length), write.value)
    }
    return this.historyRows.get(toText(key, 0, key.length))
  }

  /** Completes `writes`. */
  *finish(): Work<void> {
    const { changed, writes } = this
    this.changes.finish()
    if (!this.leases.isEmpty) this.leases.write(writes)
    if (!this.access.isEmpty) this.access.write(writes)
    for (let start = 0; start < changed.length; start += Limits.stretchRowsMax) {
      if (start > 0) yield* Effect.yieldNow
      this.encode(start, Math.min(changed.length, start + Limits.stretchRowsMax))
    }
  }

  private encode(start: number, end: number): void {
    for (let at = start; at < end; at++) {
      const { draft, key } = this.changed[at]!
      this.writes.push(CurrentRow.encode(this.arena, Layout.prefix.current, key, draft))
    }
  }

  private change(one: DraftKey, row: Row): void {
    const { draft: before, key } = one
    Space.count(this.space, key.length, before, row)
    if (before === one.row) this.changed.push(one)
    if (before.lease !== row.lease) this.leases.move(key, before.lease, row.lease)
    one.draft = row
    if (!this.rows.index.set(key, row, before, one.page)) this.unindexed.add(one)
  }
}
