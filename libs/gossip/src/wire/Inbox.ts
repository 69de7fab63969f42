/** Turns the chunks that arrive on a connection into reads of an exact size. */
import { Effect } from "effect"
import { empty } from "../Bytes.ts"
import { WireError } from "./Wire.ts"

/** Mutable. It copies chunks into one buffer, so that many small chunks cost no more memory than a large one. */
export class Inbox {
  private buffer = empty
  private size = 0
  private ending: string | undefined
  private wake: (() => void) | undefined
  private readonly onDemand: ((isWaiting: boolean) => void) | undefined

  /** `onDemand` tells the source whether a reader waits for more bytes. */
  constructor(onDemand?: (isWaiting: boolean) => void) {
    this.onDemand = onDemand
  }

  push(chunk: Uint8Array): void {
    if (this.ending !== undefined) return
    if (this.size + chunk.length > this.buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(this.size + chunk.length, 2 * this.size))
      grown.set(this.buffer.subarray(0, this.size))
      this.buffer = grown
    }
    this.buffer.set(chunk, this.size)
    this.size += chunk.length
    this.wake?.()
    if (this.wake === undefined) this.onDemand?.(false)
  }

  /** Reads fail with `message` when the bytes are used up. Later chunks are dropped. */
  end(message: string): void {
    this.ending ??= message
    this.wake?.()
  }

  readonly read = (count: number): Effect.Effect<Uint8Array, WireError> =>
    Effect.callback((resume) => {
      this.wake = () => {
        if (this.size < count && this.ending === undefined) return this.onDemand?.(true)
        this.wake = undefined
        resume(
          this.size < count
            ? Effect.fail(new WireError({ message: this.ending! }))
            : Effect.sync(() => this.take(count))
        )
      }
      this.wake()
      return Effect.sync(() => this.wake = undefined)
    })

  private take(count: number): Uint8Array {
    const bytes = this.buffer.subarray(0, count)
    this.size -= count
    this.buffer = this.size === 0 ? empty : this.buffer.subarray(count)
    return bytes
  }
}
