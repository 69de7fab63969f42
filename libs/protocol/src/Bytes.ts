/**
 * Reads and writes big-endian numbers and byte strings, without exceptions. A reader that reaches
 * the end of its bytes sets `failed`. So a decoder needs only one check at the end, and no input can make it throw.
 */
import * as Limits from "./Limits.ts"

/** A mark of the byte order at the beginning belongs to the text. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true })
const encoder = new TextEncoder()

/** No bytes. */
export const empty = new Uint8Array(0)

export const utf8 = (text: string): Uint8Array => encoder.encode(text)

export const text = (bytes: Uint8Array): string => decoder.decode(bytes)

/** UTF-8 of `text`, cut to the maximum length of a message in an error or notice. */
export const message = (text: string): Uint8Array => {
  const bytes = encoder.encode(text)
  return bytes.length <= Limits.messageBytesMax ? bytes : bytes.subarray(0, Limits.messageBytesMax)
}

/** Copies all chunks into one array. */
export const concat = (chunks: ReadonlyArray<Uint8Array>): Uint8Array => {
  let length = 0
  for (const chunk of chunks) length += chunk.length
  const joined = new Uint8Array(length)
  let at = 0
  for (const chunk of chunks) {
    joined.set(chunk, at)
    at += chunk.length
  }
  return joined
}

/**
 * The smallest key that is greater than all keys with this prefix. Empty if there is no such key (for an empty prefix,
 * or one of 0xff bytes only).
 */
export const prefixEnd = (prefix: Uint8Array): Uint8Array => {
  let length = prefix.length
  while (length > 0 && prefix[length - 1] === 0xff) length--
  if (length === 0) return empty
  // `slice` of a Buffer would return a view, and the prefix itself would change.
  const end = new Uint8Array(prefix.subarray(0, length))
  end[length - 1]! += 1
  return end
}

/** Reads one frame from start to end. After the end, every read returns zero or no bytes, and `failed` stays set. */
export class Reader {
  failed = false
  offset = 0
  readonly bytes: Uint8Array
  private lazyView: DataView | undefined
  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  /** Made at its first use: it costs more than to read a short message. */
  get view(): DataView {
    return this.lazyView ??= viewOf(this.bytes)
  }

  get remaining(): number {
    return this.bytes.length - this.offset
  }

  private has(length: number): boolean {
    if (!this.failed && length <= this.bytes.length - this.offset) return true
    this.failed = true
    return false
  }

  uint8(): number {
    if (!this.has(1)) return 0
    return this.bytes[this.offset++]!
  }

  uint16(): number {
    if (!this.has(2)) return 0
    const value = (this.bytes[this.offset]! << 8) | this.bytes[this.offset + 1]!
    this.offset += 2
    return value
  }

  uint32(): number {
    if (!this.has(4)) return 0
    const value = uint32At(this.bytes, this.offset)
    this.offset += 4
    return value
  }

  /** Sets `failed` if the value is not a safe integer. */
  uint64(): number {
    if (!this.has(8)) return 0
    const high = uint32At(this.bytes, this.offset)
    const low = uint32At(this.bytes, this.offset + 4)
    this.offset += 8
    if (high > 0x1f_ffff) {
      this.failed = true
      return 0
    }
    return high * 0x1_0000_0000 + low
  }

  int64(): bigint {
    if (!this.has(8)) return 0n
    const value = this.view.getBigInt64(this.offset)
    this.offset += 8
    return value
  }

  /** Returns a view, not a copy. It is always a plain `Uint8Array`, even if the frame is a Node `Buffer`. */
  take(length: number): Uint8Array {
    if (length === 0 || !this.has(length)) return empty
    const taken = new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + this.offset, length)
    this.offset += length
    return taken
  }
}

/** Writes into a new array of the given length. */
export class Writer {
  offset = 0
  readonly bytes: Uint8Array
  private lazyView: DataView | undefined
  constructor(length: number) {
    this.bytes = new Uint8Array(length)
  }

  /** Made at its first use: it moves a short array out of the heap of V8. */
  get view(): DataView {
    return this.lazyView ??= viewOf(this.bytes)
  }

  uint8(value: number): void {
    this.bytes[this.offset++] = value
  }

  uint16(value: number): void {
    this.bytes[this.offset++] = value >>> 8
    this.bytes[this.offset++] = value
  }

  uint32(value: number): void {
    const { bytes, offset } = this
    bytes[offset] = value >>> 24
    bytes[offset + 1] = value >>> 16
    bytes[offset + 2] = value >>> 8
    bytes[offset + 3] = value
    this.offset = offset + 4
  }

  uint64(value: number): void {
    this.uint32(Math.floor(value / 0x1_0000_0000))
    this.uint32(value >>> 0)
  }

  int64(value: bigint): void {
    this.view.setBigInt64(this.offset, value)
    this.offset += 8
  }

  put(bytes: Uint8Array): void {
    const length = bytes.length
    const offset = this.offset
    // For short arrays the loop is faster than a call of `set`.
    if (length <= 24) {
      const target = this.bytes
      for (let i = 0; i < length; i++) target[offset + i] = bytes[i]!
    } else {
      this.bytes.set(bytes, offset)
    }
    this.offset = offset + length
  }
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

const uint32At = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
