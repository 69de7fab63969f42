/** What the core asks of its runtime, which carries the actions out in their order. */
import type * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"
import type { Ending, Outcome } from "./Phase.ts"
import type { Step } from "./Step.ts"
import type { Edits } from "../journal/Labels.ts"
import type { Attempted } from "./Input.ts"

export type Action =
  /** Gives the body the result in the entry of the step. The answer is `Rest`, unless the step is within another one. */
  | { readonly _tag: "Deliver"; readonly step: Step; readonly isLate: boolean }
  | Note
  /** Commits the entry with its result, together with the writes of its attempt. The answer is `Stored`. */
  | { readonly _tag: "Store"; readonly step: Step }
  /** Asks for a place in the step's limit, and for a time. The answer is `Admitted`. */
  | { readonly _tag: "Admit"; readonly step: Step; readonly needsTurn: boolean }
  /** The answer is `Attempted`. `key` is the idempotency key, and `attempt` counts from 1. */
  | { readonly _tag: "Attempt"; readonly step: Step; readonly key: string; readonly attempt: number }
  /** Ends what runs for the step, and gives up its place in a limit. */
  | { readonly _tag: "Cut"; readonly step: Step }
  /** The body no longer waits for this attempt. If it has no timeout, it gets that of a step. */
  | { readonly _tag: "Bound"; readonly step: Step }
  /** Tells the attempt of the step to end. Its answer is still `Attempted`. */
  | { readonly _tag: "Abort"; readonly step: Step }
  /** Gives up the places of a step that has no attempt. The answer is `Attempted`, with this outcome. */
  | { readonly _tag: "Release"; readonly step: Step; readonly attempted: Exclude<Attempted, { _tag: "Result" }> }
  /** Stores that the run is undoing, and interrupts its children if it is interrupted. The answer is `Marked`. */
  | { readonly _tag: "MarkUndoing"; readonly failure: Exits.Json | undefined }
  /** Ends the body, and runs its finalizers. The answer is `Rest`. */
  | { readonly _tag: "Finalize"; readonly ending: Ending }
  /** `isLoss`: the work may have taken effect, and is not undone. `isMistake`: it fails a strict test. */
  | {
    readonly _tag: "Warn"
    readonly step: Step
    readonly text: string
    readonly stack?: string | undefined
    readonly isLoss: boolean
    readonly isMistake?: true
  }
  | { readonly _tag: "Idle"; readonly idle: Idle }
  | { readonly _tag: "End"; readonly outcome: Outcome }

/** Commits entries. No later attempt may begin before that. */
export interface Note {
  readonly _tag: "Note"
  readonly entries: ReadonlyArray<Format.Entry>
  /** The entry of the turn that has asked for them. */
  readonly turn?: Format.Entry | undefined
  /** The step whose result is stored for the first time. */
  readonly ended?: Step | undefined
  readonly labels?: Edits | undefined
  /** Why schemas have refused payloads in that turn. */
  readonly refused?: ReadonlyArray<string> | undefined
  /** An event that a wait gives back. */
  readonly unread?: Format.Queued | undefined
}

/**
 * Nothing happens until an input comes. The run waits for a time or a message, or for the finalizers of an attempt (`inner/Cleanup.ts`).
 * The owner decides how long it stays in memory.
 */
export type Idle = "Waiting" | "InCleanup"
