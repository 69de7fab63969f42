/** Carries out a transaction that changes nothing, at one revision. It needs no entry in the log. */
import type { Operation } from "@dkv/protocol"
import type { StoreMeta } from "../format/StoreMeta.ts"
import * as Limits from "../Limits.ts"
import * as Conditions from "../mvcc/Conditions.ts"
import type { Rows, Work } from "../mvcc/Rows.ts"
import type { Invalid } from "../Types.ts"
import * as RangeRead from "./RangeRead.ts"

type Result = Operation.TransactionResult | Invalid

const tooLarge: Invalid = {
  _tag: "Invalid",
  reason: "AnswerTooLarge",
  message:
    `the keys that the transaction returns have more than ${Limits.transactionAnswerBytesMax} bytes: ask for fewer of them`
}

/** `meta` is the store at the revision of the call. The limits are those of a transaction in the log. */
export function* read(rows: Rows, transaction: Operation.Transaction, meta: StoreMeta): Work<Result> {
  const reads: Array<Read> = []
  const result = yield* choose(rows, transaction, meta.revision, reads)
  if (result === undefined) return RangeRead.lost(meta.revision)
  const { answerBytesMax = Infinity } = transaction
  let left = Math.min(answerBytesMax, Limits.transactionAnswerBytesMax)
  // The result of a single key cannot be cut, so these take their room first.
  for (const { at, op, results } of reads.sort((a, b) => Math.sign(a.op.end.length) - Math.sign(b.op.end.length))) {
    const isKey = op.end.length === 0
    const { bytes, result } = yield* RangeRead.read(
      rows,
      { ...op, isWhole: answerBytesMax < Infinity },
      meta,
      isKey ? Infinity : left
    )
    if (result._tag === "Invalid") return result
    left -= bytes
    const isCut = result.more && (op.limit === 0 || result.kvs.length < op.limit)
    if (answerBytesMax < Infinity ? left < 0 || isCut : left < 0 && isKey) return tooLarge
    results[at] = result
  }
  return result
}

/** A chosen range, and the place for its result. */
interface Read {
  readonly op: Operation.Range
  readonly results: Array<Operation.StepResult>
  readonly at: number
}

/** The result without those of its ranges, which it adds to `reads`. Undefined if a change was lost to damage. */
function* choose(
  rows: Rows,
  { conditions, failure, success }: Operation.Transaction,
  revision: number,
  reads: Array<Read>
): Work<Operation.TransactionResult | undefined> {
  let succeeded: boolean | undefined = true
  for (const condition of conditions) succeeded &&= yield* Conditions.holds(rows, condition, revision)
  if (succeeded === undefined) return undefined
  const results: Array<Operation.StepResult> = []
  for (const [at, step] of (succeeded ? success : failure).entries()) {
    if (step._tag === "Range") reads.push({ op: step, results, at })
    else if (step._tag !== "Transaction") throw new Error("a transaction that changes keys was taken for a read")
    else {
      const inner = yield* choose(rows, step, revision, reads)
      if (inner === undefined) return undefined
      results[at] = inner
    }
  }
  return { _tag: "Transaction", revision, succeeded, results }
}
