/** The place of a run among those of its type. `ResidentRuns.ts` gives it. */
import type { Effect } from "effect"

export interface Place {
  readonly isCrowded: () => boolean
  /** Counts the run among those that load their journals. */
  readonly whileLoading: <A>(load: Effect.Effect<A>) => Effect.Effect<A>
  /** Waits until there is room for a journal of this size, and notes it. */
  readonly reserve: (bytes: number) => Effect.Effect<void>
  /** Its journal has left the memory. */
  readonly free: () => void
  /** Notes the size of its journal. Returns false if the run should free its memory. */
  readonly weigh: (bytes: number) => boolean
  /** Gives the place up during a wait, and takes one again after it. `wait` gets the number of blocked runs. */
  readonly leaveFor: (wait: (blocked: number) => Effect.Effect<unknown>, isBlocked?: boolean) => Effect.Effect<void>
}
