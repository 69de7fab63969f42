/** Changes for watches, read from rows of the history (`HistoryRow`). */
import type { Operation } from "@dkv/protocol"
import { KeyBounds, LeaseId } from "@dkv/protocol"
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import { historyFrom, keyFrom, prefixes, rowWith } from "../mvcc/HistoryPages.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import * as Pages from "../format/Pages.ts"
import { corrupt } from "../format/StoreFailure.ts"

/** A change in a row. Most have no watch, so only the key is read at first. */
export class Change {
  readonly revision: number
  /** Its number among the changes of a transaction. */
  readonly sub: number
  /** The key, with one character per byte. */
  readonly name: string
  private readonly row: Uint8Array
  private readonly start: number
  private readonly end: number
  private decoded: HistoryRecord.HistoryRecord | undefined
  private keyValue: Operation.KeyValue | undefined

  constructor(revision: number, sub: number, name: string, row: Uint8Array, start: number, end: number) {
    this.revision = revision
    this.sub = sub
    this.name = name
    this.row = row
    this.start = start
    this.end = end
  }

  private get record(): HistoryRecord.HistoryRecord {
    // The key was read, so the rest is valid, too.
    return this.decoded ??= HistoryRecord.decode(this.row.subarray(this.start, this.end))!
  }

  get kv(): Operation.KeyValue {
    return this.keyValue ??= toKeyValue(this.revision, this.record)
  }

  /** Where the change of the key before this one is. Undefined if the key was created. */
  get before(): Layout.Place | undefined {
    const { previous, version } = this.record
    return version === 1 ? undefined : previous
  }

  get bytes(): number {
    return this.end - this.start + Limits.keyValueOverheadBytes
  }
}

export const toKeyValue = (
  revision: number,
  { create, key, lease, value, version }: HistoryRecord.HistoryRecord
): Operation.KeyValue =>
  LeaseId.withWide({
    key,
    value,
    createRevision: create,
    modRevision: revision,
    version,
    lease: LeaseId.numberOf(lease)
  }, lease)

/**
 * Calls `use` for each change of a row that no compaction has dropped, with its key and where it is. Returns false if the row is
 * damaged.
 */
export const each = (
  key: Uint8Array,
  row: Uint8Array,
  use: (revision: number, sub: number, name: string, start: number, end: number) => void
): boolean => {
  let isWhole = true
  const isValid = HistoryRow.each(key, row, (revision, sub, _, start, end) => {
    if (start === end) return
    const name = HistoryRecord.nameIn(row, start, end)
    if (name === undefined) isWhole = false
    else use(revision, sub, name, start, end)
  })
  return isValid && isWhole
}

/** The changes of a row, without those that a compaction dropped. Undefined if the row is damaged. */
export const ofRow = (key: Uint8Array, row: Uint8Array): ReadonlyArray<Change> | undefined => {
  const changes: Array<Change> = []
  const isWhole = each(key, row, (revision, sub, name, start, end) => {
    changes.push(new Change(revision, sub, name, row, start, end))
  })
  return isWhole ? changes : undefined
}

export interface Stored {
  readonly changes: ReadonlyArray<Change>
  /** All changes before this revision were read. */
  readonly next: number
  /** The revision `next` has to be read in sections. */
  readonly isNextLarge?: boolean
}

/**
 * Reads changes from the revision `from` on and before the revision `before`, which must be stored. They are in order, about
 * `Limits.watchPageBytes` of them, and never a part of a revision. If the first revision is too large for that, it has no changes.
 */
export const read: (
  reader: Storage.Reader,
  from: number,
  before: number | undefined
) => Effect.Effect<Stored, StateMachine.StateMachineError> = Effect.fnUntraced(function*(reader, from, before) {
  const changes: Array<Change> = []
  let bytes = 0
  let key = yield* rowWith(reader, from)
  while (true) {
    const prefix = key[0]!
    const end = before === undefined ? Layout.endOf(prefix) : keyFrom(before, 0, prefix)
    const page = yield* Pages.read(reader, key, end, false, Limits.scanRowsMax, Limits.watchPageBytes)
    for (const change of yield* ofRows(page.rows)) {
      if (change.revision < from || change.revision >= (before ?? Infinity)) continue
      changes.push(change)
      bytes += change.bytes
    }
    const last = changes.at(-1)?.revision ?? from - 1
    if (page.complete) {
      if (prefix === prefixes[1]) return { changes, next: before ?? last + 1 }
      key = historyFrom(from, prefixes[1])
      continue
    }
    key = KeyBounds.successor(page.rows.at(-1)!.key)
    // The last revision may go on in the next row.
    const whole = changes.findIndex(({ revision }) => revision === last)
    if (whole > 0) return { changes: changes.slice(0, whole), next: last }
    if (bytes > Limits.wholeRevisionBytesMax) return { changes: [], next: last, isNextLarge: true }
  }
})

/** Reads some changes of one revision, from the sub revision `sub` on. None if there are no further ones. */
export const readSection: (
  reader: Storage.Reader,
  revision: number,
  sub: number
) => Effect.Effect<ReadonlyArray<Change>, StateMachine.StateMachineError> = Effect.fnUntraced(
  function*(reader, revision, sub) {
    for (const prefix of prefixes.toReversed()) {
      const [start, end] = [historyFrom(revision, prefix), keyFrom(revision + 1, 0, prefix)]
      const { rows: [first] } = yield* Pages.read(reader, start, keyFrom(revision, sub + 1, prefix), true, 1)
      let key = first?.key ?? keyFrom(revision, sub, prefix)
      while (true) {
        const page = yield* Pages.read(reader, key, end, false, Limits.sectionRowsMax, Limits.watchPageBytes)
        const changes = (yield* ofRows(page.rows)).filter((one) => one.revision === revision && one.sub >= sub)
        if (changes.length > 0) return changes
        if (page.complete) break
        key = KeyBounds.successor(page.rows.at(-1)!.key)
      }
    }
    return []
  }
)

const ofRows = (
  rows: ReadonlyArray<Storage.Row>
): Effect.Effect<ReadonlyArray<Change>, StateMachine.StateMachineError> => {
  const changes: Array<Change> = []
  for (const { key, value } of rows) {
    const found = ofRow(key, value)
    if (found === undefined) return Effect.fail(corrupt("a row of the history cannot be read"))
    changes.push(...found)
  }
  return Effect.succeed(changes)
}
