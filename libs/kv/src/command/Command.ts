/**
 * A write in the log. The first byte is the tag of the command and its layout. A new layout gets a new tag. A member
 * that does not know a tag answers `Unsupported`, like all members of its version.
 *
 * Layouts (integers big-endian; `rest` extends to the end):
 *
 * - 1 put: key length u32, key, value rest
 * - 2 delete: key length u32, key, end rest
 * - 3 compare and swap: expected u64, key length u32, key, value rest
 * - 4 compare and delete: expected u64, key rest
 * - 5 transaction, from cluster level 2 on: see `TransactionCodec` of @dkv/protocol
 * - 6 compaction, from cluster level 2 on: revision u64, `Space.written` at that revision u64, or 0 if it is not known
 * - 7 history to keep, from cluster level 2 on: milliseconds u64, revisions u64; 0 for no limit
 * - 8 skip revisions, from cluster level 2 on: their number u64
 * - 9 limit of the store's size, from cluster level 2 on: bytes u64; 0 for no limit
 * - 10 begin to count the store's size, from cluster level 2 on
 * - 11 end of that, from cluster level 2 on: the revision at which it began u64, the size of all keys then u64
 * - 12 end of a lease whose time is over, from cluster level 2 on: term of the leader u64, id u64, its `Terms.index`
 *   u64
 * - 13 the store's clock, from cluster level 2 on: term of the leader u64, seconds u64
 * - 14 checkpoint of leases, from cluster level 2 on: term of the leader u64, then for each its id u64, its
 *   `Terms.index` u64, and the milliseconds left u64. Here and in 12, a wide id is as in `LeaseId.putMarked`
 *
 * - 15 the writer of the command that follows it: see `CallerPrefix`
 * - 16 change of users, roles or logins, from cluster level 2 on: see `AccessChange`
 * - 32 raise an alarm, 33 disarm it, from cluster level 3 on: see `Alarm`
 *
 * Those of the leader (12 to 14) are without effect if their entry has another term. So a delayed one cannot act on what a later leader
 * has decided.
 */
import { Bytes, TransactionCodec } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import * as Alarm from "../format/Alarm.ts"
import { copy, getUint32, getUint64, putUint32, putUint64 } from "../format/Bytes.ts"
import * as LeaseId from "../format/LeaseId.ts"
import type { KeptHistory, WriteOp } from "../Types.ts"
import * as Limits from "../Limits.ts"

export const tag = {
  put: 1,
  delete: 2,
  compareAndSwap: 3,
  compareAndDelete: 4,
  transaction: 5,
  compact: 6,
  keepHistory: 7,
  skip: 8,
  limitSpace: 9,
  beginCount: 10,
  endCount: 11,
  expire: 12,
  clock: 13,
  checkpoint: 14,
  access: 16,
  raiseAlarm: 32,
  disarm: 33
} as const

/** An error in the command itself, decided by its bytes alone. */
export type Fault = "Malformed" | "Unsupported"

export const encode = (op: WriteOp): Uint8Array => {
  const bytes = new Uint8Array(bytesOf(op))
  put(bytes, op)
  return bytes
}

/** Encodes the commands of a group into one buffer, each with `prefix` before it. */
export const encodeAll = (
  ops: ReadonlyArray<WriteOp>,
  prefix: Uint8Array = Bytes.empty
): ReadonlyArray<Uint8Array> => {
  let length = ops.length * prefix.length
  for (const op of ops) length += bytesOf(op)
  const bytes = new Uint8Array(length)
  let end = 0
  return ops.map((op) => {
    const start = end
    end += prefix.length + bytesOf(op)
    if (prefix.length === 0) {
      const command = bytes.subarray(start, end)
      put(command, op)
      return command
    }
    copy(bytes, start, prefix, 0, prefix.length)
    put(bytes.subarray(start + prefix.length, end), op)
    return bytes.subarray(start, end)
  })
}

export const encodeTransaction = (
  transaction: Operation.Transaction,
  prefix: Uint8Array = Bytes.empty
): Uint8Array => {
  const writer = new Bytes.Writer(prefix.length + 1 + TransactionCodec.bytesOf(transaction))
  writer.put(prefix)
  writer.uint8(tag.transaction)
  TransactionCodec.write(writer, transaction)
  return writer.bytes
}

/** A command that consists of numbers, and perhaps of wide ids of leases. */
const encodeNumbers = (first: number, ...numbers: ReadonlyArray<LeaseId.LeaseId>): Uint8Array => {
  const bytes = new Uint8Array(numbers.reduce<number>((length, number) => length + LeaseId.markedBytes(number), 1))
  bytes[0] = first
  let offset = 1
  for (const number of numbers) offset = LeaseId.putMarked(bytes, offset, number)
  return bytes
}

export const encodeCompaction = (revision: number, written = 0): Uint8Array =>
  encodeNumbers(tag.compact, revision, written)

export const encodeSpaceLimit = (bytesMax: number): Uint8Array => encodeNumbers(tag.limitSpace, bytesMax)

/** Raises or disarms a valid alarm. */
export const encodeAlarm = (alarm: Alarm.Alarm, isRaised: boolean): Uint8Array => {
  const bytes = new Uint8Array(1 + Alarm.bytes)
  bytes[0] = isRaised ? tag.raiseAlarm : tag.disarm
  Alarm.put(bytes, 1, alarm)
  return bytes
}

/** Ends the lease that began with the command at `index`. */
export const encodeExpiry = (term: number, id: LeaseId.LeaseId, index: number): Uint8Array =>
  encodeNumbers(tag.expire, term, id, index)

export const encodeClock = (term: number, seconds: number): Uint8Array => encodeNumbers(tag.clock, term, seconds)

export const encodeCheckpoint = (
  term: number,
  leases: ReadonlyArray<{ readonly id: LeaseId.LeaseId; readonly index: number; readonly leftMillis: number }>
): Uint8Array =>
  encodeNumbers(tag.checkpoint, term, ...leases.flatMap(({ id, index, leftMillis }) => [id, index, leftMillis]))

export const beginCount: Uint8Array = encodeNumbers(tag.beginCount)

export const encodeEndOfCount = (since: number, live: number): Uint8Array => encodeNumbers(tag.endCount, since, live)

/**
 * The store's revision grows by `revisions`, and all before it counts as compacted. For a store that has lost its last
 * changes, or takes the place of another one: revisions that clients have seen there never come back with other content.
 */
export const encodeSkip = (revisions: number): Uint8Array => encodeNumbers(tag.skip, revisions)

/** The number of revisions that a command skips; 0 for all other commands. */
export const skippedBy = (data: Uint8Array): number =>
  data[0] === tag.skip && data.length === 9 ? getUint64(data, 1) : 0

export const encodeHistory = ({ millis, revisions }: KeptHistory): Uint8Array =>
  encodeNumbers(tag.keepHistory, millis, revisions)

/** The transaction in a command with this tag. Undefined if it is malformed. */
export const transactionOf = (data: Uint8Array): Operation.Transaction | undefined => {
  const reader = new Bytes.Reader(data)
  reader.uint8()
  const transaction = TransactionCodec.read(reader)
  return transaction === undefined || reader.failed || reader.remaining > 0 || !hasValidKeys(transaction)
    ? undefined
    : transaction
}

const hasValidKeys = ({ conditions, failure, success }: Operation.Transaction): boolean =>
  conditions.every(hasValidKey) && success.every(isValidStep) && failure.every(isValidStep)

const isValidStep = (step: Operation.Step): boolean =>
  step._tag === "Transaction"
    ? hasValidKeys(step)
    : step._tag === "Grant" || step._tag === "Revoke" || hasValidKey(step)

const hasValidKey = ({ key }: { readonly key: Uint8Array }): boolean =>
  key.length > 0 && key.length <= Limits.commandKeyBytesMax

const bytesOf = (op: WriteOp): number => {
  switch (op._tag) {
    case "Put":
      return 5 + op.key.length + op.value.length
    case "Delete":
      return 5 + op.key.length + op.end.length
    case "CompareAndSwap":
      return 13 + op.key.length + op.value.length
    case "CompareAndDelete":
      return 9 + op.key.length
  }
}

const put = (target: Uint8Array, op: WriteOp): void => {
  switch (op._tag) {
    case "Put":
      return putKeyAndRest(target, tag.put, 1, op.key, op.value)
    case "Delete":
      return putKeyAndRest(target, tag.delete, 1, op.key, op.end)
    case "CompareAndSwap":
      putUint64(target, 1, op.expected)
      return putKeyAndRest(target, tag.compareAndSwap, 9, op.key, op.value)
    case "CompareAndDelete":
      target[0] = tag.compareAndDelete
      putUint64(target, 1, op.expected)
      copy(target, 9, op.key, 0, op.key.length)
  }
}

const putKeyAndRest = (
  target: Uint8Array,
  first: number,
  offset: number,
  key: Uint8Array,
  rest: Uint8Array
): void => {
  target[0] = first
  putUint32(target, offset, key.length)
  copy(target, offset + 4, key, 0, key.length)
  copy(target, offset + 4 + key.length, rest, 0, rest.length)
}

/** Offset of the key length in a command with this tag; key and rest follow. */
export const keyLengthOffset = (first: number): number => first === tag.compareAndSwap ? 9 : 1

/** Offset of the key in a valid command. */
export const keyStart = (data: Uint8Array): number =>
  data[0] === tag.compareAndDelete ? 9 : keyLengthOffset(data[0]!) + 4

/** End of the key in a valid command; value or end follow. */
export const keyEnd = (data: Uint8Array): number => {
  if (data[0] === tag.compareAndDelete) return data.length
  const offset = keyLengthOffset(data[0]!)
  return offset + 4 + getUint32(data, offset)
}

/**
 * Whether the command in `data` from `start` on deletes a range of keys. The result for an invalid command has no
 * meaning.
 */
export const deletesRange = (data: Uint8Array, start: number): boolean =>
  data[start] === tag.delete && start + 5 + getUint32(data, start + 1) < data.length

/**
 * Whether a valid command is a comparison that fails: it expects another mod revision than `main`, which is 0 if there
 * is no such key.
 */
export const fails = (data: Uint8Array, main: number): boolean =>
  (data[0] === tag.compareAndSwap || data[0] === tag.compareAndDelete) && getUint64(data, 1) !== main

/** Checks a command. Undefined if it is valid, so that the functions above may be used on it. */
export const fault = (data: Uint8Array): Fault | undefined => {
  const first = data[0]
  switch (first) {
    case undefined:
      return "Malformed"
    case tag.put:
    case tag.delete:
    case tag.compareAndSwap: {
      const offset = keyLengthOffset(first)
      return data.length < offset + 5 ? "Malformed" : keyFault(data, offset + 4, getUint32(data, offset))
    }
    case tag.compareAndDelete:
      return data.length < 10 ? "Malformed" : keyFault(data, 9, data.length - 9)
    default:
      return "Unsupported"
  }
}

const keyFault = (data: Uint8Array, start: number, length: number): Fault | undefined =>
  length === 0 || length > Limits.commandKeyBytesMax || start + length > data.length ? "Malformed" : undefined
