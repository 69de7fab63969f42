/**
 * Where a pass stands. A _pass_ is one execution of a body, from its top.
 *
 *     Running ─► Stopping ─► Marking ─► Undoing ─► Draining ─► Over
 *
 * A run that succeeds or continues skips `Marking`. Each phase can go to `Draining` early: when the run pauses or is blocked, or when it
 * needs another pass.
 *
 * The core never decides by time that a pass ends. It reports that it is `Idle`, and its runtime may answer with `Drain`, to take a
 * waiting run out of the memory.
 *
 * A replay is no phase. In `Running`, `Stopping` and `Undoing`, the body first gets its recorded turns. Work begins only after the last
 * of them (`Turns.ts`).
 */
import type * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"
import type { Pause } from "./Step.ts"

export type Phase =
  /** The body runs, and its new steps work. */
  | { readonly _tag: "Running" }

  /**
   * The run ends: its body has ended with `end`, or it is interrupted, or an earlier pass has failed. The steps that have
   * begun come to their end, so that their compensations are known. Of the others, only reads and uninterruptible ones begin.
   */
  | { readonly _tag: "Stopping"; readonly end: BodyEnd | undefined }
  /** The run stores that it is undoing. From then on, no pass can succeed.  */
  | { readonly _tag: "Marking"; readonly ending: Ending }
  /** The finalizers run, with steps like any other. After a success they undo only the steps that the body has left. */
  | { readonly _tag: "Undoing"; readonly ending: Ending }
  /** The outcome is decided. The steps that work store their results, and the body gets none of them. */
  | { readonly _tag: "Draining"; readonly outcome: Outcome }
  | { readonly _tag: "Over" }

/** How a body has ended. */
export type BodyEnd =
  | { readonly _tag: "Success" }
  /** `unread` are the keys of waits whose results the body has got, but never looked at. */
  | { readonly _tag: "Continue"; readonly payload: object; readonly unread: ReadonlyArray<string> }
  /** It has called Effect's `Workflow.suspend`. */
  | { readonly _tag: "Suspend" }
  | Failure

export interface Failure {
  readonly _tag: "Failure"
  readonly exit: Exits.Json
  readonly error: unknown
  /** The text of its defect, if it has one. */
  readonly defect: string | undefined
  readonly stack?: string | undefined
  /** `suspend` comes from Effect's annotation. It also drops the failed step, which `pause` does not. */
  readonly next: "undo" | "suspend" | "pause" | "block"
  readonly style: Style
}

/** `plain`: the body has used only Effect's own operations, so it may rely on how Effect's engine suspends and ends a run. */
export type Style = "plain" | "effect" | "async"

/** How the run will end: as its body has, as interrupted, or with the failure of an earlier pass. */
export type Ending = Exclude<BodyEnd, { readonly _tag: "Suspend" }> | { readonly _tag: "Interrupt" } | {
  readonly _tag: "Stored"
  readonly exit: Exits.Json
}

/** What a run waits for when it rests. */
export interface Waits {
  readonly entries: ReadonlyArray<Format.Entry>
  readonly wakeAt: number | undefined
  /** See `Format.Head`. */
  readonly isInDoubt?: boolean | undefined
}

export type Outcome =
  | { readonly _tag: "Finished" }
  | { readonly _tag: "Continued"; readonly restart: Format.Restart }
  /** With a pause, only an operator wakes it. `retried` is a recorded failure that a `resume` has to try again. */
  | { readonly _tag: "Suspended"; readonly pause?: Pause; readonly retried?: Format.Entry | undefined }
  /** `isMismatch`: its code does not fit its journal. */
  | {
    readonly _tag: "Blocked"
    readonly reason: string
    readonly stack?: string | undefined
    readonly isMismatch?: true
  }
  /** The run needs another pass, here or at the next owner. */
  | { readonly _tag: "Again" }
