/**
 * The send queue for one peer: frames that the operating system has not accepted yet. The number of frames and bytes is
 * limited, and a frame counts until its write has finished. A full outbox refuses frames, because Raft tolerates loss
 * and must never wait for a slow peer. Mutable: senders call `offer`, and the only writer of the connection calls the
 * other methods.
 */
import type { Wakeup } from "@dkv/raft"
import * as Frame from "../wire/Frame.ts"
import type { FrameType } from "../wire/Frame.ts"
import { frameBytesMax, queueFramesMax } from "../Limits.ts"

export class Outbox {
  readonly #bytesMax: number
  readonly #work: Wakeup.Wakeup
  #frames: Array<Frame.Frame> = []
  #head = 0
  #bytes = 0
  #count = 0

  /** `bytesMax` limits the total size of the messages. `work` wakes the writer. */
  constructor(bytesMax: number, work: Wakeup.Wakeup) {
    this.#bytesMax = bytesMax
    this.#work = work
  }

  /** Whether the writer has taken all frames. */
  get isEmpty(): boolean {
    return this.#head === this.#frames.length
  }

  /** Size of the messages that are queued or being written. */
  get bytes(): number {
    return this.#bytes
  }

  offer(type: FrameType, chunks: ReadonlyArray<Uint8Array>): boolean {
    const frame = Frame.make(type, chunks)
    if (frame.bytes > frameBytesMax || this.#count >= queueFramesMax || this.#bytes + frame.bytes > this.#bytesMax) {
      return false
    }
    this.#bytes += frame.bytes
    this.#count++
    this.#frames.push(frame)
    this.#work.ringUnsafe()
    return true
  }

  /**
   * Takes frames of at most `bytesMax` bytes in total, but at least one if there is any. They count until `release`.
   */
  take(bytesMax: number): ReadonlyArray<Frame.Frame> {
    let end = this.#head
    let bytes = 0
    while (end < this.#frames.length) {
      bytes += this.#frames[end]!.bytes + Frame.headerBytes
      if (bytes > bytesMax && end > this.#head) break
      end++
    }
    if (this.#head === 0 && end === this.#frames.length) {
      const all = this.#frames
      this.#frames = []
      return all
    }
    const taken = this.#frames.slice(this.#head, end)
    if (end * 2 > this.#frames.length) {
      this.#frames = this.#frames.slice(end)
      this.#head = 0
    } else {
      this.#head = end
    }
    return taken
  }

  release(frames: ReadonlyArray<Frame.Frame>): void {
    this.#count -= frames.length
    for (let i = 0; i < frames.length; i++) this.#bytes -= frames[i]!.bytes
  }

  clear(): void {
    this.#frames = []
    this.#head = 0
    this.#bytes = 0
    this.#count = 0
  }
}
