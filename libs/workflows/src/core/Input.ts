/** All that can happen to a pass. */
import type { RetryAfter } from "@dkv/shards/base/time/RetryAfter"
import type * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"
import type { BodyEnd, Outcome } from "./Phase.ts"
import type { Pause, Request, Step } from "./Step.ts"
import type { Edits } from "../journal/Labels.ts"
import type { Turn } from "../limits/Limiter.ts"

export type Input =
  // From the body.
  /** Opens its first turn. */
  | { readonly _tag: "Begin" }
  | {
    readonly _tag: "Ask"
    readonly request: Request
    readonly parent: Step | undefined
    readonly isProtected: boolean
  }
  /** It has stopped waiting for a step, as for the loser of `Effect.race`. */
  | { readonly _tag: "Drop"; readonly key: string; readonly compensation?: Step["compensation"] }
  /** It wants a step to end now, and still waits for its outcome. */
  | { readonly _tag: "Stop"; readonly key: string }
  | { readonly _tag: "Label"; readonly edits: Edits; readonly isInStep: boolean }
  /** No code awaits this child any more, or some does again. */
  | { readonly _tag: "Lose"; readonly key: string; readonly hasLost: boolean }
  /** It has got the interrupt of its run as an error. */
  | { readonly _tag: "Throw" }
  /** It has asked `since`. */
  | { readonly _tag: "Mark"; readonly marker: string }
  | { readonly _tag: "BodyEnded"; readonly end: BodyEnd }
  | { readonly _tag: "FinalizersEnded"; readonly hasFailed: boolean }
  /** It has gone as far as it can with its last result. */
  | {
    readonly _tag: "Rest"
    /** The random values that the program has drawn in this turn, and their seed. */
    readonly draws: number
    readonly seed: string | undefined
    /** What it has done that no replay can repeat. */
    readonly breach: string | undefined
    /** A fiber waits for `Effect.never`, so the body may await no step. */
    readonly waitsForever: boolean
    /** The reason for the pause, if it awaits none otherwise. */
    readonly whyStalled: (after: string | undefined) => string
  }
  /** It has moved outside of its turns. */
  | { readonly _tag: "Breach"; readonly reason: string }
  /** It has given a payload that its schema refuses. */
  | { readonly _tag: "Refused"; readonly reason: string }
  /** The body or a step has used the stand-in for the result of the step with this name. */
  | { readonly _tag: "Unstored"; readonly name: string; readonly text: string }
  // The answers to actions.
  | { readonly _tag: "Admitted"; readonly step: Step; readonly turn: Turn }
  | { readonly _tag: "Attempted"; readonly step: Step; readonly attempted: Attempted }
  /** A step needs these fields in its entry before it goes on. */
  | { readonly _tag: "Save"; readonly step: Step; readonly fields: Partial<Format.Entry> }
  /** `conflict`: a key has changed since the attempt read it. A string is the reason why the store has refused the attempt's writes. */
  | {
    readonly _tag: "Stored"
    readonly step: Step
    readonly stored: "committed" | "conflict" | { readonly message: string }
  }
  | { readonly _tag: "Marked" }
  // From the owner.
  /** The journal has the events of these topics, or a time has come. */
  | { readonly _tag: "Wake"; readonly topics: ReadonlyArray<string> }
  /** An interrupt has come while the pass drains. The next pass takes it, so this one aborts its interruptible steps. */
  | { readonly _tag: "Hurry" }
  /** The run is about to leave the memory, so the attempts that wait for these steps get Effect's suspension. */
  | { readonly _tag: "Suspend"; readonly steps: ReadonlyArray<Step> }
  /** An attempt has run for a while, so it is worth a commit to note that it has begun. */
  | { readonly _tag: "Slow"; readonly step: Step }
  /** The work of a step that was cut off has ended, with its finalizers. */
  | { readonly _tag: "CleanedUp"; readonly attempt: Step }
  /** The time for such finalizers is over. */
  | { readonly _tag: "CleanupOverdue" }
  /** The attempts have gone as far as they can with their inputs, or some time has passed. */
  | { readonly _tag: "Look" }
  /** The run moves to another owner. It may still finish, but starts no work. */
  | { readonly _tag: "Close" }
  | { readonly _tag: "Drain"; readonly outcome: Outcome }

export type Attempted =
  /** With `changes`, it has writes that commit with the result. */
  | { readonly _tag: "Result"; readonly exit: Exits.Json; readonly changes?: object | undefined }
  /** After a mistake, only other code can help. So its attempt counts as the last one, and its run pauses. */
  | {
    readonly _tag: "Error"
    readonly reason: string
    readonly cause?: unknown
    readonly stack?: string | undefined
    readonly retryAfter?: RetryAfter | undefined
    readonly isMistake: boolean
    /** It was the last one when it was lost. */
    readonly isLast?: true
    /** The signal that stops this process has ended the work too. */
    readonly isByShutdown?: boolean
    /** The handler of a call has died, so it has committed nothing. */
    readonly hasNoEffect?: boolean
  }
  /** It starts again at a message or at this time. */
  | { readonly _tag: "Wait"; readonly until?: number | undefined }
  /** It has no result in this pass. */
  | { readonly _tag: "Parked"; readonly pause?: Pause | undefined }
