/** What members compare of their data. */
import type { Effect, Option } from "effect"

/** The keys in `[from, to)` at a revision. */
export interface Stretch {
  readonly from: Uint8Array
  readonly to: Uint8Array
  readonly revision: number
}

export interface HashedStretch extends Stretch {
  readonly hash: string
}

/** The state of this member, as the comparison uses it. */
export interface ComparedState {
  /** The hash of a stretch; none if this member cannot read it now. */
  readonly hash: (stretch: Stretch) => Effect.Effect<Option.Option<string>>
  /** The next stretch from `from` on, with its hash; none if it cannot be read now. */
  readonly next: (from: Uint8Array) => Effect.Effect<Option.Option<HashedStretch>>
  /** Replaces this state by that of the leader, or of another member if this one leads. */
  readonly replace: (reason: string) => Effect.Effect<void>
}
