/** The commands by which the leader ends leases, moves the store's clock, and notes how much time leases have left. */
import type { Operation } from "@dkv/protocol"
import type { Entry } from "@dkv/raft"
import { getUint64 } from "../format/Bytes.ts"
import { tag } from "./Command.ts"
import { isTimed, type LeaseDraft, secondOf } from "../lease/LeaseTable.ts"

/** Whether the command is one of these. */
export const is = (data: Uint8Array): boolean => data[0]! >= tag.expire && data[0]! <= tag.checkpoint

export const isValid = (data: Uint8Array): boolean =>
  data[0] === tag.expire
    ? data.length === 25
    : data[0] === tag.clock
    ? data.length === 17
    : data.length >= 9 && (data.length - 9) % 24 === 0

/** Carries out a valid command. Returns the transaction that ends a lease, if there is one to end. */
export const run = (leases: LeaseDraft, { data, term }: Entry.Entry): Operation.Transaction | undefined => {
  if (getUint64(data, 1) !== term) return undefined
  if (data[0] === tag.clock) leases.clock = Math.max(leases.clock, getUint64(data, 9))
  else if (data[0] === tag.checkpoint) {
    for (let at = 9; at < data.length; at += 24) {
      const id = getUint64(data, at)
      if (leases.get(id)?.index === getUint64(data, at + 8)) leases.checkpoint(id, getUint64(data, at + 16))
    }
  } else {
    const id = getUint64(data, 9)
    const isOver = leases.get(id)?.index === getUint64(data, 17) && (!isTimed(id) || secondOf(id) <= leases.clock)
    return isOver ? { _tag: "Transaction", conditions: [], success: [{ _tag: "Revoke", id }], failure: [] } : undefined
  }
  return undefined
}
