/** Loads the values of rows. A short one is in the current row, until its key changes. The history has every value. */
import type { Storage } from "@dkv/storage"
import { Effect, Exit } from "effect"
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
  const others = stored.filter(({ row }) => row.value === undefined).sort((a, b) =>
    a.row.main - b.row.main || a.row.sub - b.row.sub
  )
  for (let start = 0; start < others.length; start += Limits.valueRowsMax) {
    yield* fromHistory(rows.history, others.slice(start, start + Limits.valueRowsMax))
  }
}

/** Reads each row once. */
function* fromHistory(reader: Storage.Reader, all: ReadonlyArray<KeyRow>): Work<void> {
  const keys: Array<Uint8Array> = []
  const positions = all.map(({ row }, at) => {
    if (at === 0 || !HistoryRow.isShared(row.chain!, all[at - 1]!.row.chain!)) keys.push(Layout.historyKey(row.chain!))
    return keys.length - 1
  })
  const found = yield* fromStorage(reader.getMany(keys)).pipe(
    Effect.catchIf(({ reason }) => reason === "Corrupt", (error) => locate(reader, all, error))
  )
  for (const [at, one] of all.entries()) {
    const history = found[positions[at]!]
    const change = history === undefined ? undefined : HistoryRow.change(history, one.row.chain!)
    const value = change === undefined ? undefined : HistoryRecord.decode(change)?.value
    if (value?.length !== one.row.valueBytes) return yield* corrupt(`the value of key ${nameOf(one.key)} is missing`)
    // A view keeps its whole row in memory.
    one.row = CurrentRow.withValue(one.row, 4 * value.length < history!.length ? Buffer.from(value) : value)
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
