/**
 * The async functions that have lost a race, and have not ended. JavaScript does not show which operations they await. But code that
 * runs after their race is no part of them, and neither is what follows from the operations of that code.
 */

/** The losers that some code has left behind, the latest first. */
interface Passed {
  readonly losers: ReadonlyArray<object>
  readonly before: Passed | undefined
}

/** Those of one execution of a body. Mutable. */
export class Losers {
  private readonly pending = new Set<object>()
  private readonly passedAtAsk = new WeakMap<object, Passed>()
  /** By the code that is running. */
  private passed: Passed | undefined

  /** Whether a loser may have asked for it. */
  mayHave(operation: object): boolean {
    return !this.isAfterAll(this.passedAtAsk.get(operation))
  }

  /** Their race is over. */
  add(losers: ReadonlyArray<object>): void {
    for (const loser of losers) this.pending.add(loser)
    if (losers.length > 0) this.passed = { losers, before: this.passed }
  }

  /** Returns false if this function has not lost. */
  onEnd(loser: object): boolean {
    return this.pending.delete(loser)
  }

  onAsk(operation: object): void {
    if (this.passed !== undefined) this.passedAtAsk.set(operation, this.passed)
  }

  onResult(operation: object): void {
    this.passed = this.passedAtAsk.get(operation)
  }

  /**
   * Those of the open operations that no loser awaits. A queue may start the first job of a loser only after its race, so each loser
   * must have another operation.
   */
  notOfLosers<A extends object>(open: ReadonlyArray<A>): ReadonlyArray<A> {
    const later = [...Map.groupBy(open, (one) => this.passedAtAsk.get(one))]
      .flatMap(([passed, operations]) => this.isAfterAll(passed) ? operations : [])
    return open.length - later.length >= this.pending.size ? later : []
  }

  private isAfterAll(passed: Passed | undefined): boolean {
    const rest = new Set(this.pending)
    for (; passed !== undefined && rest.size > 0; passed = passed.before) {
      for (const loser of passed.losers) rest.delete(loser)
    }
    return rest.size === 0
  }
}
