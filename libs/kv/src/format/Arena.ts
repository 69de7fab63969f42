/**
 * Memory for rows that go to the storage. A separate byte array for each small row would cost more than all other work
 * of a put, so rows are cut from blocks. A block is never reused. It is freed after its last row.
 */
import * as Limits from "../Limits.ts"

export class Arena {
  /** The block that rows are written into. */
  bytes: Uint8Array = new Uint8Array(0)
  /** The first free byte of the block. */
  offset = 0
  /** The getter `bytes.buffer` is a call into the runtime. */
  private buffer = this.bytes.buffer

  /** Makes sure that `size` bytes are free after `offset`. */
  reserve(size: number): void {
    if (this.offset + size <= this.bytes.length) return
    this.bytes = Buffer.allocUnsafeSlow(Math.max(size, Limits.arenaBlockBytes))
    this.buffer = this.bytes.buffer
    this.offset = 0
  }

  hasRoom(size: number): boolean {
    return this.offset + size <= this.bytes.length
  }

  /** Takes the next `size` bytes, which must be reserved, as an array. */
  take(size: number): Uint8Array {
    this.offset += size
    return this.view(this.offset - size, this.offset)
  }

  /** The bytes `[start, end)` of the present block. */
  view(start: number, end: number): Uint8Array {
    return new Uint8Array(this.buffer, start, end - start)
  }
}
