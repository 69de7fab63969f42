/**
 * Where a right on keys is checked: whether the rights of a user are enough for an operation. Everything that it may do
 * counts: all conditions and both branches of a transaction, those within it, previous values, and the keys of leases.
 *
 * Reads (`Kv`) and watches (`WatchStream`) use these checks. Writes use them twice: before they are proposed
 * (`Proposals`), and when they are applied (`BatchApplier`), because rights may change in between.
 */
import { LeaseId, type Operation } from "@dkv/protocol"
import { toText } from "../format/Bytes.ts"
import * as Command from "../command/Command.ts"
import type { RangeOp, WriteOp } from "../Types.ts"
import * as Layout from "../format/Layout.ts"
import type { LeaseDraft } from "../lease/LeaseTable.ts"
import type { SortedSet } from "../lease/SortedSet.ts"
import type { Rights } from "../users/Rights.ts"
import { boundsOf, endOfKeys, type Range } from "../format/KeyRange.ts"

/** The keys of a lease. Undefined if there is no such lease. */
export type KeysOf = (lease: LeaseId.LeaseId) => SortedSet<string> | undefined

export const range = (rights: Rights, op: Pick<RangeOp, "key" | "end">): boolean => rights.mayRead(boundsOf(op))

const noEnd = new Uint8Array(0)

export const write = (rights: Rights, op: WriteOp): boolean => {
  const bounds = boundsOf({ key: op.key, end: op._tag === "Delete" ? op.end : noEnd })
  // A comparison that fails returns the present key.
  const reads = op._tag === "CompareAndSwap" || op._tag === "CompareAndDelete"
  return rights.mayWrite(bounds) && (!reads || rights.mayRead(bounds))
}

export const transaction = (rights: Rights, op: Operation.Transaction, keysOf: KeysOf): boolean =>
  allows(rights, op, (id) => {
    const keys = keysOf(LeaseId.normal(id))
    return keys === undefined || rights.mayWriteAll(keys)
  })

/** The same while a batch is applied. */
export const applied = (rights: Rights, op: Operation.Transaction, leases: LeaseDraft): boolean =>
  allows(rights, op, (id) => leases.keysMeet(id, (keys, isLeftOut) => rights.mayWriteAll(keys, isLeftOut)))

/** `mayUse` returns whether the user may write all keys of a lease. */
const allows = (
  rights: Rights,
  { conditions, failure, success }: Operation.Transaction,
  mayUse: (lease: LeaseId.LeaseId) => boolean
): boolean => {
  if (rights.isRoot) return true
  const step = (op: Operation.Step): boolean => {
    switch (op._tag) {
      case "Transaction":
        return allows(rights, op, mayUse)
      case "Range":
        return range(rights, op)
      case "Grant":
        return true
      case "Revoke":
        return mayUse(op.id)
      default: {
        if (!write(rights, op)) return false
        // The key would end with those of others, or keep them.
        if (op._tag === "Put" && op.lease !== undefined && !mayUse(op.lease)) return false
        const bounds = boundsOf({ key: op.key, end: op._tag === "Delete" ? op.end : noEnd })
        const reads = op.previous === true || (op._tag === "Put" && op.increment !== undefined)
        return !reads || rights.mayRead(bounds)
      }
    }
  }
  return conditions.every((condition) => range(rights, condition)) && success.every(step) && failure.every(step)
}

/** Whether the transaction begins, ends or uses leases, whose keys may change until it is applied. */
export const usesLeases = ({ failure, success }: Operation.Transaction): boolean =>
  [...success, ...failure].some((step) =>
    step._tag === "Transaction"
      ? usesLeases(step)
      : step._tag === "Revoke" || (step._tag === "Put" && step.lease !== undefined)
  )

/** The same as `write`, for a valid command with one operation. */
export const command = (rights: Rights, data: Uint8Array): boolean => {
  if (rights.isRoot) return true
  const keyEnd = Command.keyEnd(data)
  const from = toText(data, Command.keyStart(data), keyEnd)
  let bounds: Range = { from, to: `${from}\0` }
  if (Command.deletesRange(data, 0)) {
    const end = data.subarray(keyEnd)
    bounds = { from, to: Layout.isUnbounded(end) ? endOfKeys : toText(end, 0, end.length) }
  }
  const reads = data[0] === Command.tag.compareAndSwap || data[0] === Command.tag.compareAndDelete
  return rights.mayWrite(bounds) && (!reads || rights.mayRead(bounds))
}
