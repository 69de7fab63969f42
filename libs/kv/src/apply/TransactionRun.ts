/** Carries out a transaction within a batch of commands. Everything that can refuse it is decided before its first change. */
import { Operation } from "@dkv/protocol"
import { Option } from "effect"
import * as Outcome from "../command/Outcome.ts"
import { fromText, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { boundsOf, isEmpty, type Range } from "../format/KeyRange.ts"
import type { LeaseId } from "../format/LeaseId.ts"
import * as Limits from "../Limits.ts"
import * as Conditions from "../mvcc/Conditions.ts"
import * as RangeScan from "../mvcc/RangeScan.ts"
import type { Work } from "../mvcc/Rows.ts"
import * as Selection from "../mvcc/Selection.ts"
import * as Values from "../mvcc/Values.ts"
import type { Draft, DraftKey } from "./Draft.ts"
import * as Removal from "./Removal.ts"

type Put = Extract<Operation.Step, { readonly _tag: "Put" }>
type Delete = Extract<Operation.Step, { readonly _tag: "Delete" }>

/** The operations of a transaction that its conditions have chosen. */
interface Chosen {
  readonly _tag: "Chosen"
  readonly succeeded: boolean
  readonly steps: ReadonlyArray<Exclude<Operation.Step, Operation.Transaction> | Chosen>
}

/**
 * Takes the single keys of both branches into the draft, before the batch runs. Asks for the values that it returns if its
 * conditions come out as they would now.
 */
export const prepare = (
  draft: Draft,
  { conditions, failure, success }: Operation.Transaction,
  isLikely = true
): void => {
  let succeeds = true
  for (const condition of conditions) {
    if (condition.end.length > 0) continue
    const one = draft.use(nameOf(condition))
    if (condition.target !== "value") succeeds &&= Conditions.meets(one.row, condition)
    else if (isLikely) draft.want(one)
  }
  for (const step of success) prepareStep(draft, step, isLikely && succeeds)
  for (const step of failure) prepareStep(draft, step, isLikely && !succeeds)
}

const prepareStep = (draft: Draft, step: Operation.Step, isLikely: boolean): void => {
  if (step._tag === "Transaction") return prepare(draft, step, isLikely)
  if (!("key" in step) || ("end" in step && step.end.length > 0)) return
  const one = draft.use(nameOf(step))
  if (isLikely && Operation.returnsKeys(step)) draft.want(one)
}

/** Returns the outcome. `index` is the log index of the command, and `isLast` is true if it ends its batch. */
export function* run(
  draft: Draft,
  transaction: Operation.Transaction,
  index: number,
  isLast: boolean
): Work<Uint8Array> {
  const run = new Run(draft, index, isLast)
  const chosen = yield* run.choose(transaction)
  yield* run.check(chosen)
  if (run.refusal !== undefined) return run.refusal
  const { answerBytesMax } = transaction
  if (answerBytesMax !== undefined && !(yield* run.fits(chosen, answerBytesMax))) return Outcome.answerTooLarge
  const { results, succeeded } = yield* run.carryOut(chosen)
  return Outcome.transaction({ _tag: "Transaction", revision: draft.revision, succeeded, results })
}

const nameOf = ({ key }: { readonly key: Uint8Array }): string => toText(key, 0, key.length)

/** The reads that may return several keys. */
const rangesIn = ({ steps }: Chosen): ReadonlyArray<Operation.Range> =>
  steps.flatMap((step) =>
    step._tag === "Chosen"
      ? rangesIn(step)
      : step._tag === "Range" && step.end.length > 0 && Operation.returnsKeys(step)
      ? [step]
      : []
  )

class Run {
  /** Why the transaction changes nothing. */
  refusal: Uint8Array | undefined
  private readonly draft: Draft
  private readonly index: number
  private readonly endsBatch: boolean
  /** The last operation that was chosen. */
  private last: Operation.Step | undefined
  /** The keys that it will change, and how many it has changed. */
  private changes = 0
  private changed = 0
  /** Its ranges that are not part of an earlier one. */
  private ranges: Array<Range> | undefined
  /** The keys that count against `Limits.deleteKeysMax`. */
  private limitedKeys = 0
  /** The bytes of keys and values that the result may still have. */
  private left = Limits.transactionAnswerBytesMax
  private readsRanges = false
  /** The puts before the present operation. */
  private readonly puts: Array<readonly [DraftKey, Put]> = []
  /** The leases that the operations before the present one begin or end. */
  private leases: Map<LeaseId, boolean> | undefined

  constructor(draft: Draft, index: number, endsBatch: boolean) {
    this.endsBatch = endsBatch
    this.draft = draft
    this.index = index
  }

  /** Checks all conditions, before the first change. */
  *choose(transaction: Operation.Transaction): Work<Chosen> {
    let succeeded = true
    for (const condition of transaction.conditions) {
      const isSimple = condition.end.length === 0 && condition.target !== "value"
      succeeded &&= isSimple ? Conditions.meets(this.keyOf(condition).draft, condition) : yield* this.holds(condition)
    }
    const steps: Array<Chosen["steps"][number]> = []
    for (const step of succeeded ? transaction.success : transaction.failure) {
      steps.push(step._tag === "Transaction" ? yield* this.choose(step) : this.last = step)
    }
    return { _tag: "Chosen", succeeded, steps }
  }

  private *holds(condition: Operation.Condition): Work<boolean> {
    if (condition.end.length === 0) return Conditions.meets(yield* this.draft.whole(this.keyOf(condition)), condition)
    if (!this.draft.hasLargeRemovals) yield* this.limitRange(boundsOf(condition))
    return this.refusal === undefined &&
      (yield* Conditions.holds(this.draft.rows, condition, RangeScan.present)) === true
  }

  private keyOf(step: { readonly key: Uint8Array }): DraftKey {
    return this.draft.used.get(nameOf(step))!
  }

  /** Without large removals, the keys of all ranges are limited together, whatever the transaction does with them. */
  private *limitRange(range: Range): Work<void> {
    this.ranges ??= []
    if (isEmpty(range) || this.ranges.some(({ from, to }) => from <= range.from && range.to <= to)) return
    this.ranges.push(range)
    if (this.refusal === undefined) this.limit(yield* this.draft.count(range))
  }

  /** Counts the keys that a step deletes. They stay in memory, unless it is the last one. */
  private deletes(step: Operation.Step, keys: number): void {
    this.changes += keys
    if (this.draft.hasLargeRemovals && step !== this.last) this.limit(keys)
  }

  private limit(keys: number): void {
    this.limitedKeys += keys
    if (this.limitedKeys > Limits.deleteKeysMax) this.refusal ??= Outcome.rangeTooLarge
  }

  /** Sets `refusal` if an operation cannot be carried out, or if the result would be too large. */
  *check({ steps }: Chosen): Work<void> {
    for (const step of steps) {
      if (step._tag === "Chosen") yield* this.check(step)
      else if (step._tag === "Put") this.checkPut(step)
      else if (step._tag === "Grant") this.checkGrant(step)
      else if (step._tag === "Revoke") this.checkRevoke(step)
      else if (step._tag === "Delete") yield* this.checkDelete(step)
      else if (step.end.length === 0) this.checkGet(step)
      else {
        this.readsRanges = true
        if (!this.draft.hasLargeRemovals) yield* this.limitRange(boundsOf(step))
      }
      if (this.left < 0) this.refusal ??= Outcome.answerTooLarge
    }
  }

  /** After `check`: whether the keys and values of the result certainly have at most so many bytes. */
  *fits(chosen: Chosen, bytesMax: number): Work<boolean> {
    let left = bytesMax - (Limits.transactionAnswerBytesMax - this.left)
    if (!this.readsRanges) return left >= 0
    for (const range of rangesIn(chosen)) if (left >= 0) left -= yield* this.boundOf(range, left)
    return left >= 0
  }

  /**
   * The most bytes that a range returns, or more than `bytesMax`. If the transaction changes keys, it is not known which ones
   * the range will choose, so all of them count, and all puts.
   */
  private *boundOf(op: Operation.Range, bytesMax: number): Work<number> {
    if (this.changes === 0) {
      const { bytes, result } = (yield* Selection.read(this.draft.rows, op, RangeScan.present, bytesMax + 1))!
      return result.more && result.kvs.length !== op.limit ? Infinity : bytes
    }
    let bytes = 0
    const add = (key: string, valueBytes: number): boolean =>
      (bytes += Selection.sizeOf(key.length, op.details?.keysOnly === true ? 0 : valueBytes)) <= bytesMax
    for (const [{ key }, { value }] of this.puts) add(key, value.length)
    yield* this.draft.each(boundsOf(op), ({ key, row }) => add(key, row.valueBytes))
    return bytes
  }

  private checkPut(step: Put): void {
    const { draft } = this
    const one = this.keyOf(step)
    if (draft.isFull) this.refusal ??= Outcome.refusedPut(draft.space)
    this.changes++
    if (step.previous === true) this.reserve(one.key, one.draft)
    this.puts.push([one, step])
    if (step.lease === undefined) return
    if (!this.hasLease(step.lease)) this.refusal ??= Outcome.leaseNotFound
    const keysMax = draft.hasLargeRemovals ? Limits.largeLeaseKeysMax : Limits.leaseKeysMax
    if (draft.leases.countOf(step.lease) >= keysMax) this.refusal ??= Outcome.leaseFull
  }

  private *checkDelete(step: Delete): Work<void> {
    if (step.end.length === 0) {
      const { draft, key } = this.keyOf(step)
      if (CurrentRow.exists(draft)) this.changes++
      return step.previous === true ? this.reserve(key, draft) : undefined
    }
    const range = boundsOf(step)
    if (!this.draft.hasLargeRemovals) yield* this.limitRange(range)
    if (this.refusal !== undefined) return
    this.deletes(step, yield* this.draft.count(range))
    if (step.previous !== true) return
    yield* this.draft.each(range, ({ key, row }) => {
      this.reserve(key, row)
      return this.left >= 0
    })
  }

  /** Makes room for a single key. Unlike a range, its result cannot be cut: the key would seem not to exist. */
  private checkGet(step: Operation.Range): void {
    const one = this.keyOf(step)
    const put = this.puts.findLast(([key]) => key === one)?.[1]
    if (step.details?.countOnly === true || (put === undefined && !CurrentRow.exists(one.draft))) return
    const valueBytes = step.details?.keysOnly === true ? 0 : put?.value.length ?? one.draft.valueBytes
    this.left -= Selection.sizeOf(one.key.length, valueBytes)
  }

  private reserve(key: string, row: CurrentRow.CurrentRow): void {
    if (CurrentRow.exists(row)) this.left -= Selection.sizeOf(key.length, row.valueBytes)
  }

  private hasLease(id: LeaseId): boolean {
    return this.leases?.get(id) ?? this.draft.leases.get(id) !== undefined
  }

  private checkGrant({ id }: Operation.Grant): void {
    if (this.hasLease(id)) this.refusal ??= Outcome.leaseExists
    else if (this.draft.leases.isFull) this.refusal ??= Outcome.leaseFull
    this.leases ??= new Map()
    this.leases.set(id, true)
  }

  private checkRevoke(step: Operation.Revoke): void {
    const { id } = step
    if (!this.hasLease(id)) this.refusal ??= Outcome.leaseNotFound
    this.leases ??= new Map()
    this.leases.set(id, false)
    this.deletes(step, this.draft.leases.countOf(id))
  }

  *carryOut({ steps, succeeded }: Chosen): Work<Operation.TransactionResult> {
    const results: Array<Operation.StepResult> = []
    for (const step of steps) {
      if (step._tag === "Chosen") results.push(yield* this.carryOut(step))
      else if (step._tag === "Put") results.push(step.previous === true ? yield* this.replace(step) : this.put(step))
      else if (step._tag === "Grant") results.push(this.grant(step))
      else if (step._tag === "Revoke") results.push(yield* this.removeMany(step, this.draft.leases.countOf(step.id)))
      else if (step._tag === "Delete") results.push(yield* this.remove(step))
      else results.push(yield* this.read(step))
    }
    return { _tag: "Transaction", revision: 0, succeeded, results }
  }

  private put(step: Put): Operation.PutResult {
    const { draft } = this
    const { lease = 0, ttl, value } = step
    const one = this.keyOf(step)
    const owner = ttl === undefined ? lease : draft.leases.timed(ttl, this.index)
    draft.put(one, value, owner, this.next(1), this.changes > 1)
    if (ttl !== undefined && this.changes <= Limits.keyTimerChangesMax) {
      draft.leases.timedPuts.push({ key: one.key, revision: draft.revision, seconds: ttl, lease: owner })
    }
    return { _tag: "Put", revision: 0 }
  }

  private *replace(step: Put): Work<Operation.StepResult> {
    const one = this.keyOf(step)
    const [previous] = yield* this.keyValues(CurrentRow.exists(one.draft) ? [one] : [])
    return { ...this.put(step), previous: Option.fromUndefinedOr(previous) }
  }

  private *remove(step: Delete): Work<Operation.StepResult> {
    const { draft } = this
    if (step.end.length > 0 && step.previous !== true) {
      return yield* this.removeMany(step, yield* draft.count(boundsOf(step)))
    }
    const keys = step.end.length > 0
      ? yield* draft.useAll(boundsOf(step))
      : [this.keyOf(step)].filter((one) => CurrentRow.exists(one.draft))
    const previous = step.previous === true ? { previous: yield* this.keyValues(keys) } : {}
    yield* draft.removeAll(keys, this.next(keys.length), this.changes > 1)
    return { _tag: "Delete", revision: 0, deleted: keys.length, ...previous }
  }

  private *removeMany(step: Delete | Operation.Revoke, count: number): Work<Operation.DeleteResult> {
    const keysMax = this.draft.keysMaxOf(count, this.endsBatch && step === this.last)
    yield* Removal.run(this.draft, { step, sub: this.next(count) }, this.changes > 1 || count > 1, keysMax)
    return { _tag: "Delete", revision: 0, deleted: count }
  }

  private grant({ id, ttlMillis }: Operation.Grant): Operation.StepResult {
    const given = Math.max(ttlMillis, Limits.leaseMillisMin)
    this.draft.leases.begin(id, given, this.index)
    return { _tag: "Grant", revision: 0, ttlMillis: given }
  }

  private *read(op: Operation.Range): Work<Operation.StepResult> {
    const isKey = op.end.length === 0
    if (isKey && op.details === undefined) {
      const one = this.keyOf(op)
      const kvs = yield* this.keyValues(CurrentRow.exists(one.draft) ? [one] : [])
      return { _tag: "Range", revision: 0, kvs, more: false }
    }
    const { bytes, result } =
      (yield* Selection.read(this.draft.rows, op, RangeScan.present, isKey ? Infinity : this.left))!
    if (!isKey) this.left -= bytes
    return result
  }

  private *keyValues(keys: ReadonlyArray<DraftKey>): Work<ReadonlyArray<Operation.KeyValue>> {
    const all = keys.map(({ draft, key }) => ({ key, row: draft }))
    yield* Values.load(this.draft.rows, all)
    return all.map(({ key, row }) => CurrentRow.toKeyValue(fromText(key), row))
  }

  /** The sub revision of the next of so many changes. The first change begins a new main revision. */
  private next(changes: number): number {
    if (this.changed === 0 && changes > 0) this.draft.revision++
    this.changed += changes
    return this.changed - changes
  }
}
