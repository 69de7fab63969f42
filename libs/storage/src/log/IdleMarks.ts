/**
 * Adds a sync mark to a log that has become idle. Without it, damage in the last batch would look like an interrupted
 * write, and acknowledged entries would be cut off. Mutable, owned by `SegmentLog`.
 */
import { Duration, Effect, Latch } from "effect"
import * as Limits from "../Limits.ts"

export class IdleMarks {
  #batches = 0
  #isWanted = false
  readonly #wanted = Latch.makeUnsafe()

  /** A batch that needs a mark is about to be written. */
  want(): void {
    if (this.#isWanted) return
    this.#isWanted = true
    this.#wanted.openUnsafe()
  }

  /** A batch was written. It has marked everything before it. */
  countBatch(): void {
    this.#batches++
  }

  /** Runs `writeMark` when no batch was written for `Limits.idleMarkMillis`. `exclusive` keeps other writes out. */
  run<E>(
    exclusive: (effect: Effect.Effect<void, E>) => Effect.Effect<void, E>,
    writeMark: Effect.Effect<void, E>
  ): Effect.Effect<never, E> {
    // A write may take longer than `idleMarkMillis`; its batch is then marked later.
    const markUnlessBusy = (seen: number) =>
      exclusive(Effect.suspend(() => {
        if (this.#batches !== seen) return Effect.void
        this.#wanted.closeUnsafe()
        this.#isWanted = false
        return writeMark
      }))
    return Effect.gen({ self: this }, function*() {
      while (true) {
        yield* this.#wanted.await
        const seen = this.#batches
        yield* Effect.sleep(Duration.millis(Limits.idleMarkMillis))
        if (this.#batches === seen) yield* markUnlessBusy(seen)
      }
    })
  }
}
