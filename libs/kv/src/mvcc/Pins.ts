/** The old revisions that running calls still need. A compaction takes effect at once, but its rows are removed after them. */
import { Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import type { Scope } from "effect"

/** A call that takes longer loses its revision, so that one slow client cannot fill the disk. */
export const holdMillisMax: number = 10 * 60_000

interface Pin {
  readonly revision: number
  readonly until: number
}

/** Mutable; part of a `Store`. */
export class Pins {
  /** The rows of this revision and of all later ones are in the storage. */
  oldest = 0
  private readonly pins = new Set<Pin>()

  /** Keeps a revision and all later ones while `read` runs. */
  during<A, E>(revision: () => number, read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.acquireUseRelease(Effect.sync(() => this.add(revision(), Infinity)), () => read, this.remove)
  }

  /** The same until the scope closes, but at most for `holdMillisMax`. */
  hold(revision: () => number): Effect.Effect<void, never, Scope.Scope> {
    const added = Effect.map(Monotonic.now, (now) => this.add(revision(), now + holdMillisMax))
    return Effect.asVoid(Effect.acquireRelease(added, this.remove))
  }

  /** Returns the revision before which rows may be removed from now on. */
  release(compactedRevision: number, now: number): number {
    let free = compactedRevision
    for (const { revision, until } of this.pins) if (until > now) free = Math.min(free, revision)
    return this.oldest = Math.max(this.oldest, free)
  }

  private add(revision: number, until: number): Pin {
    const pin = { revision, until }
    this.pins.add(pin)
    return pin
  }

  private readonly remove = (pin: Pin): Effect.Effect<void> => Effect.sync(() => void this.pins.delete(pin))
}
