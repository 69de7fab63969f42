/** Carries out a transaction within a batch of commands. Everything that can refuse it is decided before (`TransactionPlan`). */
import type { Operation } from "@dkv/protocol"
import { Option } from "effect"
import * as Outcome from "../command/Outcome.ts"
import { fromText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { boundsOf } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import * as RangeScan from "../mvcc/RangeScan.ts"
import type { Work } from "../mvcc/Rows.ts"
import * as Selection from "../mvcc/Selection.ts"
import * as Values from "../mvcc/Values.ts"
import type { Draft, DraftKey } from "./Draft.ts"
import * as Removal from "./Removal.ts"
import { type Chosen, type Delete, oldRevisionOf, Plan, type Put } from "./TransactionPlan.ts"

/** Returns the outcome. `index` is the log index of the command, and `isLast` is true if it ends its batch. */
export function* run(
  draft: Draft,
  transaction: Operation.Transaction,
  index: number,
  isLast: boolean
): Work<Uint8Array> {
  const plan = new Plan(draft, transaction.overdraft)
  const chosen = yield* plan.choose(transaction)
  yield* plan.check(chosen)
  if (plan.refusal !== undefined) return plan.refusal
  const { answerBytesMax } = transaction
  if (answerBytesMax !== undefined && !(yield* plan.fits(answerBytesMax))) return Outcome.answerTooLarge
  const run = new Run(draft, plan, index, isLast)
  const { results, succeeded } = yield* run.carryOut(chosen)
  if (run.lacksResult) return Outcome.withoutResult
  return Outcome.transaction({ _tag: "Transaction", revision: draft.revision, succeeded, results })
}

class Run {
  /** A read of an old revision has failed. */
  lacksResult = false
  private readonly draft: Draft
  private readonly plan: Plan
  private readonly index: number
  private readonly endsBatch: boolean
  /** The keys that it has changed, and how many of them were puts. */
  private changed = 0
  private puts = 0
  /** The bytes of keys and values that the results of ranges may still have. */
  private left: number

  constructor(draft: Draft, plan: Plan, index: number, endsBatch: boolean) {
    this.draft = draft
    this.plan = plan
    this.index = index
    this.endsBatch = endsBatch
    this.left = plan.left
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

  private put({ keepLease, lease = 0, ttl }: Put): Extract<Operation.StepResult, { readonly _tag: "Put" }> {
    const { draft, plan: { changes, puts } } = this
    const { one, sum, value } = puts[this.puts++]!
    const owner = keepLease === true ? one.draft.lease : ttl === undefined ? lease : draft.leases.timed(ttl, this.index)
    draft.put(one, value, owner, this.next(1), changes > 1)
    if (ttl !== undefined && changes <= Limits.keyTimerChangesMax) {
      draft.leases.timedPuts.push({ key: one.key, revision: draft.revision, seconds: ttl, lease: owner })
    }
    return sum === undefined ? { _tag: "Put", revision: 0 } : { _tag: "Put", revision: 0, sum }
  }

  private *replace(step: Put): Work<Operation.StepResult> {
    const one = this.plan.keyOf(step)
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
      : [this.plan.keyOf(step)].filter((one) => CurrentRow.exists(one.draft))
    const previous = step.previous === true ? { previous: yield* this.keyValues(keys) } : {}
    yield* draft.removeAll(keys, this.next(keys.length), this.plan.changes > 1)
    return { _tag: "Delete", revision: 0, deleted: keys.length, ...previous }
  }

  private *removeMany(step: Delete | Operation.Revoke, count: number): Work<Operation.DeleteResult> {
    const keysMax = this.draft.keysMaxOf(count, this.endsBatch && step === this.plan.last)
    yield* Removal.run(this.draft, { step, sub: this.next(count) }, this.plan.changes > 1 || count > 1, keysMax)
    return { _tag: "Delete", revision: 0, deleted: count }
  }

  private grant({ id, ttlMillis }: Operation.Grant): Operation.StepResult {
    const given = Math.max(ttlMillis, Limits.leaseMillisMin)
    this.draft.leases.begin(id, given, this.index)
    return { _tag: "Grant", revision: 0, ttlMillis: given }
  }

  private *read(op: Operation.Range): Work<Operation.StepResult> {
    const revision = oldRevisionOf(op)
    if (op.end.length === 0 && op.details === undefined) {
      const one = this.plan.keyOf(op)
      const kvs = yield* this.keyValues(CurrentRow.exists(one.draft) ? [one] : [])
      return { _tag: "Range", revision: 0, kvs, more: false }
    }
    const hasRoom = op.end.length === 0 && revision === undefined
    const read = yield* Selection.read(
      this.draft.rows,
      op,
      revision ?? RangeScan.present,
      hasRoom ? Infinity : this.left
    )
    // A single key that is cut off would seem not to exist.
    if (read === undefined || (op.end.length === 0 && read.result.more)) this.lacksResult = true
    if (!hasRoom) this.left -= read?.bytes ?? 0
    return read?.result ?? { _tag: "Range", revision: 0, kvs: [], more: true }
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
