/** Changes one key if it has one of some revisions. The check and the change are one command in the log. */
import { Bytes, Operation } from "@dkv/protocol"

/** A set of mod revisions: those that are `listed`, or with `isInverted` all others. A missing key has 0. */
export interface Revisions {
  readonly listed: ReadonlyArray<number>
  readonly isInverted: boolean
}

export interface Changed {
  readonly revision: number
  readonly deleted: number
}

export const operationOf = (change: Operation.Change, allowed: Revisions): Operation.Write | Operation.Transaction =>
  (Operation.isPlain(change) ? asWrite(change, allowed) : undefined) ?? asTransaction(change, allowed)

/** Undefined if the key has another revision. */
export const changedOf = (
  change: Operation.Change,
  { listed }: Revisions,
  result: Operation.PutResult | Operation.DeleteResult | Operation.ComparedResult | Operation.TransactionResult
): Changed | undefined => {
  const { revision } = result
  if (result._tag === "Compared") {
    return result.succeeded ? { revision, deleted: change._tag === "Delete" && listed[0] !== 0 ? 1 : 0 } : undefined
  }
  const done = result._tag === "Transaction" ? result.results[0] : result
  return done && { revision, deleted: done._tag === "Delete" ? done.deleted : 0 }
}

const asWrite = (change: Operation.Change, { isInverted, listed }: Revisions): Operation.Write | undefined => {
  if (isInverted) return listed.length === 0 ? change : undefined
  if (listed.length !== 1) return undefined
  const compared = { key: change.key, expected: listed[0]! }
  return change._tag === "Put"
    ? { _tag: "CompareAndSwap", ...compared, value: change.value }
    : { _tag: "CompareAndDelete", ...compared }
}

/** A transaction has no "or". So it tests for none of the listed revisions, and its other branch means one of them. */
const asTransaction = (change: Operation.Change, { isInverted, listed }: Revisions): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: listed.map((expected) => ({
    key: change.key,
    end: Bytes.empty,
    target: "modRevision",
    relation: "!=",
    expected
  })),
  success: isInverted ? [change] : [],
  failure: isInverted ? [] : [change]
})
