/** Joins the pieces of a body. It copies them, because a view of one byte would keep a whole read of the socket. */
import { empty } from "./Frame.ts"

/** Mutable. Views that it has returned stay unchanged. */
export class Collector {
  private buffer = empty
  private start = 0
  private end = 0

  get size(): number {
    return this.end - this.start
  }

  add(bytes: Uint8Array): void {
    if (this.end + bytes.length > this.buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.size + bytes.length, Math.ceil(1.5 * this.size)))
      this.end = this.buffer.copy(larger, 0, this.start, this.end)
      this.start = 0
      this.buffer = larger
    }
    this.buffer.set(bytes, this.end)
    this.end += bytes.length
  }

  peek(): Buffer {
    return this.buffer.subarray(this.start, this.end)
  }

  take(size: number = this.size): Buffer {
    const bytes = this.buffer.subarray(this.start, this.start += size)
    if (this.size === 0) {
      this.buffer = empty
      this.start = this.end = 0
    }
    return bytes
  }
}
