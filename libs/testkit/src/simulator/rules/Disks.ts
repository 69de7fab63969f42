/**
 * The content of all members' disks, and the rules about it: logs match, synced entries survive, reads return the
 * written entries, quorums of successive configurations overlap, and committed entries are on a quorum of disks.
 */
import { EntryKind } from "@dkv/raft"
import type { Entry, HardState, LogIndex, LogStore, MemberId, Term, Configuration } from "@dkv/raft"
import { name } from "../Names.ts"
import { haveOverlap, isQuorum } from "./Overlap.ts"
import type { Rules } from "./Rules.ts"
import { firstLost, DurableLog } from "./DurableLog.ts"

export class Disks {
  /** Members that store no data. */
  readonly witnesses = new Set<MemberId>()
  private readonly rules: Rules
  private readonly logs = new Map<MemberId, DurableLog>()
  /** Content of lost disks. What they acknowledged before still counts. */
  private readonly lostLogs = new Map<MemberId, DurableLog>()
  /**
   * The writes that a member has in progress, or had when it stopped. After a failure, such a write may be on the disk
   * or not.
   */
  private readonly underWay = new Map<MemberId, ReadonlyArray<LogStore.LogWrite>>()
  /** Votes by member and term, also those of lost disks. */
  private readonly votes = new Map<string, MemberId>()
  /** Index and term of every entry that was on a disk with its data. */
  private readonly kept = new Set<string>()
  /** Content of every entry that was written, by index and term. Entries of witnesses have keys of their own. */
  private readonly contents = new Map<string, Uint8Array>()
  /** The term before each entry and, if a member with data wrote it, its content. By index and term. */
  private readonly entries = new Map<string, { readonly previousTerm: Term; readonly data: Uint8Array | undefined }>()

  constructor(rules: Rules) {
    this.rules = rules
  }

  /** A member has started. `recovered` is the content of its log. */
  booted(id: MemberId, recovered: LogStore.Recovered): void {
    const log = DurableLog.of(recovered)
    // Entries that an interrupted write left on the disk count too.
    if (!this.witnesses.has(id)) {
      for (const [position, term] of log.terms.entries()) {
        this.kept.add(`${log.previousIndex + position + 1}:${term}`)
      }
    }
    const before = this.logs.get(id)
    if (before !== undefined) this.recoveredAll(id, before, log)
    this.underWay.delete(id)
    this.voted(id, log.hardState)
    this.logs.set(id, log)
  }

  /** The member has lost its disk, with its votes and acknowledgements. */
  lost(id: MemberId): void {
    const log = this.logs.get(id)
    if (log !== undefined) this.lostLogs.set(id, log)
    this.logs.delete(id)
    this.underWay.delete(id)
  }

  /** A member starts a write. */
  writing(id: MemberId, writes: ReadonlyArray<LogStore.LogWrite>): void {
    this.underWay.set(id, writes)
    for (const write of writes) {
      if (write._tag !== "Append") continue
      for (const entry of write.entries) this.contents.set(this.contentKey(id, entry), entry.data)
    }
  }

  /** Checks the entries that a member read from its log. */
  read(id: MemberId, entries: ReadonlyArray<Entry.Entry>): void {
    for (const entry of entries) {
      const written = this.contents.get(this.contentKey(id, entry))
      this.rules.check(
        "a log returns entries as they were written",
        written !== undefined && equal(written, entry.data),
        () =>
          `${name(id)} reads entry ${entry.index} of term ${entry.term} from its log, but no member wrote this content`
      )
    }
  }

  private contentKey(id: MemberId, { index, term }: Entry.Entry): string {
    return `${index}:${term}${this.witnesses.has(id) ? ":witness" : ""}`
  }

  /** The write in progress is durable. */
  written(id: MemberId, writes: ReadonlyArray<LogStore.LogWrite>): void {
    this.underWay.delete(id)
    const log = this.logs.get(id)
    if (log === undefined) return
    for (const write of writes) {
      if (write._tag === "HardState") {
        this.voted(id, write.hardState)
        this.rules.check(
          "terms grow",
          write.hardState.term >= log.hardState.term,
          () => `${name(id)} went from term ${log.hardState.term} back to ${write.hardState.term}`
        )
      }
      if (write._tag === "Append") this.appended(id, log, write.entries)
      log.apply(write)
      if (write._tag === "Append") this.reformed(id, log, write.entries[0]!.index)
    }
  }

  private voted(id: MemberId, { term, vote }: HardState.HardState): void {
    const key = `${id}:${term}`
    const known = this.votes.get(key)
    this.rules.check(
      "one vote per term",
      known === undefined || known === vote,
      () => `${name(id)} has a vote for ${name(vote)} of term ${term} on its disk, after one for ${name(known!)}`
    )
    if (vote !== "") this.votes.set(key, vote)
  }

  private appended(id: MemberId, log: DurableLog, entries: ReadonlyArray<Entry.Entry>): void {
    let previousTerm = log.termAt(entries[0]!.index - 1)
    const isWitness = this.witnesses.has(id)
    for (const entry of entries) {
      if (isWitness) {
        this.rules.check(
          "a witness holds no data",
          entry.kind === EntryKind.Configuration || entry.data.length === 0,
          () => `${name(id)}, a witness, stores ${entry.data.length} bytes of entry ${entry.index}`
        )
      }
      const key = `${entry.index}:${entry.term}`
      if (!isWitness) this.kept.add(key)
      if (previousTerm !== undefined) {
        const known = this.entries.get(key)
        const data = isWitness ? undefined : entry.data
        if (known === undefined || (known.data === undefined && data !== undefined)) {
          this.entries.set(key, { previousTerm, data })
        }
        if (known !== undefined) {
          const same = known.previousTerm === previousTerm &&
            (known.data === undefined || data === undefined || equal(known.data, data))
          this.rules.check(
            "log matching",
            same,
            () =>
              `${
                name(id)
              } has another entry ${entry.index} of term ${entry.term} than other members, or another one before it`
          )
        }
      }
      previousTerm = entry.term
    }
  }

  /**
   * Checks the configurations in a log from `firstIndex` on. Each must overlap with the one before it, and must be
   * appended only after that one was committed. A configuration is in force from its append on, so it is committed by
   * its own quorum, of both halves if it is joint. The leader's status does not show by which configuration it counted,
   * because it appends the final configuration in the same turn. The log shows it.
   */
  private reformed(id: MemberId, { configurations }: DurableLog, firstIndex: LogIndex): void {
    for (const [position, { configuration, index }] of configurations.entries()) {
      const before = configurations[position - 1]
      if (before === undefined || index < firstIndex) continue
      this.rules.check(
        "quorums of successive configurations overlap",
        haveOverlap(before.configuration, configuration),
        () =>
          `${
            name(id)
          } has a configuration at ${index} with a quorum that does not overlap with all of the one at ${before.index}`
      )
      this.rules.check(
        "a quorum holds each committed entry",
        this.isOnQuorum(before.index, id, before.configuration),
        () =>
          `${
            name(id)
          } has a configuration at ${index}, but the one before it, at ${before.index}, is on too few disks: ${this.describe()}`
      )
    }
  }

  /** Returns the content of a member's disk. */
  of(id: MemberId): DurableLog | undefined {
    return this.logs.get(id)
  }

  /** Returns the vote on a member's disk. */
  voteOf(id: MemberId, term: Term): MemberId | undefined {
    return this.votes.get(`${id}:${term}`)
  }

  /** Returns whether a quorum of disks has a vote for the candidate. */
  isVotedFor(candidate: MemberId, term: Term, configuration: Configuration.Configuration): boolean {
    return configuration.voters.length > 0 && isQuorum(configuration, (id) => this.voteOf(id, term) === candidate)
  }

  /** Returns whether the entry was on a disk with its data. */
  haveKept(index: LogIndex, term: Term): boolean {
    return this.kept.has(`${index}:${term}`)
  }

  /** Returns whether the member's disk has the entry. Without `term`, an entry of any term counts. */
  holds(id: MemberId, index: LogIndex, term: Term | undefined): boolean {
    const log = this.logs.get(id) ?? this.lostLogs.get(id)
    const own = log?.termAt(index)
    return log !== undefined && (index <= log.previousIndex || (own !== undefined && own === (term ?? own)))
  }

  /** Returns whether one member's log is more up to date than the other's (Raft paper §5.4.1). */
  isAhead(id: MemberId, other: MemberId): boolean {
    const [mine, its] = [this.logs.get(id), this.logs.get(other)]
    if (mine === undefined || its === undefined) return its === undefined
    return mine.lastTerm > its.lastTerm || (mine.lastTerm === its.lastTerm && mine.lastIndex > its.lastIndex)
  }

  /** Returns whether an entry that a leader reports as committed is on a quorum of disks. */
  isOnQuorum(index: LogIndex, leader: MemberId, configuration: Configuration.Configuration): boolean {
    // The leader's own disk may not have the entry yet, so its term is unknown.
    const terms = new Set<Term>()
    for (const log of this.logs.values()) {
      const term = log.termAt(index)
      if (term !== undefined) terms.add(term)
    }
    const disk = this.logs.get(leader)
    if (disk !== undefined && index <= disk.previousIndex) return true
    const own = disk?.termAt(index)
    const candidates = own === undefined ? [...terms] : [own]
    const half = (voters: ReadonlyArray<MemberId>, term: Term): boolean => {
      const holders = voters.filter((voter) => this.holds(voter, index, term))
      return voters.length === 0 ||
        (holders.length > voters.length / 2 && holders.some((voter) => !this.witnesses.has(voter)))
    }
    return candidates.some((term) => half(configuration.voters, term) && half(configuration.outgoing, term))
  }

  /** Checks that a recovered log has everything that was synced, except for compacted entries. */
  private recoveredAll(id: MemberId, before: DurableLog, after: DurableLog): void {
    const { hardState } = before
    const kept = after.hardState.term > hardState.term ||
      (after.hardState.term === hardState.term && (hardState.vote === "" || after.hardState.vote === hardState.vote))
    this.rules.check(
      "term and vote survive a restart",
      kept,
      () =>
        `${name(id)} had term ${hardState.term} and vote ${
          name(hardState.vote)
        }, and restarts with ${after.hardState.term} and ${name(after.hardState.vote)}`
    )
    const lost = firstLost(before, after, this.underWay.get(id) ?? [])
    this.rules.check(
      "synced entries survive a restart",
      lost === undefined,
      () =>
        `${name(id)} had entry ${lost} of term ${
          before.termAt(lost!)
        }, and restarts with a log that ends at ${after.lastIndex}`
    )
  }

  describe(): string {
    return [...this.logs].map(([id, { lastIndex, previousIndex }]) => `${name(id)} ${previousIndex + 1}-${lastIndex}`)
      .join(", ")
  }
}

export const equal = (a: Uint8Array, b: Uint8Array): boolean => {
  if (a === b) return true
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false
  return true
}
