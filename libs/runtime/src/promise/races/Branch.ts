/**
 * Finds the operations of the async functions that a failed `Promise.all` has left behind. JavaScript does not show which those are.
 * So a _branch_ has the operations that were asked for in the turn of that call, and all that follows from their results.
 */

/** Mutable. */
export class Branch {
  /** Its turn is over. */
  isPast = false
  /** The branch that this one is part of. */
  private outer: Branch | undefined
  private isOfAll = false
  private hasFailed = false

  /** The code that follows from an operation of `before`. */
  constructor(before?: Branch) {
    while (before !== undefined && !before.isOfAll) before = before.outer
    this.outer = before
  }

  get isLeft(): boolean {
    let branch: Branch | undefined = this
    while (branch !== undefined && !branch.hasFailed) branch = branch.outer
    return branch !== undefined
  }

  /** A `Promise.all` takes this branch. Returns the one of the code around it. */
  join(): Branch {
    this.isOfAll = true
    return this.outer = new Branch(this.outer)
  }

  /** That `Promise.all` is over. Returns the branch of the code after it. */
  end(hasFailed: boolean): Branch {
    this.hasFailed = hasFailed
    this.isPast = true
    return new Branch(this.outer)
  }
}
