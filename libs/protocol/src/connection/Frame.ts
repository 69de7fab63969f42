/**
 * Splits a byte stream into frames. A frame is a length (u32, not including itself) and that many bytes. A chunk can
 * contain several frames or part of one.
 *
 * A frame that is complete in one chunk is returned as a view of it. A frame that spans chunks is copied into a buffer
 * that grows as bytes arrive. So a client cannot make the server reserve memory just by announcing a large frame.
 */
import * as Limits from "../Limits.ts"

/** Size of the length field before each frame. */
export const lengthBytes = 4

/** An error in the stream. The connection has to be closed. */
export interface Violation {
  readonly code: "Malformed" | "TooLarge"
  readonly message: string
}

/** Finds the frames and keeps the bytes of an unfinished one. One decoder per connection and direction. */
export class Decoder {
  private readonly frameBytesMax: number
  private readonly lengthBuffer = new Uint8Array(lengthBytes)
  private lengthHave = 0
  private partial: Uint8Array | undefined
  private partialHave = 0
  private partialNeed = 0

  constructor(frameBytesMax: number) {
    this.frameBytesMax = frameBytesMax
  }

  /** Whether a frame has arrived only in part. */
  get isMidFrame(): boolean {
    return this.lengthHave > 0 || this.partial !== undefined
  }

  /** Memory that the unfinished frame uses, in bytes. */
  get heldBytes(): number {
    return this.partial === undefined ? 0 : this.partial.length
  }

  /**
   * Adds one chunk and calls `onFrame` for each frame that it completes, in order. After a violation the decoder must
   * not be used again.
   */
  push(chunk: Uint8Array, onFrame: (frame: Uint8Array) => void): Violation | undefined {
    let offset = 0
    while (offset < chunk.length) {
      if (this.partial !== undefined) {
        offset += this.fill(chunk, offset)
        if (this.partialHave < this.partialNeed) return undefined
        const frame = this.partial.subarray(0, this.partialNeed)
        this.partial = undefined
        onFrame(frame)
        continue
      }
      let length: number
      if (this.lengthHave === 0 && chunk.length - offset >= lengthBytes) {
        length = readLength(chunk, offset)
        offset += lengthBytes
      } else {
        this.lengthBuffer[this.lengthHave++] = chunk[offset++]!
        if (this.lengthHave < lengthBytes) continue
        this.lengthHave = 0
        length = readLength(this.lengthBuffer, 0)
      }
      if (length > this.frameBytesMax) {
        return { code: "TooLarge", message: `a frame of ${length} bytes exceeds the limit of ${this.frameBytesMax}` }
      }
      if (length === 0) return { code: "Malformed", message: "an empty frame" }
      if (chunk.length - offset >= length) {
        onFrame(new Uint8Array(chunk.buffer, chunk.byteOffset + offset, length))
        offset += length
      } else {
        this.partialNeed = length
        this.partialHave = 0
        this.partial = new Uint8Array(Math.min(length, Limits.partialFrameBytes))
      }
    }
    return undefined
  }

  private fill(chunk: Uint8Array, offset: number): number {
    const count = Math.min(this.partialNeed - this.partialHave, chunk.length - offset)
    const have = this.partialHave + count
    if (have > this.partial!.length) {
      const grown = new Uint8Array(Math.min(this.partialNeed, Math.max(have, this.partial!.length * 2)))
      grown.set(this.partial!.subarray(0, this.partialHave))
      this.partial = grown
    }
    this.partial!.set(chunk.subarray(offset, offset + count), this.partialHave)
    this.partialHave = have
    return count
  }
}

const readLength = (bytes: Uint8Array, offset: number): number =>
  bytes[offset]! * 0x100_0000 + (bytes[offset + 1]! << 16) + (bytes[offset + 2]! << 8) + bytes[offset + 3]!
