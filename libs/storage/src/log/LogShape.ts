/**
 * A log without its payloads: start, end, terms and hard state. Each change is checked against the rules of a Raft log
 * (paper, figure 3, "Log Matching"). During recovery a violation means damage. In a writer it means a bug.
 */
import { HardState, type LogIndex, type Term } from "@dkv/raft"

export interface TermRun {
  readonly index: LogIndex
  readonly term: Term
}

/**
 * Mutable, owned by one log. If a change breaks a rule, the method changes nothing and returns a string that describes
 * it.
 */
export class LogShape {
  hardState: HardState.HardState = HardState.initial
  /** The position before the first entry. */
  previousIndex: LogIndex = 0
  previousTerm: Term = 0
  lastIndex: LogIndex = 0
  /** The first index of each term, ascending. */
  runs: Array<TermRun> = []

  get lastTerm(): Term {
    return this.runs.length === 0 ? this.previousTerm : this.runs[this.runs.length - 1]!.term
  }

  /** Returns the term of a position from `previousIndex` to `lastIndex`. */
  termAt(index: LogIndex): Term {
    for (let run = this.runs.length - 1; run >= 0; run--) {
      if (this.runs[run]!.index <= index) return this.runs[run]!.term
    }
    return this.previousTerm
  }

  /** Adds an entry. If there is already an entry at `index`, that entry and all later ones are replaced. */
  append(index: LogIndex, term: Term): string | undefined {
    if (!(index <= Number.MAX_SAFE_INTEGER && term <= Number.MAX_SAFE_INTEGER)) {
      return "entry with an unsafe index or term"
    }
    if (index > this.lastIndex + 1) return `entry ${index} follows entry ${this.lastIndex}`
    if (index <= this.previousIndex) {
      return `entry ${index} is before the start of the log at ${this.previousIndex + 1}`
    }
    const before = index === this.lastIndex + 1 ? this.lastTerm : this.termAt(index - 1)
    if (term < before) return `entry ${index} has term ${term}, but the previous one has term ${before}`
    if (index <= this.lastIndex) this.#cut(index)
    if (term > before || this.runs.length === 0) this.runs.push({ index, term })
    this.lastIndex = index
    return undefined
  }

  setHardState(hardState: HardState.HardState): string | undefined {
    if (!(hardState.term <= Number.MAX_SAFE_INTEGER)) return "hard state with an unsafe term"
    if (hardState.term < this.hardState.term) return `term ${hardState.term} follows term ${this.hardState.term}`
    this.hardState = hardState
    return undefined
  }

  /** Removes all entries. The next entry follows this position. */
  reset(index: LogIndex, term: Term): string | undefined {
    if (!(index <= Number.MAX_SAFE_INTEGER && term <= Number.MAX_SAFE_INTEGER)) {
      return "reset to an unsafe index or term"
    }
    this.previousIndex = index
    this.previousTerm = term
    this.lastIndex = index
    this.runs = []
    return undefined
  }

  /** Removes the entries up to and including `index`, which has this `term`. */
  compact(index: LogIndex, term: Term): string | undefined {
    if (index < this.previousIndex || index > this.lastIndex) {
      return `the log should start after ${index}, but has the entries ${this.previousIndex + 1} to ${this.lastIndex}`
    }
    const kept = this.runs.filter((run, at) => (this.runs[at + 1]?.index ?? this.lastIndex + 1) > index + 1)
    this.runs = kept.map((run) => (run.index <= index ? { index: index + 1, term: run.term } : run))
    this.previousIndex = index
    this.previousTerm = term
    return undefined
  }

  #cut(from: LogIndex): void {
    while (this.runs.length > 0 && this.runs[this.runs.length - 1]!.index >= from) this.runs.pop()
    this.lastIndex = from - 1
  }
}
