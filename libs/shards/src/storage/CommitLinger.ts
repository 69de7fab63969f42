/**
 * Lets a group commit wait briefly for more units.
 *
 * A transaction costs far more than one of its units. Callers that have just got their answers usually come back at once:
 *
 *     Ten callers take turns in two groups of five. Each waits for two commits, and the store does twice the work.
 *
 * So the next transaction waits until as many units have come as the last one had. They may never come, so it waits only for a
 * part of the time that the last one took. A caller that is alone never waits.
 */
import * as Limits from "../base/Limits.ts"

export class CommitLinger {
  private expected = 0
  private until = 0

  /** Call it before the units get their verdicts. */
  onCommit(units: number, begunAt: number, now: number): void {
    this.expected = units
    this.until = now + Math.min((now - begunAt) * Limits.lingerCommitShare, Limits.lingerCommitMillisMax)
  }

  /** A unit has come. Returns true if it is the last one that was expected. */
  onUnit(): boolean {
    return this.expected > 0 && --this.expected === 0
  }

  /** How long the next transaction still waits. A timer cannot be shorter than a millisecond. */
  millis(now: number): number {
    return this.expected === 0 ? 0 : Math.max(Math.floor(this.until - now), 0)
  }
}
