/** Makes a batch in progress from a request, and divides one whose results may not fit into one group. */
import { BatchReply, BatchRequest, Operation } from "@dkv/protocol"
import type { Pending } from "./BatchGroup.ts"

type Request = Pick<BatchRequest.Batch, "id" | "operations" | "consistency" | "stamp">

/** `bytes` is the memory of the request. */
export const of = (
  { consistency, id, operations, stamp }: Request,
  bytes: number,
  spans: Pending["spans"]
): Pending => {
  const hasReadingTransactions = stamp === undefined && operations.length > 0 && operations.every(isReadingTransaction)
  let writes = 0
  let effort: BatchRequest.Effort = "key"
  let answerBytes = 0
  let answerBytesOfOne = 0
  for (let i = 0; i < operations.length; i++) {
    const operation = operations[i]!
    if (hasReadingTransactions && operation._tag === "Transaction") {
      if (effort !== "scan") effort = BatchRequest.effortOfTransaction(operation)
    } else if (operation._tag !== "Range") writes++
    else if (operation.end.length > 0 && effort !== "scan") effort = BatchRequest.effortOf(operation)
    if (operation._tag !== "Transaction") continue
    const bound = BatchReply.answerBound(operation)
    answerBytes += bound
    answerBytesOfOne = Math.max(answerBytesOfOne, bound)
  }
  const groups = (writes > 0 ? 1 : 0) + (operations.length > writes ? 1 : 0)
  const results: Array<Operation.Result> = []
  return {
    id,
    operations,
    consistency,
    stamp,
    bytes,
    writes,
    hasReadingTransactions,
    effort,
    answerBytes,
    answerBytesOfOne,
    results,
    spans,
    groups
  }
}

const isReadingTransaction = (operation: Operation.Operation): boolean =>
  operation._tag === "Transaction" && Operation.onlyReads(operation)

/** One part for each operation. From now on, `groups` of the batch counts its parts. */
export const divide = (pending: Pending): ReadonlyArray<Pending> => {
  const { consistency, id, operations, spans, stamp } = pending
  const runs = stamp?.runs.flatMap(({ count, sequence }) =>
    Array.from({ length: count }, (_, at): Operation.Run => ({ sequence: sequence + at, count: 1 }))
  )
  pending.groups = operations.length
  return operations.map((operation, at) => {
    const own = operation._tag === "Range" ? undefined : stamp && { ...stamp, runs: runs!.splice(0, 1) }
    const span = spans?.get(at)
    const request = { id, operations: [operation], consistency, stamp: own }
    return {
      ...of(request, BatchRequest.operationBytes(operation), span && new Map([[0, span]])),
      whole: { pending, at }
    }
  })
}
