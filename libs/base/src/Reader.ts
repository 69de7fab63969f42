/** Reads big-endian integers and byte strings, one after the other. */
import * as Bytes from "./Bytes.ts"

// V8 treats these as constants. It would load and check an imported name at each call.
const { empty, getUint32, viewOf } = Bytes

/**
 * Mutable. Malformed input sets `failed`, and every later read returns zero or no bytes. So a decoder needs only one
 * check at the end, and no input can make it throw.
 */
export class Reader {
  // V8 defines class fields slowly for subclasses, so the constructor assigns them.
  declare failed: boolean
  declare offset: number
  declare readonly bytes: Uint8Array
  declare private lazyView: DataView | undefined
  declare private lazyBuffer: ArrayBufferLike | undefined

  constructor(bytes: Uint8Array) {
    this.failed = false
    this.offset = 0
    this.bytes = bytes
    this.lazyView = undefined
    this.lazyBuffer = undefined
  }

  /** Made at its first use: it costs more than to read a short message. */
  get view(): DataView {
    return this.lazyView ??= viewOf(this.bytes)
  }

  get remaining(): number {
    return this.bytes.length - this.offset
  }

  uint8(): number {
    const at = this.advance(1)
    return at < 0 ? 0 : this.bytes[at]!
  }

  uint16(): number {
    const at = this.advance(2)
    return at < 0 ? 0 : (this.bytes[at]! << 8) | this.bytes[at + 1]!
  }

  uint32(): number {
    const at = this.advance(4)
    return at < 0 ? 0 : getUint32(this.bytes, at)
  }

  /** Fails if the value is not a safe integer. */
  uint64(): number {
    const at = this.advance(8)
    if (at < 0) return 0
    const high = getUint32(this.bytes, at)
    const low = getUint32(this.bytes, at + 4)
    // V8 boxes the result of a multiplication, and nearly all numbers need none.
    if (high === 0) return low
    if (high <= 0x1f_ffff) return high * 0x1_0000_0000 + low
    this.fail("a number exceeds 2^53 - 1")
    return 0
  }

  int64(): bigint {
    const at = this.advance(8)
    return at < 0 ? 0n : this.view.getBigInt64(at)
  }

  /** Returns a view, not a copy. It is always a plain `Uint8Array`, even if the input is a Node `Buffer`. */
  take(length: number): Uint8Array {
    if (length === 0) return empty
    const at = this.advance(length)
    // The getter `buffer` is a call into V8's runtime.
    return at < 0 ? empty : new Uint8Array(this.lazyBuffer ??= this.bytes.buffer, this.bytes.byteOffset + at, length)
  }

  /** Moves `offset` past `length` bytes, and returns their start. If there are fewer, it fails and returns -1. */
  protected advance(length: number): number {
    const at = this.offset
    if (!this.failed && length <= this.bytes.length - at) {
      this.offset = at + length
      return at
    }
    this.fail("the bytes end too early")
    return -1
  }

  /** A subclass may throw instead. */
  protected fail(_reason: string): void {
    this.failed = true
  }
}
