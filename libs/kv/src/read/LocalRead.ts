/**
 * Reads ranges from one member's state. All ranges of a call show the same revision. For keys alone, it is the revision
 * when the storage has answered. For ranges, it is the revision when its snapshot is open. Both are overlaid with every
 * batch that was not yet stored before the read (`AppliedBatches`).
 */
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import { fromText, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as DetailedRange from "./DetailedRange.ts"
import * as KeyScan from "../mvcc/KeyScan.ts"
import type { Invalid, KeyValue, RangeOp, RangeResult } from "../Types.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "../command/Outcome.ts"
import * as AppliedBatches from "../mvcc/AppliedBatches.ts"
import { loadValues, type Store, storedMeta } from "../apply/Store.ts"
import { type Failure, corrupt, fromStorage } from "../format/StoreFailure.ts"
import { RunFinder } from "../mvcc/TombstoneRuns.ts"
import type { Range } from "../format/KeyRange.ts"

type Row = CurrentRow.CurrentRow

/**
 * Reads valid ranges, with one result each and at most `answerBytesMax` of keys and values. Fails only if the member
 * must stop.
 */
export const read = (
  store: Store,
  ops: ReadonlyArray<RangeOp>,
  answerBytesMax: number = Limits.readBytesMax
): Effect.Effect<ReadonlyArray<RangeResult>, Failure> =>
  Effect.suspend(() => {
    if (store.failure !== undefined) return Effect.fail(store.failure)
    const bytesMax = Math.min(answerBytesMax, Limits.readBytesMax)
    const results = store.replacing ? undefined : fromMemory(store, ops, bytesMax)
    return results === undefined ? fromStore(store, ops, bytesMax) : Effect.succeed(results)
  })

const answerTooLarge: Invalid = {
  _tag: "Invalid",
  reason: "AnswerTooLarge",
  message: "this result does not fit into the reply together with the ones before it: read it in another call"
}

/** Whether the newest row of one key is enough. */
const isKey = (op: RangeOp): boolean => op.end.length === 0 && op.details === undefined

/** The bytes that are left for the results of a call. */
interface Budget {
  bytes: number
}

const sizeOf = (keyBytes: number, row: Row): number => keyBytes + row.valueBytes + Limits.keyValueOverheadBytes

const none: ReadonlyArray<KeyValue> = []

/** Counts the result for a single key. False if there is no room for it. */
const spend = (budget: Budget, op: RangeOp, row: Row): boolean => {
  if (!CurrentRow.exists(row)) return true
  const bytes = sizeOf(op.key.length, row)
  // A large value that is left out must not take the room of the small ones after it.
  if (bytes > budget.bytes) return false
  budget.bytes -= bytes
  return true
}

const single = (revision: number, op: RangeOp, row: Row): RangeResult => ({
  _tag: "Range",
  revision,
  kvs: CurrentRow.exists(row) ? [Outcome.toKeyValue(op.key, row)] : none,
  more: false
})

/** All results, if every requested row is in memory. */
const fromMemory = (
  store: Store,
  ops: ReadonlyArray<RangeOp>,
  bytesMax: number
): ReadonlyArray<RangeResult> | undefined => {
  const budget: Budget = { bytes: bytesMax }
  const results: Array<RangeResult> = new Array(ops.length)
  for (let i = 0; i < ops.length; i++) {
    const op = ops[i]!
    if (!isKey(op)) return undefined
    const row = store.lookup(toText(op.key, 0, op.key.length))
    if (row === undefined || row.value === undefined) return undefined
    results[i] = spend(budget, op, row) ? single(store.meta.revision, op, row) : answerTooLarge
  }
  return results
}

const fromStore = Effect.fnUntraced(function*(store: Store, ops: ReadonlyArray<RangeOp>, bytesMax: number) {
  const keysOnly = ops.every(isKey)
  while (true) {
    yield* store.readable.await
    yield* store.check
    // Old revisions are read from stored rows alone.
    if (!keysOnly && ops.some((op) => DetailedRange.isOld(op, store.meta.revision))) yield* store.settled
    const before = store.replacements
    const read = store.reading(
      keysOnly ? keys(store, ops, bytesMax) : Effect.scoped(ranges(store, ops, bytesMax))
    )
    // If the whole state was replaced during the read, the result mixes two states.
    const results = yield* Effect.catch(
      read,
      (error) => store.replacing || store.replacements !== before ? Effect.undefined : Effect.fail(error)
    )
    if (results !== undefined) return results
  }
})

/** Reads single keys in bulk. Undefined if the state was replaced in the meantime. */
const keys = Effect.fnUntraced(function*(store: Store, ops: ReadonlyArray<RangeOp>, bytesMax: number) {
  const { confirmed, replacements } = store
  const generation = store.cache.generation
  const names = ops.map((op) => toText(op.key, 0, op.key.length))
  const rows = names.map((name) => store.lookup(name))
  const missing = rows.flatMap((row, i) => row === undefined || CurrentRow.lacksInline(row) ? [i] : [])
  for (let start = 0; start < missing.length; start += Limits.bulkKeysMax) {
    const part = missing.slice(start, start + Limits.bulkKeysMax)
    const found = yield* fromStorage(store.storage.getMany(part.map((i) => Layout.currentKey(names[i]!))))
    if (store.replacing || store.replacements !== replacements) return undefined
    for (let j = 0; j < part.length; j++) {
      const row = found[j] === undefined ? CurrentRow.absent : CurrentRow.decode(found[j]!)
      if (row === undefined) return yield* corrupt("a current row cannot be read")
      rows[part[j]!] = row
      store.remember(names[part[j]!]!, row, generation)
    }
  }
  if (confirmed.next !== undefined) {
    for (let i = 0; i < rows.length; i++) rows[i] = AppliedBatches.find(confirmed, names[i]!) ?? rows[i]
  }
  return yield* finishKeys(store, store.storage, ops, rows as Array<Row>, store.meta.revision, {
    bytes: bytesMax
  })
})

/** Turns the rows of single keys into results. Loads the values that are only in history rows. */
const finishKeys = Effect.fnUntraced(function*(
  store: Store,
  reader: Storage.Reader,
  ops: ReadonlyArray<RangeOp>,
  rows: ReadonlyArray<Row>,
  revision: number,
  budget: Budget
) {
  const fits = rows.map((row, i) => spend(budget, ops[i]!, row))
  const generation = store.cache.generation
  const keyAt = (at: number) => {
    const { key } = ops.filter((_, i) => fits[i])[at]!
    return toText(key, 0, key.length)
  }
  const complete = yield* loadValues(reader, rows.filter((_, i) => fits[i]), keyAt)
  let next = 0
  return rows.map((row, i): RangeResult => {
    if (!fits[i]) return answerTooLarge
    const whole = complete[next++]!
    if (whole !== row) store.remember(toText(ops[i]!.key, 0, ops[i]!.key.length), whole, generation)
    return single(revision, ops[i]!, whole)
  })
})

/** Reads ranges, and keys among them, from a snapshot. Undefined if the state was replaced in the meantime. */
const ranges = Effect.fnUntraced(function*(store: Store, ops: ReadonlyArray<RangeOp>, bytesMax: number) {
  const { confirmed, replacements } = store
  const snapshot = yield* fromStorage(store.storage.snapshot)
  if (store.replacing || store.replacements !== replacements) return undefined
  const { latest, meta } = store
  const { revision } = meta
  const tombstones = store.tombstones.list
  const bounds = ops.map(KeyScan.boundsOf)
  const overlays = bounds.map(({ from, to }) => AppliedBatches.range(confirmed, from, to))
  const oldest = ops.filter((op) => DetailedRange.isOld(op, revision)).map((op) => op.details!.revision!)
  if (oldest.length > 0 && (yield* storedMeta(snapshot)).revision < Math.max(...oldest)) return undefined
  const budget: Budget = { bytes: bytesMax }
  const results: Array<RangeResult> = []
  for (let i = 0; i < ops.length; i++) {
    const op = ops[i]!
    if (budget.bytes <= 0) {
      results.push(answerTooLarge)
      continue
    }
    const rangeBytesMax = op.end.length === 0 ? Infinity : Math.min(Limits.rangeBytesMax, budget.bytes)
    const source = { reader: snapshot, overlay: overlays[i]!, tombstones }
    if (op.details !== undefined) {
      const refusal = DetailedRange.refusal(op, meta)
      if (refusal !== undefined) {
        results.push(refusal)
        continue
      }
      const stored = DetailedRange.isOld(op, revision) ? { reader: snapshot, overlay: [], tombstones: [] } : source
      const { bytes, result } = yield* DetailedRange.read(stored, op, op.details, meta, rangeBytesMax)
      budget.bytes -= bytes
      results.push(op.end.length === 0 && budget.bytes < 0 ? answerTooLarge : result)
      continue
    }
    const picked = yield* pick(source, op, bounds[i]!, rangeBytesMax)
    store.noteTombstones(picked.runs.end(), latest, replacements)
    budget.bytes -= picked.bytes
    if (op.end.length === 0 && budget.bytes < 0) {
      results.push(answerTooLarge)
      continue
    }
    const rows = yield* loadValues(snapshot, picked.rows, (at) => picked.keys[at]!)
    results.push({
      _tag: "Range",
      revision,
      kvs: rows.map((row, j) => Outcome.toKeyValue(fromText(picked.keys[j]!), row)),
      more: picked.more
    })
  }
  return results
})

/** Existing rows of one range in order, merged from the snapshot and the newer rows of `overlay`. */
class Picked {
  readonly keys: Array<string> = []
  readonly rows: Array<Row> = []
  bytes = 0
  more = false
  readonly rowsMax: number
  readonly runs: RunFinder
  private readonly bytesMax: number

  constructor(rowsMax: number, bytesMax: number, runs: RunFinder) {
    this.rowsMax = rowsMax
    this.bytesMax = bytesMax
    this.runs = runs
  }

  /** Takes a row. False if there is no room for it. */
  add(key: string, row: Row): boolean {
    if (!CurrentRow.exists(row)) {
      this.runs.tombstone(key)
      return true
    }
    this.runs.exists(key)
    const size = sizeOf(key.length, row)
    if (this.rows.length === this.rowsMax || (this.rows.length > 0 && this.bytes + size > this.bytesMax)) {
      this.more = true
      return false
    }
    this.keys.push(key)
    this.rows.push(row)
    this.bytes += size
    return true
  }
}

const pick = Effect.fnUntraced(function*(source: KeyScan.Source, op: RangeOp, range: Range, bytesMax: number) {
  const picked = new Picked(op.limit === 0 ? Infinity : op.limit, bytesMax, new RunFinder(range, op.reverse))
  // One row more than the limit shows whether there are further keys. A few more are read because of tombstones.
  const options = { reverse: op.reverse, rowsWanted: picked.rowsMax + 8 }
  yield* KeyScan.scan(source, range, options, (key, row) => picked.add(key, row))
  return picked
})
