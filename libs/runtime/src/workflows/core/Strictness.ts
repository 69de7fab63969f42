/**
 * Which kind of pass a run gets next. `Cursor.ts` explains overtaking, and what a strict pass does about it.
 *
 *     usual ── lacks a step after an overtaking ──► strict ── lacks one too ──► blocked
 *     usual ── has a doubtful payload ────────────► strict ── lacks a step ───► lenient
 *
 * A lenient pass is a usual one that doubts no payload. So is the replay of a trial, unless it is strict.
 *
 * These kinds begin again with each change of how the calls of one method find their records (`Matching.ts`):
 *
 *     in turn ── a call has the record of another branch ──► by payload ── lacks a step ──► in turn, for good
 */
import type { Outcome } from "./Phase.ts"

export type Mode = "usual" | "strict" | "lenient"

/** How the calls of a pass find their records. */
export interface Matches {
  /** The methods whose calls find their records by their payloads. */
  readonly byPayload: ReadonlySet<string>
  /** Those that have tried that in vain. Without this, no further method tries it. */
  readonly inTurn?: ReadonlySet<string>
}

export const firstMatches: Required<Matches> = { byPayload: new Set(), inTurn: new Set() }

/** Mutable. */
export class Strictness {
  mode: Mode = "usual"
  matching: Required<Matches> = firstMatches
  /** What would have blocked the pass before the strict one. */
  private reason: string | undefined

  /** Returns false if the next pass is of the same kind. */
  onAgain({ byPayload, isStrict, reason }: Extract<Outcome, { readonly _tag: "Again" }>): boolean {
    if (byPayload !== undefined) {
      this.mode = "usual"
      this.matching = { ...this.matching, byPayload: new Set(this.matching.byPayload).add(byPayload) }
      return true
    }
    if (isStrict !== true) return false
    this.mode = "strict"
    this.reason = reason
    return true
  }

  /**
   * Returns why the run is blocked, or nothing if another kind of pass comes first. A strict pass also stops at a change that other passes
   * accept, so its own reason would mislead. Each try of a blocked run begins with a usual pass.
   */
  onBlocked(reason: string, lacksStep: boolean): string | undefined {
    const found = this.mode === "strict" && lacksStep ? this.reason : reason
    this.mode = found === undefined ? "lenient" : "usual"
    if (found === undefined) return undefined
    const methods = [...this.matching.byPayload]
    const last = lacksStep ? methods.pop() : undefined
    this.matching = last === undefined
      ? firstMatches
      : { byPayload: new Set(methods), inTurn: new Set(this.matching.inTurn).add(last) }
    return last === undefined ? found : undefined
  }
}
