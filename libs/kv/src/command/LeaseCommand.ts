/** The commands by which the leader ends leases, moves the store's clock, and notes how much time leases have left. */
import type { Operation } from "@dkv/protocol"
import type { Entry } from "@dkv/raft"
import { getUint64 } from "../format/Bytes.ts"
import * as LeaseId from "../format/LeaseId.ts"
import { tag } from "./Command.ts"
import { isTimed, type LeaseDraft, secondOf } from "../lease/LeaseTable.ts"

/** Whether the command is one of these. */
export const is = (data: Uint8Array): boolean => data[0]! >= tag.expire && data[0]! <= tag.checkpoint

export const isValid = (data: Uint8Array): boolean => {
  if (data[0] === tag.clock) return data.length === 17
  if (data[0] === tag.expire) return data.length === LeaseId.markedEnd(data, 9) + 8
  let end = 9
  while (end < data.length) end = LeaseId.markedEnd(data, end) + 16
  return end === data.length
}

/** Carries out a valid command. Returns the transaction that ends a lease, if there is one to end. */
export const run = (leases: LeaseDraft, { data, term }: Entry.Entry): Operation.Transaction | undefined => {
  if (getUint64(data, 1) !== term) return undefined
  if (data[0] === tag.clock) leases.clock = Math.max(leases.clock, getUint64(data, 9))
  else if (data[0] === tag.checkpoint) {
    for (let at = 9; at < data.length; at += 16) {
      const id = LeaseId.getMarked(data, at)
      at = LeaseId.markedEnd(data, at)
      if (leases.get(id)?.index === getUint64(data, at)) leases.checkpoint(id, getUint64(data, at + 8))
    }
  } else {
    const id = LeaseId.getMarked(data, 9)
    const isOver = leases.get(id)?.index === getUint64(data, data.length - 8) &&
      (!isTimed(id) || secondOf(id) <= leases.clock)
    return isOver ? { _tag: "Transaction", conditions: [], success: [{ _tag: "Revoke", id }], failure: [] } : undefined
  }
  return undefined
}
