/** A copy of the terms and configurations on one member's disk, from its completed syncs. */
import { EntryKind } from "@dkv/raft"
import type { Configuration, Entry, HardState, LogIndex, LogStore, Term } from "@dkv/raft"
import * as ConfigurationCodec from "@dkv/raft/codec/ConfigurationCodec"

/** A configuration and its index in the log. */
export interface LoggedConfiguration {
  readonly index: LogIndex
  readonly configuration: Configuration.Configuration
}

export class DurableLog {
  hardState: HardState.HardState = { term: 0, vote: "" }
  previousIndex: LogIndex = 0
  previousTerm: Term = 0
  /** Terms of the entries after `previousIndex`. */
  terms: Array<Term> = []
  /** Configurations after `previousIndex`, in order. */
  configurations: Array<LoggedConfiguration> = []

  /** Returns the content of a log that was opened. */
  static of(recovered: LogStore.Recovered): DurableLog {
    const log = new DurableLog()
    log.hardState = recovered.hardState
    log.previousIndex = recovered.previousIndex
    log.previousTerm = recovered.previousTerm
    log.configurations = recovered.configurations.map(configurationOf)
    for (const [position, run] of recovered.termRuns.entries()) {
      const end = recovered.termRuns[position + 1]?.index ?? recovered.lastIndex + 1
      for (let index = run.index; index < end; index++) log.terms.push(run.term)
    }
    return log
  }

  get lastIndex(): LogIndex {
    return this.previousIndex + this.terms.length
  }

  get lastTerm(): Term {
    return this.terms.at(-1) ?? this.previousTerm
  }

  termAt(index: LogIndex): Term | undefined {
    return index === this.previousIndex ? this.previousTerm : this.terms[index - this.previousIndex - 1]
  }

  apply(write: LogStore.LogWrite): void {
    if (write._tag === "HardState") this.hardState = write.hardState
    else if (write._tag === "Reset") {
      this.previousIndex = write.index
      this.previousTerm = write.term
      this.terms = []
      this.configurations = []
    } else {
      const { index } = write.entries[0]!
      this.terms.length = Math.max(0, index - this.previousIndex - 1)
      this.configurations = this.configurations.filter((before) => before.index < index)
      for (const entry of write.entries) {
        this.terms.push(entry.term)
        if (entry.kind === EntryKind.Configuration) this.configurations.push(configurationOf(entry))
      }
    }
  }
}

const configurationOf = ({ data, index }: Entry.Entry): LoggedConfiguration => ({
  index,
  configuration: ConfigurationCodec.decode(data)
})

/**
 * Returns the first synced entry that is missing after a restart. An entry may have been replaced by a write that was
 * in progress (`writes`), or removed by a reset in progress. Entries before the start of the log were compacted, which
 * is only possible if they were in the log.
 */
export const firstLost = (
  before: DurableLog,
  after: DurableLog,
  writes: ReadonlyArray<LogStore.LogWrite>
): LogIndex | undefined => {
  const isReset = writes.some((write) =>
    write._tag === "Reset" && write.index === after.previousIndex && write.term === after.previousTerm
  )
  if (isReset) return undefined
  if (after.previousIndex > before.lastIndex) return before.lastIndex
  const replaced = new Set(
    writes.flatMap((write) => write._tag === "Append" ? write.entries.map(({ index, term }) => `${index}:${term}`) : [])
  )
  for (let index = Math.max(before.previousIndex, after.previousIndex); index <= before.lastIndex; index++) {
    const term = after.termAt(index)
    if (term === before.termAt(index)) continue
    return term !== undefined && replaced.has(`${index}:${term}`) ? undefined : index
  }
  return undefined
}
