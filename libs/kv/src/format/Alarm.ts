/**
 * An alarm, as in etcd (`server/etcdserver/api/v3alarm`): an operator or a tool raises it, and it stays until it is
 * disarmed. It acts on the whole cluster, whichever member it names.
 *
 * - `NoSpace` stops puts.
 * - `Corrupt` stops puts and compaction. So the history keeps everything that is deleted meanwhile.
 *
 * Reads, deletes and the ends of leases go on. Layout: kind u8, member id u64.
 */
import type { MemberId } from "@dkv/raft"
import type { Alarm } from "../Types.ts"

/** *Replicated.* The most alarms that can be raised at a time. */
export const raisedMax = 64

/** The position of a kind, plus 1, is stored. */
export const kinds: ReadonlyArray<Alarm["kind"]> = ["NoSpace", "Corrupt"]

export type { Alarm }

/** The member of an alarm that is about the whole cluster. */
export const noMember: MemberId = "0000000000000000"

export const bytes = 9

export const isValid = ({ kind, member }: Alarm): boolean => kinds.includes(kind) && /^[0-9a-f]{16}$/.test(member)

export const equals = (one: Alarm, other: Alarm): boolean => one.kind === other.kind && one.member === other.member

export const put = (target: Uint8Array, offset: number, { kind, member }: Alarm): void => {
  target[offset] = kinds.indexOf(kind) + 1
  new DataView(target.buffer, target.byteOffset).setBigUint64(offset + 1, BigInt(`0x${member}`))
}

/** Undefined if the kind is unknown. */
export const get = (source: Uint8Array, offset: number): Alarm | undefined => {
  const kind = kinds[source[offset]! - 1]
  const id = new DataView(source.buffer, source.byteOffset).getBigUint64(offset + 1)
  return kind === undefined ? undefined : { kind, member: id.toString(16).padStart(16, "0") }
}
