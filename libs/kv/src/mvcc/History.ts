/** Finds a key at an older revision through its chain of changes (`Chain`). */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect, Option } from "effect"
import { empty, toText } from "../format/Bytes.ts"
import * as Chain from "../format/Chain.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import type { KeyValue } from "../Types.ts"
import * as Layout from "../format/Layout.ts"
import { corrupt, fromStorage } from "../format/StoreFailure.ts"

/**
 * The key at the main revision `revision`, which must not be compacted. `None` if the key did not exist then. Reads at
 * most 2 log2(changes) + 2 rows of `reader`, which must have every applied batch (a snapshot, or a storage with nothing
 * pending).
 */
export const find: (
  reader: Storage.Reader,
  key: Uint8Array,
  revision: number
) => Effect.Effect<Option.Option<KeyValue>, StateMachine.StateMachineError> = Effect.fnUntraced(function*(
  reader,
  key,
  revision
) {
  const bytes = yield* fromStorage(reader.get(Layout.prefixed(Layout.prefix.current, key)))
  if (Option.isNone(bytes)) return Option.none<KeyValue>()
  const current = CurrentRow.decode(bytes.value)
  if (current === undefined) return yield* corrupt("a current row cannot be read")
  const row = yield* rowAt(reader, current, revision)
  if (row === undefined) return yield* corrupt(`a change after revision ${revision} is missing`)
  return CurrentRow.exists(row) ? Option.some(CurrentRow.toKeyValue(key, row)) : Option.none<KeyValue>()
})

/**
 * The row of a key as it was at the main revision `revision`, from its newest row, with the value. Undefined if a change
 * is missing: then it was lost to damage.
 */
export const rowAt = Effect.fnUntraced(
  function*(reader: Storage.Reader, newest: CurrentRow.CurrentRow, revision: number) {
    const [row] = yield* rowsAt(reader, [newest], revision)
    if (row === undefined || row.value !== undefined) return row
    const [record] = yield* read(reader, [row.chain!])
    return record && toRow(row.chain!, record)
  }
)

/** The same for several keys, whose changes are read together. Rows that were not changed since may lack their value. */
export const rowsAt: (
  reader: Storage.Reader,
  newest: ReadonlyArray<CurrentRow.CurrentRow>,
  revision: number
) => Effect.Effect<ReadonlyArray<CurrentRow.CurrentRow | undefined>, StateMachine.StateMachineError> = Effect
  .fnUntraced(function*(reader, newest, revision) {
    const rows: Array<CurrentRow.CurrentRow | undefined> = []
    let open: Array<{ readonly at: number; readonly place: Layout.Place }> = []
    for (const [at, row] of newest.entries()) {
      const isNew = row.main > revision
      rows.push(isNew ? CurrentRow.absent : row)
      if (isNew && !beganAfter(row, revision)) {
        open.push({ at, place: Chain.treeAbove(row.chain!, revision) ?? row.chain! })
      }
    }
    while (open.length > 0) {
      const records = yield* read(reader, open.map(({ place }) => place))
      const next: typeof open = []
      for (const [index, { at, place }] of open.entries()) {
        const record = records[index]
        if (record === undefined || place.main <= revision) {
          rows[at] = record === undefined ? undefined : toRow(place, record)
          continue
        }
        const older = record.jump !== undefined && record.jump.main > revision ? record.jump : record.previous
        // Before a change that created the key, the key did not exist. A compaction may have dropped its tombstone.
        if (older !== undefined && (older.main > revision || record.version !== 1)) next.push({ at, place: older })
      }
      open = next
    }
    return rows
  })

/** The same for rows as they are stored. */
export const storedRowsAt = Effect.fnUntraced(
  function*(reader: Storage.Reader, stored: ReadonlyArray<Storage.Row>, revision: number) {
    const newest: Array<CurrentRow.CurrentRow> = []
    for (const { value } of stored) {
      const row = CurrentRow.decode(value)
      if (row === undefined) return yield* corrupt("a current row cannot be read")
      newest.push(row)
    }
    return yield* rowsAt(reader, newest, revision)
  }
)

/** Whether the key was put for the first time after the revision. Its chain then has the changes of its version only. */
const beganAfter = ({ chain, create, version }: CurrentRow.CurrentRow, revision: number): boolean => {
  if (create <= revision || version === 0) return false
  return Chain.lengthOf(chain) === version
}

const toRow = (place: Layout.Place, record: HistoryRecord.HistoryRecord): CurrentRow.CurrentRow => ({
  main: place.main,
  sub: place.sub,
  create: record.create,
  version: record.version,
  lease: record.lease,
  chain: Chain.push(undefined, place),
  valueBytes: record.value.length,
  value: toText(record.value, 0, record.value.length)
})

/** The changes at these places. Undefined if one is missing. */
const read = Effect.fnUntraced(function*(reader: Storage.Reader, places: ReadonlyArray<Layout.Place>) {
  const rows = yield* fromStorage(reader.getMany(places.map(Layout.historyKey)))
  const records: Array<HistoryRecord.HistoryRecord | undefined> = []
  for (const [at, place] of places.entries()) {
    const row = rows[at]
    const bytes = row === undefined ? empty : HistoryRow.change(row, place)
    const record = bytes === undefined || bytes.length === 0 ? undefined : HistoryRecord.decode(bytes)
    if (record === undefined && bytes?.length !== 0) {
      return yield* corrupt(`the change at revision ${place.main} cannot be read`)
    }
    records.push(record)
  }
  return records
})
