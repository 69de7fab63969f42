/**
 * The part of a state that a backup has: the present keys, each with its newest change, which reads at later revisions
 * need. Everything else counts as compacted there, and is left out: old revisions, deleted keys, logins, alarms, and the
 * answers that raft keeps for its clients.
 */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import { equals } from "../format/Bytes.ts"
import * as Access from "../users/Access.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import { corrupt, fromStorage } from "../format/StoreFailure.ts"
import * as StoreMeta from "../format/StoreMeta.ts"

type Rows = ReadonlyArray<Storage.Row>

/** Selects from consecutive rows of `reader`. */
export const select = Effect.fnUntraced(function*(
  reader: Storage.Reader,
  rows: Rows
): Effect.fn.Return<Rows, StateMachine.StateMachineError> {
  const replaced = yield* replacedChanges(reader, rows)
  const selected: Array<Storage.Row> = []
  for (const row of rows) {
    const { key, value } = row
    const indexes = replaced.get(row)
    if (indexes !== undefined) {
      const left = HistoryRow.without(value, indexes)
      if (left !== undefined) selected.push({ key, value: left })
    } else if (key[0] === Layout.prefix.current) {
      const current = CurrentRow.decode(value)
      if (current === undefined) return yield* corrupt("a current row cannot be read")
      if (CurrentRow.exists(current)) selected.push(row)
    } else if (equals(key, Layout.storeMetaKey)) {
      const meta = StoreMeta.decode(value)
      if (meta === undefined) return yield* corrupt("the row of the store's revision cannot be read")
      selected.push({ key, value: StoreMeta.encode(StoreMeta.ofBackup(meta)) })
    } else if (key[0] !== Layout.prefix.records && !Access.isLogin(key)) selected.push(row)
  }
  return selected
})

interface Put {
  readonly key: Uint8Array
  readonly place: Layout.Place
  /** The changes of its row that are not present. It is removed from them if it is. */
  readonly replaced: Set<number>
}

/** The places of the changes in each history row that are no present value. */
const replacedChanges = Effect.fnUntraced(function*(reader: Storage.Reader, rows: Rows) {
  const all = new Map<Storage.Row, ReadonlySet<number>>()
  const puts: Array<Put> = []
  for (const row of rows) {
    if (row.key[0] !== Layout.prefix.changes && row.key[0] !== Layout.prefix.history) continue
    const changes = HistoryRow.changes(row.key, row.value)
    if (changes === undefined) return yield* corrupt("a row of the history cannot be read")
    const replaced = new Set(changes.keys())
    all.set(row, replaced)
    for (const { bytes, place } of changes) {
      if (bytes.length === 0) continue
      const record = HistoryRecord.decode(bytes)
      if (record === undefined) return yield* corrupt(`the change at revision ${place.main} cannot be read`)
      if (record.version !== 0) puts.push({ key: record.key, place, replaced })
    }
  }
  for (let start = 0; start < puts.length; start += Limits.bulkKeysMax) {
    const part = puts.slice(start, start + Limits.bulkKeysMax)
    const found = yield* fromStorage(
      reader.getMany(part.map(({ key }) => Layout.prefixed(Layout.prefix.current, key)))
    )
    for (const [at, { place, replaced }] of part.entries()) {
      const current = found[at] === undefined ? undefined : CurrentRow.decode(found[at])
      if (current?.main === place.main && current.sub === place.sub) replaced.delete(Layout.indexOf(place))
    }
  }
  return all
})
