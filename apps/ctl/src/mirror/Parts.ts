/** What the stages of a running mirror share. */
import type { Leases } from "./Leases.ts"
import type { Progress } from "./Progress.ts"
import type { Source } from "./Source.ts"
import type { Target } from "./Target.ts"

export interface Parts {
  readonly source: Source
  readonly target: Target
  readonly leases: Leases
  readonly progress: Progress
}
