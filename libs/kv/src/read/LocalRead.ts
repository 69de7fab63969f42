/**
 * Reads keys and ranges from one member's state. All results of a call show the same revision: the one at which the rows of
 * its single keys are known.
 */
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { Store } from "../apply/Store.ts"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import type { Failure } from "../format/StoreFailure.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"
import * as Limits from "../Limits.ts"
import * as AppliedBatches from "../mvcc/AppliedBatches.ts"
import type { Rows, Work } from "../mvcc/Rows.ts"
import { sizeOf } from "../mvcc/Selection.ts"
import * as Values from "../mvcc/Values.ts"
import type { Invalid, KeyValue, RangeOp, RangeResult, Transaction } from "../Types.ts"
import * as RangeRead from "./RangeRead.ts"
import * as TransactionRead from "./TransactionRead.ts"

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
    return results === undefined
      ? fromStore(store, () => readAll(store, ops, { bytes: bytesMax }), heldRevisionOf(ops))
      : Effect.succeed(results)
  })

/** Carries out valid transactions that only read. The caller limits their results together. */
export const transact = (
  store: Store,
  transactions: ReadonlyArray<Transaction>
): Effect.Effect<ReadonlyArray<Operation.TransactionResult | Invalid>, Failure> =>
  fromStore(store, function*() {
    const { meta, rows } = store
    const results: Array<Operation.TransactionResult | Invalid> = []
    for (const transaction of transactions) results.push(yield* TransactionRead.read(rows, transaction, meta))
    return results
  })

const answerTooLarge: Invalid = {
  _tag: "Invalid",
  reason: "AnswerTooLarge",
  message: "this result does not fit into the reply together with the ones before it: read it in another call"
}

/** Whether the newest row of one key is enough. */
const isKey = (op: RangeOp): boolean => op.end.length === 0 && op.details === undefined

const nameOf = ({ key }: RangeOp): string => toText(key, 0, key.length)

const heldRevisionOf = (ops: ReadonlyArray<RangeOp>): number =>
  ops.reduce(
    (oldest, { details, isHeld }) => Math.min(oldest, (isHeld === true && details?.revision) || Infinity),
    Infinity
  )

/** The bytes that are left for the results of a call. */
interface Budget {
  bytes: number
}

const none: ReadonlyArray<KeyValue> = []

/** Counts the result for a single key. False if there is no room for it. */
const spend = (budget: Budget, op: RangeOp, row: Row): boolean => {
  if (!CurrentRow.exists(row)) return true
  const bytes = sizeOf(op.key.length, row.valueBytes)
  // A large value that is left out must not take the room of the small ones after it.
  if (bytes > budget.bytes) return false
  budget.bytes -= bytes
  return true
}

const single = (revision: number, op: RangeOp, row: Row): RangeResult => ({
  _tag: "Range",
  revision,
  kvs: CurrentRow.exists(row) ? [CurrentRow.toKeyValue(op.key, row)] : none,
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
    const row = store.rows.find(nameOf(op))
    if (row === undefined || row.value === undefined) return undefined
    results[i] = spend(budget, op, row) ? single(store.meta.revision, op, row) : answerTooLarge
  }
  return results
}

const fromStore = Effect.fnUntraced(function*<A>(store: Store, read: () => Work<A>, held?: number) {
  while (true) {
    yield* store.readable.await
    yield* store.check
    // The store may have closed again before this fiber woke up.
    if (store.replacing) continue
    const before = store.replacements
    const exit = yield* Effect.result(store.reading(Effect.gen(read), held))
    // If the whole state was replaced during the read, the result mixes two states.
    if (!store.replacing && store.replacements === before) return yield* Effect.fromResult(exit)
  }
})

function* readAll(store: Store, ops: ReadonlyArray<RangeOp>, budget: Budget): Work<ReadonlyArray<RangeResult>> {
  const { rows } = store
  const { replacements } = store
  const keys = yield* rowsOf(rows, ops.filter(isKey).map(nameOf))
  if (store.replacements !== replacements) return []
  const { meta } = store
  const held = { ...meta, compactedRevision: store.pins.oldest }
  const remember = rows.cacheSince(rows.behind.last)
  const results: Array<RangeResult> = new Array(ops.length)
  const fitting = new Map<number, Values.KeyRow>()
  let next = 0
  for (const [at, op] of ops.entries()) {
    if (!isKey(op)) results[at] = yield* readRange(rows, op, op.isHeld === true ? held : meta, budget)
    else if (spend(budget, op, keys[next++]!.row)) fitting.set(at, keys[next - 1]!)
    else results[at] = answerTooLarge
  }
  yield* Values.load(rows, [...fitting.values()])
  for (const [at, { key, row }] of fitting) {
    remember(key, row)
    results[at] = single(meta.revision, ops[at]!, row)
  }
  return results
}

/** The rows of keys as they are when this returns. */
function* rowsOf(rows: Rows, names: ReadonlyArray<string>): Work<ReadonlyArray<Values.KeyRow>> {
  const { confirmed } = rows.behind
  const found = names.map((name) => rows.find(name))
  const missing = names.filter((_, at) => found[at] === undefined)
  if (missing.length === 0) return names.map((key, at) => ({ key, row: found[at]! }))
  const stored = (yield* rows.stored(missing)).values()
  return names.map((key, at) => {
    const row = found[at] ?? stored.next().value!
    return { key, row: AppliedBatches.find(confirmed, key) ?? row }
  })
}

function* readRange(rows: Rows, op: RangeOp, meta: StoreMeta, budget: Budget): Work<RangeResult> {
  if (budget.bytes <= 0) return answerTooLarge
  const isOne = op.end.length === 0
  const bytesMax = isOne ? Infinity : Math.min(Limits.rangeBytesMax, budget.bytes)
  const { bytes, result } = yield* RangeRead.read(rows, op, meta, bytesMax)
  budget.bytes -= bytes
  return isOne && budget.bytes < 0 ? answerTooLarge : result
}
