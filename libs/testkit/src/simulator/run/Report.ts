/** What each kind of run takes and returns. */
import type { FaultKind, MemberFaultKind, Part } from "../cluster/Options.ts"
import type { Stack } from "../cluster/SimCluster.ts"
import type { Event } from "../rules/Events.ts"

export interface RunOptions<Services = never> {
  /** The parts of the members. The default is `Stack.kv`, with witnesses in some clusters. */
  readonly stack?: Stack<Services>
  /** Faults and other parts to leave out of what the seed draws. */
  readonly without?: ReadonlyArray<Part>
  /** Called with a line per event. */
  readonly trace?: (line: string) => void
}

export interface Report {
  readonly seed: number
  /** What went wrong, or `undefined`. */
  readonly failure: string | undefined
  readonly virtualMillis: number
  readonly steps: number
  readonly acknowledged: number
  /** How many calls and membership changes ended in each way. */
  readonly outcomes: ReadonlyMap<string, number>
  /** How much of the history was proven to be linearizable. */
  readonly proven: string
  readonly picture: string | undefined
  readonly faults: ReadonlyMap<FaultKind | MemberFaultKind, number>
  readonly frames: { readonly lost: number; readonly doubled: number; readonly overtaking: number }
  readonly looks: ReadonlyMap<string, number>
  readonly events: ReadonlyMap<Event, number>
  /** A hash of all events. */
  readonly hash: number
}
