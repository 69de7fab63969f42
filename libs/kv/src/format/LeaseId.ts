/** The id of a lease in rows and in memory. 0 means no lease. */
import { type Numbers, numberBytesMax, putNumber } from "./Bytes.ts"

export type LeaseId = number

/** The most that `pack` writes. */
export const packedBytesMax: number = numberBytesMax

/** Writes an id for `unpack`, and returns the offset after it. This form is only used in memory. */
export const pack = (target: Uint8Array, offset: number, id: LeaseId): number => putNumber(target, offset, id)

export const unpack = (numbers: Numbers): LeaseId => numbers.next()
