/** Waiting for a condition that another fiber makes true. */
import type { Signal } from "@dkv/protocol"
import { Effect } from "effect"

/** Completes when `condition` holds. It is checked at once, and then each time that `signal` is raised. */
export const until = (condition: () => boolean, signal: Signal): Effect.Effect<void> =>
  Effect.suspend(() => condition() ? Effect.void : Effect.andThen(signal.wait, until(condition, signal)))
