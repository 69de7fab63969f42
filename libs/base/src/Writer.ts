/** Writes big-endian integers and byte strings, one after the other. */
import { putUint32, putUint64, viewOf } from "./Bytes.ts"

/** Mutable. Writes into a new array of the given length, which does not grow. */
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
    putUint32(this.bytes, this.offset, value)
    this.offset += 4
  }

  uint64(value: number): void {
    putUint64(this.bytes, this.offset, value)
    this.offset += 8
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
