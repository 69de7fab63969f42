/** Loads the values of rows. A short one is in the current row, until its key changes. The history has every value. */
import type { Storage } from "@dkv/storage"
import { Effect, Exit } from "effect"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import { corrupt, type Failure, fromStorage, nameOf } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import type { Rows, Work } from "./Rows.ts"

export interface KeyRow {
  readonly key: string
  row: CurrentRow.CurrentRow
}

/** Gives each row its value. */
export function* load(rows: Rows, all: ReadonlyArray<KeyRow>): Work<void> {
  const stored: Array<KeyRow> = []
  for (const one of all) {
    if (one.row.value !== undefined) continue
    const whole = rows.withValue(one.key, one.row)
    if (whole === undefined) stored.push(one)
    else one.row = whole
  }
  if (stored.length === 0) return
  const inline = stored.filter(({ row }) => CurrentRow.lacksInline(row))
  for (const [at, row] of (yield* rows.stored(inline.map(({ key }) => key))).entries()) {
    const one = inline[at]!
    if (CurrentRow.isSame(row, one.row)) one.row = row
    else if (row.main <= one.row.main) return yield* corrupt(`the current row of key ${nameOf(one.key)} is missing`)
  }
  const others = stored.filter(({ row }) => row.value === undefined)
  for (let start = 0; start < others.length; start += Limits.valueRowsMax) {
    yield* fromHistory(rows.history, others.slice(start, start + Limits.valueRowsMax))
  }
}

function* fromHistory(reader: Storage.Reader, all: ReadonlyArray<KeyRow>): Work<void> {
  const found = yield* fromStorage(reader.getMany(all.map(({ row }) => Layout.historyKey(row.chain!)))).pipe(
    Effect.catchIf(({ reason }) => reason === "Corrupt", (error) => locate(reader, all, error))
  )
  for (const [at, one] of all.entries()) {
    const history = found[at]
    const change = history === undefined ? undefined : HistoryRow.change(history, one.row.chain!)
    const record = change === undefined ? undefined : HistoryRecord.decode(change)
    if (record === undefined) return yield* corrupt(`the value of key ${nameOf(one.key)} is missing`)
    one.row = CurrentRow.withValue(one.row, toText(record.value, 0, record.value.length))
  }
}

/** Fails with the keys whose values cannot be read. */
const locate = Effect.fnUntraced(function*(reader: Storage.Reader, all: ReadonlyArray<KeyRow>, error: Failure) {
  const damaged: Array<string> = []
  for (const { key, row } of all) {
    if (Exit.isFailure(yield* Effect.exit(reader.get(Layout.historyKey(row.chain!))))) damaged.push(nameOf(key))
  }
  return yield* damaged.length === 0 ? error : corrupt(`the value of key ${damaged.join(", ")} cannot be read`, error)
})
