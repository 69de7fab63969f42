/**
 * The terms of the entries that leaders sent in their appends, for the last few leaderships. Acknowledgements are
 * checked against them.
 */
import type { LogIndex, Term } from "@dkv/raft"
import type { Append } from "@dkv/raft/core/Message"

/** Acknowledgements of older leaderships are rare. */
const leadershipsMax = 4

export class SentEntries {
  private readonly leaderships = new Map<Term, Map<LogIndex, Term>>()

  append({ entries, previousIndex, previousTerm, term }: Append): void {
    const terms = this.leaderships.get(term) ?? this.begun(term)
    terms.set(previousIndex, previousTerm)
    for (const entry of entries) terms.set(entry.index, entry.term)
  }

  /**
   * Returns `undefined` if the leader of term `leadership` has not sent the entry, or if that leadership is too old.
   */
  termAt(leadership: Term, index: LogIndex): Term | undefined {
    return this.leaderships.get(leadership)?.get(index)
  }

  private begun(leadership: Term): Map<LogIndex, Term> {
    const terms = new Map<LogIndex, Term>()
    this.leaderships.set(leadership, terms)
    if (this.leaderships.size > leadershipsMax) this.leaderships.delete(Math.min(...this.leaderships.keys()))
    return terms
  }
}
