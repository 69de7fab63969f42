/**
 * Which kind of pass a run gets next. `Cursor.ts` explains overtaking, and what a strict pass does about it.
 *
 *     usual ── lacks a step after an overtaking ──► strict ── lacks one too ──► blocked
 *     usual ── has a doubtful payload ────────────► strict ── lacks a step ───► lenient
 *
 * A lenient pass is a usual one that doubts no payload. So is the replay of a trial, unless it is strict.
 */
import type { Outcome } from "./Phase.ts"

export type Mode = "usual" | "strict" | "lenient"

/** Mutable. */
export class Strictness {
  mode: Mode = "usual"
  /** What would have blocked the pass before the strict one. */
  private reason: string | undefined

  /** Returns false if the next pass is of the same kind. */
  onAgain({ isStrict, reason }: Extract<Outcome, { readonly _tag: "Again" }>): boolean {
    if (isStrict !== true) return false
    this.mode = "strict"
    this.reason = reason
    return true
  }

  /**
   * Returns why the run is blocked, or nothing if a lenient pass comes first. A strict pass also stops at a change that other passes
   * accept, so its own reason would mislead. Each try of a blocked run begins with a usual pass.
   */
  onBlocked(reason: string, lacksStep: boolean): string | undefined {
    const found = this.mode === "strict" && lacksStep ? this.reason : reason
    this.mode = found === undefined ? "lenient" : "usual"
    return found
  }
}
