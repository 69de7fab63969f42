/** Reads and writes the fields of the binary layouts: big-endian, with lengths before contents. */
import * as Base from "@dkv/base"
import { putUint32, putUint64 } from "@dkv/base/Bytes"
import type { MemberId } from "../core/Entry.ts"

export { concat } from "@dkv/base/Bytes"

const encoder = new TextEncoder()
const decoder = new TextDecoder("utf-8", { fatal: true })

/** The size up to which V8 keeps an array in its own heap. */
const initialBytes = 64

/** The bytes do not have the expected layout. */
export class Malformed extends Error {
  override readonly name = "Malformed"
}

/** Appends fields to a growing buffer. Without a `DataView`: to create one costs more than to write a short message. */
export class Writer {
  private bytes: Uint8Array
  private offset = 0

  /** `capacity` is the expected size in bytes, if it is known. */
  constructor(capacity = initialBytes) {
    this.bytes = new Uint8Array(capacity)
  }

  uint8(value: number): this {
    this.reserve(1)
    this.bytes[this.offset++] = value
    return this
  }

  uint32(value: number): this {
    this.reserve(4)
    putUint32(this.bytes, this.offset, value)
    this.offset += 4
    return this
  }

  int32(value: number): this {
    return this.uint32(value >>> 0)
  }

  uint64(value: number): this {
    this.reserve(8)
    putUint64(this.bytes, this.offset, value)
    this.offset += 8
    return this
  }

  /** 8 bytes; the empty id is written as zeros. */
  memberId(id: MemberId): this {
    this.uint32(id === "" ? 0 : Number.parseInt(id.slice(0, 8), 16))
    return this.uint32(id === "" ? 0 : Number.parseInt(id.slice(8), 16))
  }

  /** Length and contents. */
  blob(value: Uint8Array): this {
    return this.uint32(value.length).raw(value)
  }

  /** Contents without a length. */
  raw(value: Uint8Array): this {
    this.reserve(value.length)
    this.bytes.set(value, this.offset)
    this.offset += value.length
    return this
  }

  string(value: string): this {
    return this.blob(encoder.encode(value))
  }

  finish(): Uint8Array {
    const { bytes, offset } = this
    if (offset === bytes.length) return bytes
    // A view would move the content of a small array out of V8's heap, which costs more than a copy.
    return bytes.length > initialBytes ? bytes.subarray(0, offset) : bytes.slice(0, offset)
  }

  /** Makes room for `count` more bytes. */
  reserve(count: number): void {
    const needed = this.offset + count
    if (needed <= this.bytes.length) return
    const grown = new Uint8Array(Math.max(needed, this.bytes.length * 2))
    grown.set(this.bytes)
    this.bytes = grown
  }
}

/** Reads fields from a buffer. Throws `Malformed` if the buffer does not contain them. */
export class Reader extends Base.Reader {
  constructor(bytes: Uint8Array, offset = 0) {
    super(bytes)
    this.offset = offset
  }

  boolean(): boolean {
    return this.uint8() !== 0
  }

  int32(): number {
    return this.uint32() | 0
  }

  memberId(): MemberId {
    const high = this.uint32()
    const low = this.uint32()
    return high === 0 && low === 0 ? "" : hex(high) + hex(low)
  }

  /** A view, not a copy. */
  blob(): Uint8Array {
    const length = this.uint32()
    return this.bytes.subarray(this.advance(length), this.offset)
  }

  string(): string {
    try {
      return decoder.decode(this.blob())
    } catch {
      throw new Malformed("a string is not UTF-8")
    }
  }

  /** The number of items that follow, each of at least `bytesMin` bytes. */
  count(bytesMin: number): number {
    const count = this.uint32()
    if (count * bytesMin > this.remaining) throw new Malformed(`${count} items do not fit into ${this.remaining} bytes`)
    return count
  }

  end(): void {
    if (this.remaining !== 0) throw new Malformed(`${this.remaining} bytes too many`)
  }

  protected override fail(reason: string): void {
    throw new Malformed(reason)
  }
}

const hex = (value: number): string => value.toString(16).padStart(8, "0")
