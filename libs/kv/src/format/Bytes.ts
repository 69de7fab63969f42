/**
 * Byte operations of the state machine: integers of variable length, and keys as strings with one character per
 * byte. Such strings hash and compare like the bytes, so they serve as keys of a `Map` and in ordered merges.
 */
import { getUint64 } from "@dkv/base/Bytes"

export { compare, getInt64, getUint32, getUint64, putInt64, putUint32, putUint64 } from "@dkv/base/Bytes"

interface Latin1 {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string
  readonly latin1Write: (this: Uint8Array, text: string, offset: number, length: number) => number
}

// These are called on plain byte arrays, because wrapping each in a Buffer would cost as much as the call.
const { latin1Slice, latin1Write } = Buffer.prototype as unknown as Latin1

export const empty: Uint8Array = new Uint8Array(0)

/** The string with one character per byte of `bytes[start, end)`. */
export const toText = (bytes: Uint8Array, start: number, end: number): string =>
  start === end ? "" : latin1Slice.call(bytes, start, end)

/** The bytes of a string made by `toText`. */
export const fromText = (text: string): Uint8Array => {
  const bytes = Buffer.allocUnsafe(text.length)
  latin1Write.call(bytes, text, 0, text.length)
  return bytes
}

/** Writes the bytes of a string made by `toText` at `offset`. */
export const putText = (target: Uint8Array, offset: number, text: string): void => {
  if (text.length > 32) latin1Write.call(target, text, offset, text.length)
  else for (let i = 0; i < text.length; i++) target[offset + i] = text.charCodeAt(i)
}

/** Copies `source[start, end)` to `offset`. */
export const copy = (target: Uint8Array, offset: number, source: Uint8Array, start: number, end: number): void => {
  const length = end - start
  if (length > 48) {
    target.set(start === 0 && end === source.length ? source : source.subarray(start, end), offset)
    return
  }
  for (let i = 0; i < length; i++) target[offset + i] = source[start + i]!
}

/**
 * Writes a safe non-negative integer in as few bytes as it needs: 7 bits each, the lowest first, and the top bit of all
 * but the last is set. Returns the offset after it.
 */
export const putNumber = (target: Uint8Array, offset: number, value: number): number => {
  let rest = value
  while (rest > 0x7fff_ffff) {
    target[offset++] = 0x80 | (rest % 0x80)
    rest = Math.floor(rest / 0x80)
  }
  while (rest > 0x7f) {
    target[offset++] = 0x80 | (rest & 0x7f)
    rest >>>= 7
  }
  target[offset] = rest
  return offset + 1
}

/** The longest number that `putNumber` writes. */
export const numberBytesMax = 8

/** Reads what `putNumber` and `putUint64` have written, one number after the other. */
export class Numbers {
  offset: number
  /** False if a number was missing or cut. */
  isValid = true
  private readonly bytes: Uint8Array

  constructor(bytes: Uint8Array, offset: number) {
    this.bytes = bytes
    this.offset = offset
  }

  next(): number {
    let value = this.byte()
    if (value < 0x80) return value
    value &= 0x7f
    for (let factor = 0x80; factor < 2 ** 56; factor *= 0x80) {
      const byte = this.byte()
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
    this.isValid = false
    return 0
  }

  uint64(): number {
    const start = this.offset
    this.offset += 8
    if (this.offset <= this.bytes.length) return getUint64(this.bytes, start)
    this.isValid = false
    return 0
  }

  byte(): number {
    const byte = this.bytes[this.offset++]
    if (byte !== undefined) return byte
    this.isValid = false
    return 0
  }
}

export const equals = (a: Uint8Array, b: Uint8Array): boolean => {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
