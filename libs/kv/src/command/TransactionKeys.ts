/** The keys that a transaction may use, before its conditions are known. */
import type { Operation } from "@dkv/protocol"
import { toText } from "../format/Bytes.ts"
import type { LeaseId } from "../format/LeaseId.ts"
import { boundsOf } from "../format/KeyRange.ts"

/** The single keys that the transaction may use. Their rows have to be in memory before it runs. */
export const keysOf = (transaction: Operation.Transaction): ReadonlyArray<string> => {
  const keys: Array<string> = []
  const add = ({ key }: { readonly key: Uint8Array }) => keys.push(toText(key, 0, key.length))
  const addAll = ({ conditions, failure, success }: Operation.Transaction): void => {
    for (const condition of conditions) if (condition.end.length === 0) add(condition)
    for (const step of [...success, ...failure]) {
      if (step._tag === "Transaction") addAll(step)
      else if (step._tag === "Grant" || step._tag === "Revoke") continue
      else if (step._tag === "Put" || step.end.length === 0) add(step)
    }
  }
  addAll(transaction)
  return keys
}

/** The number of keys of ranges and leases that are known to have few. */
export interface Small {
  readonly range: (from: string, to: string) => number | undefined
  readonly lease: (id: LeaseId) => number | undefined
}

const nothing: Small = { range: () => undefined, lease: () => undefined }

/** The most rows that it needs besides those of its single keys. Infinite if that is not known. */
export const rowsIn = ({ conditions, failure, success }: Operation.Transaction, small: Small = nothing): number => {
  let rows = 0
  const add = (range: { readonly key: Uint8Array; readonly end: Uint8Array }): void => {
    if (range.end.length === 0) return
    const { from, to } = boundsOf(range)
    rows += small.range(from, to) ?? Infinity
  }
  for (const condition of conditions) add(condition)
  for (const step of [...success, ...failure]) {
    if (step._tag === "Transaction") rows += rowsIn(step, small)
    else if (step._tag === "Revoke") rows += small.lease(step.id) ?? Infinity
    else if ("end" in step) add(step)
  }
  return rows
}
