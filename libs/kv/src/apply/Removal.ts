/**
 * Deletes the keys of a range or of a lease. If they are very many, the batch deletes only the first slice, and stores a row
 * that says what is left. Further slices follow in writes of their own, with the same revision, so the memory does not grow
 * with the number of keys. The store is closed for reads and commands until the last one. After a crash it finds that row,
 * and goes on.
 *
 * All members get the same revision, changes and result, whether they use slices or not.
 *
 * Layout of the row: the next sub revision u32, then a transaction with the one step that deletes the rest (`Command`).
 */
import * as Command from "../command/Command.ts"
import { fromText, getUint32, putUint32 } from "../format/Bytes.ts"
import { boundsOf } from "../format/KeyRange.ts"
import type { Work } from "../mvcc/Rows.ts"
import type { Draft, Removal } from "./Draft.ts"

export const rowKey: Uint8Array = fromText("Mremoval")

/**
 * Deletes the keys in the present revision of the draft. If there are `keysMax` or more, it deletes that many, and sets
 * `draft.removal` to the rest.
 */
export function* run(draft: Draft, { step, sub }: Removal, ofMany: boolean, keysMax: number): Work<void> {
  const keys = step._tag === "Delete"
    ? yield* draft.useAll(boundsOf(step), keysMax)
    : draft.leases.keysOf(step.id, keysMax).map((key) => draft.use(key))
  if (draft.needsLoad) yield* draft.load()
  yield* draft.removeAll(keys, sub, ofMany)
  if (keys.length === keysMax) {
    const rest = step._tag === "Delete" ? { _tag: step._tag, key: fromText(keys.at(-1)!.key), end: step.end } : step
    draft.removal = { step: rest, sub: sub + keys.length }
  } else if (step._tag === "Revoke") draft.leases.end(step.id)
}

export const encode = ({ step, sub }: Removal): Uint8Array => {
  const prefix = new Uint8Array(4)
  putUint32(prefix, 0, sub)
  return Command.encodeTransaction({ _tag: "Transaction", conditions: [], success: [step], failure: [] }, prefix)
}

/** Undefined if the row is not valid. */
export const decode = (row: Uint8Array): Removal | undefined => {
  const step = Command.transactionOf(row.subarray(4))?.success[0]
  return step?._tag === "Delete" || step?._tag === "Revoke" ? { step, sub: getUint32(row, 0) } : undefined
}
