/**
 * Slows heavy writers down while the cleaner catches up. The delay follows the amount that is written, so a light load and
 * batches of single commands hardly wait.
 */
import type { Entry } from "@dkv/raft"
import { Effect, Latch } from "effect"

/** Writes wait once for so many commands or bytes within one step of the cleaner. */
const commandsMax = 256
const bytesMax = 1024 * 1024

/** They wait at most this long. A step can take seconds, and leases and reads wait behind the writes. */
const millisMax = 100

/** Mutable; part of a `Store`. */
export class WriteDelay {
  /** How many batches have waited. */
  count = 0
  /** The share of the limits that was written since the step began, or since the last wait. */
  private share = 0
  private readonly idle = Latch.makeUnsafe(true)

  /** Delays writes while `step` runs. Only one step may run at a time. */
  during<A, E>(step: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.acquireUseRelease(Effect.map(this.idle.close, () => this.share = 0), () => step, () => this.idle.open)
  }

  /** Runs `apply` for a batch, after a wait if one is due. */
  admit<A, E>(commands: ReadonlyArray<Entry.Entry>, apply: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      if (this.idle.isOpen()) return apply
      for (const { data } of commands) this.share += Math.max(1 / commandsMax, data.length / bytesMax)
      if (this.share < 1) return apply
      this.share = 0
      this.count++
      return Effect.andThen(Effect.timeoutOption(this.idle.await, millisMax), apply)
    })
  }
}
