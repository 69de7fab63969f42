/** The id of a lease in rows and in memory, always in its normal form (`LeaseId` of @dkv/protocol). 0 means no lease. */
import { LeaseId as Wire, Limits } from "@dkv/protocol"
import { getUint32, getUint64, type Numbers, putNumber, putUint32, putUint64 } from "./Bytes.ts"

export type LeaseId = Wire.LeaseId

/** Writes 8 bytes: u64, or i64 for a wide id. The caller notes in a flag which one it is. */
export const put = (target: Uint8Array, offset: number, id: LeaseId): void => {
  if (typeof id === "number") return putUint64(target, offset, id)
  putUint32(target, offset, Number(id >> 32n))
  putUint32(target, offset + 4, Number(BigInt.asUintN(32, id)))
}

export const get = (bytes: Uint8Array, offset: number, isWide: boolean): LeaseId =>
  isWide ? join(getUint32(bytes, offset), getUint32(bytes, offset + 4)) : getUint64(bytes, offset)

/** Reads what `put` has written. */
export const next = (numbers: Numbers, isWide: boolean): LeaseId =>
  isWide ? join(nextUint32(numbers), nextUint32(numbers)) : numbers.uint64()

const nextUint32 = (numbers: Numbers): number =>
  ((numbers.byte() << 24) | (numbers.byte() << 16) | (numbers.byte() << 8) | numbers.byte()) >>> 0

const join = (high: number, low: number): bigint => (BigInt(high | 0) << 32n) | BigInt(low)

/** The first byte of a number is always 0. */
const markOfWide = 1

/** Writes an id where there are no flags: a wide one has a mark before it. Returns the offset after it. */
export const putMarked = (target: Uint8Array, offset: number, id: LeaseId): number => {
  const end = offset + markedBytes(id)
  target[offset] = markOfWide
  put(target, end - 8, id)
  return end
}

export const getMarked = (bytes: Uint8Array, offset: number): LeaseId =>
  bytes[offset] === markOfWide ? get(bytes, offset + 1, true) : getUint64(bytes, offset)

export const markedBytes = (id: LeaseId): number => typeof id === "number" ? 8 : 9

/** The offset after the marked id at `offset`. It may lie beyond the bytes. */
export const markedEnd = (bytes: Uint8Array, offset: number): number => offset + (bytes[offset] === markOfWide ? 9 : 8)

/** The most that `pack` writes. */
export const packedBytesMax: number = 9

/** Writes an id for `unpack`, and returns the offset after it. This form is only used in memory. */
export const pack = (target: Uint8Array, offset: number, id: LeaseId): number =>
  typeof id === "number" ? putNumber(target, offset, id === 0 ? 0 : id + markOfWide) : putMarked(target, offset, id)

export const unpack = (numbers: Numbers): LeaseId => {
  const first = numbers.next()
  return first === 0 ? 0 : first === markOfWide ? next(numbers, true) : first - markOfWide
}

/** What a condition compares with `expected`. A program that has read a key may expect the number in its field `lease`. */
export const comparedWith = (id: LeaseId, expected: LeaseId): LeaseId =>
  typeof expected === "number" && expected > Limits.leaseIdMax ? Wire.numberOf(id) : id
