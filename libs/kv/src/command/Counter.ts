/** A value that is incremented: a decimal integer as text, so that every client can read and set it. */
import { toText } from "../format/Bytes.ts"

/** *Replicated.* A longer value is no number. */
export const bytesMax = 64

/** Undefined if the value or the sum is no safe integer. A missing value is 0. Spaces and line ends around it are allowed. */
export const add = (value: Uint8Array | undefined, increment: number): number | undefined => {
  const text = value === undefined ? "0" : toText(value, 0, value.length)
  const number = /^[ \t\r\n]*[+-]?\d+[ \t\r\n]*$/.test(text) ? Number(text) : NaN
  const sum = number + increment
  return Number.isSafeInteger(number) && Number.isSafeInteger(sum) ? sum || 0 : undefined
}
