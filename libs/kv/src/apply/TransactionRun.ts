/**
 * Carries out a transaction within a batch of commands. Everything that can refuse it is decided before its first
 * change. It is a generator that yields the rows it needs, and continues when they are in memory.
 */
import type { Operation } from "@dkv/protocol"
import { Option } from "effect"
import { fromText, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { comparedWith, type LeaseId } from "../format/LeaseId.ts"
import * as KeyScan from "../mvcc/KeyScan.ts"
import type { LeaseDraft } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import type { Need } from "./Need.ts"
import * as Outcome from "../command/Outcome.ts"
import type { Cached } from "../mvcc/RowCache.ts"
import { Selection } from "../mvcc/Selection.ts"

type Run<A> = Generator<Need | "Pause", A>

/** The rows of the batch that the transaction belongs to. */
export interface Rows {
  /** Revision of the store after the commands so far. */
  revision: number
  readonly leases: LeaseDraft
  /** Whether the store has no room for puts. */
  readonly isFull: boolean
  /** Every key that the batch has used so far. */
  readonly touched: ReadonlyArray<Cached>
  /** The row of a key that the batch has used. */
  readonly met: (key: string) => Cached | undefined
  /** Whether the rows of the range were loaded for this transaction. */
  readonly hasRange: (from: string, to: string) => boolean
  /** Loads the rows of the range for this transaction, if all are in memory. */
  readonly takeKnown: (from: string, to: string) => boolean
  readonly isPauseDue: () => boolean
  /** The existing keys in the range that the batch has used. */
  readonly liveIn: (from: string, to: string) => Array<Cached>
  /** Puts a key, as change number `sub` of the present revision. `ofMany` is true if the revision has several. */
  readonly putAt: (cached: Cached, value: Uint8Array, lease: LeaseId, sub: number, ofMany: boolean) => void
  readonly removeAt: (cached: Cached, sub: number, ofMany: boolean) => void
}

/** The operations of a transaction that its conditions have chosen. */
interface Chosen {
  readonly succeeded: boolean
  readonly steps: ReadonlyArray<Exclude<Operation.Step, Operation.Transaction> | Chosen>
}

/** Returns the outcome. `index` is the log index of the command. */
export function* run(rows: Rows, transaction: Operation.Transaction, index: number): Run<Uint8Array> {
  const context = new Context(rows, index)
  const chosen = yield* context.choose(transaction)
  yield* context.prepare(chosen)
  if (context.refusal !== undefined) return context.refusal
  const result = yield* context.carryOut(chosen)
  return Outcome.transaction({ ...result, revision: rows.revision })
}

class Context {
  /** Why the transaction changes nothing. */
  refusal: Uint8Array | undefined
  private readonly rows: Rows
  /** The keys that it will change, and how many it has changed. */
  private changes = 0
  private changed = 0
  /** The keys in the ranges that were loaded. */
  private loaded = 0
  /** The bytes of keys and values that the result may still have. */
  private left = Limits.transactionAnswerBytesMax
  /** The sizes of the values that were put before the present operation, by key. */
  private readonly puts = new Map<string, number>()
  /** The leases that the operations before the present one begin or end. */
  private readonly leases = new Map<LeaseId, boolean>()
  private readonly index: number

  constructor(rows: Rows, index: number) {
    this.rows = rows
    this.index = index
  }

  /** Checks all conditions, before the first change. */
  *choose(transaction: Operation.Transaction): Run<Chosen> {
    let succeeded = true
    for (const condition of transaction.conditions) {
      if (succeeded && !(yield* this.holds(condition))) succeeded = false
    }
    const steps: Array<Chosen["steps"][number]> = []
    for (const step of succeeded ? transaction.success : transaction.failure) {
      steps.push(step._tag === "Transaction" ? yield* this.choose(step) : step)
    }
    return { succeeded, steps }
  }

  private *holds(condition: Operation.Condition): Run<boolean> {
    const found = yield* this.rowsOf(condition)
    if (found.length === 0) return meets(CurrentRow.absent, condition)
    for (const cached of found) {
      const row = condition.target === "value" ? yield* this.whole(cached) : cached.draft
      if (!meets(row, condition)) return false
    }
    return true
  }

  /** The existing keys in the range of an operation, in any order: to sort them costs more than most transactions. */
  private *rowsOf(range: { readonly key: Uint8Array; readonly end: Uint8Array }): Run<Array<Cached>> {
    const { from, to } = KeyScan.boundsOf(range)
    if (range.end.length === 0) {
      const cached = this.rows.met(from)!
      return CurrentRow.exists(cached.draft) ? [cached] : []
    }
    if (from >= to || this.refusal !== undefined) return []
    const isNew = !this.rows.hasRange(from, to)
    if (isNew && !this.rows.takeKnown(from, to)) yield { from, to }
    if (this.rows.isPauseDue()) yield "Pause"
    const found = this.rows.liveIn(from, to)
    if (isNew) this.loaded += found.length
    if (this.loaded <= Limits.deleteKeysMax) return found
    this.refusal = Outcome.rangeTooLarge
    return []
  }

  /** The row with its value. */
  private *whole(cached: Cached): Run<CurrentRow.CurrentRow> {
    if (cached.draft.value !== undefined) return cached.draft
    const need = { cached, row: cached.draft }
    yield need
    return need.row
  }

  /** Loads the rows of all ranges, and refuses a transaction whose result would be too large. */
  *prepare({ steps }: Chosen): Run<void> {
    for (const step of steps) {
      if ("steps" in step) yield* this.prepare(step)
      else if (step._tag === "Grant") this.prepareGrant(step)
      else if (step._tag === "Revoke") yield* this.prepareRevoke(step)
      else if (step._tag === "Range") {
        if (step.end.length > 0) yield* this.rowsOf(step)
        else this.reserve(toText(step.key, 0, step.key.length), step.details)
      } else {
        if (step._tag === "Put" && this.rows.isFull) this.refusal ??= Outcome.noSpace
        const replaced = yield* this.rowsOf(step._tag === "Put" ? { key: step.key, end: noEnd } : step)
        this.changes += step._tag === "Put" ? 1 : replaced.length
        if (step.previous === true) {
          for (const { draft, key } of replaced) this.left -= bytesOf(key, draft.valueBytes)
        }
        if (step._tag === "Put") {
          this.puts.set(toText(step.key, 0, step.key.length), step.value.length)
          if (step.lease !== undefined) this.prepareLease(step.lease)
        }
      }
      if (this.left < 0) this.refusal ??= Outcome.answerTooLarge
    }
  }

  private hasLease(id: LeaseId): boolean {
    return this.leases.get(id) ?? this.rows.leases.get(id) !== undefined
  }

  private prepareLease(id: LeaseId): void {
    if (!this.hasLease(id)) this.refusal ??= Outcome.leaseNotFound
    else if (this.rows.leases.countOf(id) >= Limits.leaseKeysMax) this.refusal ??= Outcome.leaseFull
  }

  private prepareGrant({ id }: Operation.Grant): void {
    if (this.hasLease(id)) this.refusal ??= Outcome.leaseExists
    else if (this.rows.leases.isFull) this.refusal ??= Outcome.leaseFull
    this.leases.set(id, true)
  }

  private *prepareRevoke({ id }: Operation.Revoke): Run<void> {
    if (!this.hasLease(id)) {
      this.refusal ??= Outcome.leaseNotFound
      return
    }
    this.leases.set(id, false)
    const keys = this.rows.leases.keysOf(id)
    this.changes += keys.length
    if (keys.length > 0) yield { keys }
  }

  /** Makes room for a single key. Unlike a range, its result cannot be cut: the key would seem not to exist. */
  private reserve(key: string, { countOnly = false, keysOnly = false }: Operation.RangeDetails = {}): void {
    const { draft } = this.rows.met(key)!
    const put = this.puts.get(key)
    if (countOnly || (put === undefined && !CurrentRow.exists(draft))) return
    this.left -= bytesOf(key, keysOnly ? 0 : put ?? draft.valueBytes)
  }

  *carryOut({ steps, succeeded }: Chosen): Run<Operation.TransactionResult> {
    const results: Array<Operation.StepResult> = []
    for (const step of steps) {
      if ("steps" in step) results.push(yield* this.carryOut(step))
      else if (step._tag === "Put") results.push(yield* this.put(step))
      else if (step._tag === "Grant") results.push(this.grant(step))
      else if (step._tag === "Revoke") results.push(yield* this.revoke(step))
      else if (step._tag === "Delete") results.push(yield* this.remove(step))
      else results.push(yield* this.read(step))
    }
    return { _tag: "Transaction", revision: 0, succeeded, results }
  }

  private grant({ id, ttlMillis }: Operation.Grant): Operation.StepResult {
    const given = Math.max(ttlMillis, Limits.leaseMillisMin)
    this.rows.leases.begin(id, given, this.index)
    return { _tag: "Grant", revision: 0, ttlMillis: given }
  }

  private *revoke({ id }: Operation.Revoke): Run<Operation.StepResult> {
    const keys = this.rows.leases.keysOf(id)
    for (const key of keys) {
      this.rows.removeAt(this.rows.met(key)!, this.next(), this.changes > 1)
      if (this.changed % Limits.stretchRowsMax === 0) yield "Pause"
    }
    this.rows.leases.end(id)
    return { _tag: "Delete", revision: 0, deleted: keys.length }
  }

  private *put(
    { key, lease = 0, previous, ttl, value }: Operation.Step & { readonly _tag: "Put" }
  ): Run<Operation.StepResult> {
    const cached = this.rows.met(toText(key, 0, key.length))!
    const result = previous !== true
      ? {}
      : { previous: CurrentRow.exists(cached.draft) ? Option.some(yield* this.keyValue(cached)) : Option.none() }
    const owner = ttl === undefined ? lease : this.rows.leases.timed(ttl, this.index)
    this.rows.putAt(cached, value, owner, this.next(), this.changes > 1)
    if (ttl !== undefined && this.changes <= Limits.keyTimerChangesMax) {
      this.rows.leases.timedPuts.push({ key: cached.key, revision: this.rows.revision, seconds: ttl, lease: owner })
    }
    return { _tag: "Put", revision: 0, ...result }
  }

  private *remove(step: Operation.Step & { readonly _tag: "Delete" }): Run<Operation.StepResult> {
    const found = inOrder(yield* this.rowsOf(step))
    const previous: Array<Operation.KeyValue> = []
    for (const cached of found) {
      if (step.previous === true) previous.push(yield* this.keyValue(cached))
      this.rows.removeAt(cached, this.next(), this.changes > 1)
      if (this.changed % Limits.stretchRowsMax === 0) yield "Pause"
    }
    return { _tag: "Delete", revision: 0, deleted: found.length, ...step.previous === true ? { previous } : {} }
  }

  /** The sub revision of the next change. The first change begins a new main revision. */
  private next(): number {
    if (this.changed === 0) this.rows.revision++
    return this.changed++
  }

  private *keyValue(cached: Cached): Run<Operation.KeyValue> {
    return Outcome.toKeyValue(fromText(cached.key), yield* this.whole(cached))
  }

  private *read(op: Operation.Range): Run<Operation.StepResult> {
    const details = op.details ?? {}
    const isKey = op.end.length === 0
    const selection = new Selection(op, details, isKey ? Infinity : this.left)
    const any = yield* this.rowsOf(op)
    const found = details.countOnly === true ? any : inOrder(any)
    for (const cached of op.reverse && !selection.isSorted ? found.toReversed() : found) {
      if (!selection.add(cached.key, selection.needsValues ? yield* this.whole(cached) : cached.draft)) break
    }
    selection.sort()
    const kvs: Array<Operation.KeyValue> = []
    for (const { bytes, key, row } of selection.entries) {
      if (!isKey) this.left -= bytes
      const whole = details.keysOnly === true
        ? CurrentRow.withoutValue(row)
        : row.value === undefined
        ? yield* this.whole(this.rows.met(key)!)
        : row
      kvs.push(Outcome.toKeyValue(fromText(key), whole))
    }
    const isCounted = details.count === true || details.countOnly === true
    return {
      _tag: "Range",
      revision: 0,
      kvs,
      more: selection.more,
      ...isCounted ? { count: selection.count } : {}
    }
  }
}

const noEnd = new Uint8Array(0)

const bytesOf = (key: string, valueBytes: number): number => key.length + valueBytes + Limits.keyValueOverheadBytes

const meets = (row: CurrentRow.CurrentRow, { expected, relation, target }: Operation.Condition): boolean => {
  if (typeof expected === "object") {
    if (!CurrentRow.exists(row)) return false
    const value = row.value!
    const text = typeof value === "string" ? value : toText(value, 0, value.length)
    return relates(text, relation, toText(expected, 0, expected.length))
  }
  switch (target) {
    case "version":
      return relates(row.version, relation, expected)
    case "createRevision":
      return relates(row.create, relation, expected)
    case "lease":
      return relates(comparedWith(row.lease, expected), relation, expected)
    default:
      return relates(CurrentRow.exists(row) ? row.main : 0, relation, expected)
  }
}

const relates = <A extends number | bigint | string>(one: A, relation: Operation.Relation, other: A): boolean => {
  switch (relation) {
    case "=":
      return one === other
    case "!=":
      return one !== other
    case "<":
      return one < other
    case ">":
      return one > other
  }
}

const inOrder = (found: Array<Cached>): Array<Cached> => found.sort((a, b) => a.key < b.key ? -1 : 1)
