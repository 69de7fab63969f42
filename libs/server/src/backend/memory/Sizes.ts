/** The memory that operations and results take, roughly. It is more than they take in the log. */
import type { Operation } from "@dkv/protocol"
import * as Limits from "../../Limits.ts"

const overhead = Limits.operationOverheadBytes

const sum = <A>(all: ReadonlyArray<A>, sizeOf: (one: A) => number): number =>
  all.reduce((bytes, one) => bytes + overhead + sizeOf(one), 0)

export const ofOperation = (operation: Operation.Operation | Operation.Step): number => {
  if (operation._tag === "Grant" || operation._tag === "Revoke") return 0
  if (operation._tag === "Transaction") {
    const { conditions, failure, success } = operation
    return sum(conditions, ofCondition) + sum(success, ofOperation) + sum(failure, ofOperation)
  }
  return operation.key.length + ("value" in operation ? operation.value.length : 0) +
    ("end" in operation ? operation.end.length : 0)
}

const ofCondition = ({ end, expected, key }: Operation.Condition): number =>
  key.length + end.length + (typeof expected === "object" ? expected.length : 0)

export const ofKeys = (kvs: ReadonlyArray<Operation.KeyValue>): number =>
  sum(kvs, ({ key, value }) => key.length + value.length)

/** Only ranges count, and keys that were deleted. */
export const ofResult = (result: Operation.StepResult | Operation.ComparedResult): number =>
  result._tag === "Range"
    ? ofKeys(result.kvs)
    : result._tag === "Transaction"
    ? sum(result.results, ofResult)
    : result._tag === "Delete"
    ? ofKeys(result.previous ?? [])
    : 0
