/**
 * Checks the rules of Raft on everything that members write, send and apply, and keeps the first violation. It sees
 * members only through the services that raft uses, so it works with any composition.
 *
 * - Election safety, log matching, leader completeness and state machine safety (Raft paper, figure 3).
 * - Votes and acknowledgements are sent only after the sync that they depend on.
 * - A leader has a quorum of durable votes. There is no leader of a later term during a lease.
 * - A committed entry is in a quorum of durable logs, of both halves of a joint configuration, and has the promised
 *   number of copies with data.
 * - A witness gets an entry only after a disk has its data, and stores no data.
 * - Terms, commit indexes and applied indexes never decrease.
 * - A refused proposal never takes effect.
 * - A member of an older version gets nothing that it does not know.
 */
import * as ConfigurationCodec from "@dkv/raft/codec/ConfigurationCodec"
import * as Codec from "@dkv/raft/codec/PeerMessageCodec"
import { ClusterLevel, Configuration, EntryKind } from "@dkv/raft"
import type { AppendReply } from "@dkv/raft/core/Message"
import type { Entry, EntryHead, LogIndex, LogStore, MemberId, RaftNode, Term } from "@dkv/raft"
import { Disks, equal } from "./Disks.ts"
import { Events } from "./Events.ts"
import * as TraceLines from "./TraceLines.ts"
import { name } from "../Names.ts"
import { Proposed } from "./Proposed.ts"
import { Rules } from "./Rules.ts"
import { SentEntries } from "./SentEntries.ts"
import type { DurableLog } from "./DurableLog.ts"

/** The fields of the status by which a leader counts a quorum. */
type Measure = Pick<RaftNode.Status, "configuration" | "copies">

interface Boot {
  /** As of the last check. */
  measure: Measure | undefined
  term: Term
  commitIndex: LogIndex
  appliedIndex: LogIndex
  /** The index of the last applied command, or of the snapshot that includes it. */
  commandIndex: LogIndex
}

/** An applied command and its result. They must be the same on all members. */
interface Applied {
  readonly term: Term
  readonly data: Uint8Array
  readonly result: Uint8Array | undefined
}

/** A member's candidacy. */
interface Candidacy {
  readonly term: Term
  /** The configurations by which the candidate may count its votes, even votes that arrive late. */
  readonly configurations: ReadonlyArray<Configuration.Configuration>
}

export class Watch {
  readonly rules = new Rules()
  readonly disks = new Disks(this.rules)
  /** Every applied command, by index. */
  readonly applied = new Map<LogIndex, Applied>()
  readonly events = new Events()
  /** Called with each candidate, once per term. */
  onStand: (candidate: MemberId) => void = () => {}
  /** Called with each leader that asks another member to take over. */
  onHandOver: (leader: MemberId, successor: MemberId) => void = () => {}
  /** Called when a member sends its vote, with both members. */
  onVote: (from: MemberId, to: MemberId) => void = () => {}
  /** Called once with each command, in the order of the log, and with the member that begins to apply it. */
  onCommand: (command: Entry.Entry, member: MemberId) => void = () => {}
  /** Called with the first result of each command. */
  onResult: (command: Entry.Entry, result: Uint8Array) => void = () => {}
  /** Called with a line per message, sync, commit and applied batch. */
  trace: ((line: string) => void) | undefined
  lastApplied: { readonly index: LogIndex; readonly term: Term } = { index: 0, term: 0 }
  /** The highest term that had a leader. */
  termLed: Term = 0
  commitIndex: LogIndex = 0
  /** The last entry that a leader reported as committed and had on its own disk. */
  private committed: { readonly index: LogIndex; readonly term: Term } = { index: 0, term: 0 }
  /** The highest cluster level that each member's program knows. */
  readonly levels = new Map<MemberId, number>()
  /** The highest level in any log. */
  levelSeen: number = ClusterLevel.lowest
  /** The cluster's level, as far as it is committed. */
  level: number = ClusterLevel.lowest
  /** The level at which each command was applied first. */
  private readonly commandLevels = new Map<LogIndex, number | undefined>()
  /** The lowest index of an entry that raises the cluster to each level. */
  private readonly raisedAt = new Map<number | undefined, LogIndex>()
  private readonly boots = new Map<MemberId, Boot>()
  private readonly leaders = new Map<Term, MemberId>()
  /** The last candidacy of each member. */
  private readonly candidacies = new Map<MemberId, Candidacy>()
  private readonly sentEntries = new SentEntries()
  private readonly proposed = new Proposed()
  /** Votes that were sent, by member and term. */
  private readonly votes = new Map<string, MemberId>()

  /** A member has started. `recovered` is the content of its log. */
  booted(id: MemberId, recovered: LogStore.Recovered): void {
    this.disks.booted(id, recovered)
    const { term } = recovered.hardState
    this.boots.set(id, { measure: undefined, term, commitIndex: 0, appliedIndex: 0, commandIndex: 0 })
  }

  /** The member has lost its disk, with its votes and acknowledgements. */
  lost(id: MemberId): void {
    this.disks.lost(id)
    this.boots.delete(id)
  }

  writing(id: MemberId, writes: ReadonlyArray<LogStore.LogWrite>): void {
    for (const write of writes) {
      if (write._tag !== "Append") continue
      this.proposed.writing(write.entries)
      for (const entry of write.entries) if (entry.kind === EntryKind.Configuration) this.understood(id, entry)
    }
    this.disks.writing(id, writes)
  }

  written(id: MemberId, writes: ReadonlyArray<LogStore.LogWrite>): void {
    this.trace?.(`${name(id)} has on its disk ${TraceLines.ofWrites(writes)}`)
    this.disks.written(id, writes)
  }

  sent(from: MemberId, to: MemberId, frame: Uint8Array): void {
    const log = this.disks.of(from)
    if (log === undefined) return
    const message = Codec.decode(frame)
    this.trace?.(`${name(from)} > ${name(to)} ${TraceLines.ofMessage(message)}`)
    switch (message._tag) {
      case "TimeoutNow":
        return this.onHandOver(from, to)
      case "VoteRequest":
        if (message.preVote || this.candidacies.get(from)?.term === message.term) return
        this.candidacies.set(from, { term: message.term, configurations: this.configurationsOf(from) })
        return this.onStand(from)
      case "VoteReply": {
        if (!message.granted || message.preVote) return
        if (this.disks.witnesses.has(from)) this.events.add("votes of witnesses")
        const durable = this.disks.voteOf(from, message.term)
        this.rules.check(
          "a vote is durable before it is sent",
          durable === to,
          () =>
            `${name(from)} votes for ${name(to)} in term ${message.term}, but the vote on its disk is for ${
              name(durable ?? "")
            }`
        )
        const before = this.votes.get(`${from}:${message.term}`)
        this.rules.check(
          "one vote per term",
          before === undefined || before === to,
          () => `${name(from)} votes for ${name(to)} in term ${message.term}, after ${name(before!)}`
        )
        this.votes.set(`${from}:${message.term}`, to)
        this.onVote(from, to)
        return
      }
      case "AppendReply": {
        if (!message.success) return
        this.rules.check(
          "an acknowledgement follows its sync",
          message.index <= log.lastIndex,
          () => `${name(from)} acknowledges entry ${message.index}, but its disk ends at ${log.lastIndex}`
        )
        this.holdsWhatWasSent(from, log, message)
        this.rules.check(
          "the term of a reply is durable",
          message.term <= log.hardState.term,
          () => `${name(from)} replies in term ${message.term}, but the term on its disk is ${log.hardState.term}`
        )
        return
      }
      case "SnapshotProgress":
        if (message.state !== "installed") return
        return this.events.add(
          this.disks.witnesses.has(from) ? "snapshots installed by witnesses" : "snapshots installed"
        )
      case "Append":
        this.sentEntries.append(message)
        if (this.disks.witnesses.has(to)) this.told(to, message.entries)
        return this.leads(from, message.term)
      case "Heartbeat":
        return this.leads(from, message.term)
    }
  }

  private understood(id: MemberId, { data, index }: Entry.Entry): void {
    const configuration = ConfigurationCodec.decode(data)
    // A member that was removed may get a little more before it knows.
    if (Configuration.find(configuration, id) === undefined) return
    const level = ClusterLevel.of(configuration)
    const known = this.levels.get(id) ?? ClusterLevel.known
    this.rules.check(
      "a member gets only what its program knows",
      level <= known,
      () => `${name(id)} gets entry ${index} of level ${level}, but its program knows levels up to ${known}`
    )
    const raisedAt = this.raisedAt.get(level)
    if (raisedAt !== undefined || level > this.levelSeen) this.raisedAt.set(level, Math.min(index, raisedAt ?? index))
    if (level <= this.levelSeen) return
    this.levelSeen = level
    this.events.add("levels raised")
  }

  /**
   * A member that acknowledges an entry must have the leader's entry on its disk. It may also have entries of a later
   * leader already: then the acknowledgement does not count.
   */
  private holdsWhatWasSent(id: MemberId, log: DurableLog, { index, term }: AppendReply): void {
    const sentTerm = this.sentEntries.termAt(term, index)
    if (sentTerm === undefined || index < log.previousIndex || log.hardState.term > term) return
    const own = log.termAt(index)
    this.rules.check(
      "an acknowledgement follows its sync",
      own === sentTerm,
      () => `${name(id)} acknowledges entry ${index} of term ${sentTerm}, but the one on its disk is of term ${own}`
    )
  }

  private told(witness: MemberId, entries: ReadonlyArray<EntryHead>): void {
    for (const { index, term } of entries) {
      this.rules.check(
        "a witness gets an entry after a disk has its data",
        this.disks.haveKept(index, term),
        () => `${name(witness)}, a witness, gets entry ${index} of term ${term}, but no disk has its data`
      )
    }
  }

  private leads(id: MemberId, term: Term): void {
    const known = this.leaders.get(term)
    this.rules.check(
      "election safety",
      known === undefined || known === id,
      () => `${name(id)} and ${name(known!)} lead in term ${term}`
    )
    if (known !== undefined) return
    this.leaders.set(term, id)
    this.elected(id, term)
    if (term <= this.termLed) return
    this.termLed = term
    const log = this.disks.of(id)
    if (log === undefined) return
    for (const { index, term: entryTerm } of [this.lastApplied, this.committed]) {
      if (index <= log.previousIndex || entryTerm >= term) continue
      this.rules.check(
        "leader completeness",
        log.termAt(index) === entryTerm,
        () => `${name(id)} leads term ${term} without entry ${index} of term ${entryTerm}, which is committed`
      )
    }
  }

  /** Checks a leader the first time that it leads in a term. */
  private elected(id: MemberId, term: Term): void {
    if (this.disks.of(id) === undefined) return
    const vote = this.disks.voteOf(id, term)
    this.rules.check(
      "a leader's own vote is durable",
      vote === id,
      () => `${name(id)} leads term ${term}, but the vote on its disk is for ${name(vote ?? "")}`
    )
    const candidacy = this.candidacies.get(id)
    // A single voter sends no vote requests.
    const configurations = candidacy?.term === term ? candidacy.configurations : this.configurationsOf(id)
    if (configurations.length === 0) return
    this.rules.check(
      "a quorum of durable votes elects",
      configurations.some((configuration) => this.disks.isVotedFor(id, term, configuration)),
      () => {
        const voters = [...new Set(configurations.flatMap(Configuration.voterIds))]
        const votes = voters.map((voter) => `${name(voter)} ${name(this.disks.voteOf(voter, term) ?? "")}`)
        return `${name(id)} leads term ${term}, but the votes on disk are: ${votes.join(", ")}`
      }
    )
  }

  /**
   * Returns the configurations that a member may use: the one of the last check, and the newest on its disk. A newer
   * one is on its disk before the member asks for votes.
   */
  private configurationsOf(id: MemberId): ReadonlyArray<Configuration.Configuration> {
    const seen = this.boots.get(id)?.measure?.configuration
    const newest = this.disks.of(id)?.configurations.at(-1)?.configuration
    return [seen, newest].filter((configuration) => configuration !== undefined)
  }

  /**
   * Registers a proposal to a member. The returned commands are used in place of the given ones, so that their bytes
   * identify the proposal.
   */
  propose(commands: ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> {
    return this.proposed.begin(commands)
  }

  turnDown(id: MemberId, commands: ReadonlyArray<Uint8Array>, why: string): void {
    for (const { index, term } of this.proposed.turnDown(commands)) {
      this.rules.check(
        "a refused proposal never takes effect",
        this.applied.get(index)?.term !== term,
        () => `${name(id)} refused entry ${index} of term ${term}, which was applied: ${why}`
      )
    }
  }

  /** A member begins to apply commands. It may store and show their changes, and stop before it has the results. */
  applying(id: MemberId, commands: ReadonlyArray<Entry.Entry>, level: number | undefined): void {
    for (const command of commands) {
      const { index } = command
      const raisedAt = this.raisedAt.get(level) ?? 0
      this.rules.check(
        "all members apply a command at the same level",
        index > raisedAt,
        () => `${name(id)} applies entry ${index} at level ${level}, which begins with entry ${raisedAt}`
      )
      if (this.commandLevels.has(index)) {
        const first = this.commandLevels.get(index)
        this.rules.check(
          "all members apply a command at the same level",
          level === first,
          () => `${name(id)} applies entry ${index} at level ${level}, but it was applied at level ${first}`
        )
      } else {
        this.commandLevels.set(index, level)
        this.onCommand(command, id)
      }
    }
  }

  /** Checks the commands that a member's state machine has applied, and their results. */
  apply(id: MemberId, commands: ReadonlyArray<Entry.Entry>, results: ReadonlyArray<Uint8Array>): void {
    if (commands.length > 0) this.trace?.(`${name(id)} applies ${commands.map(({ index }) => index).join(" ")}`)
    const boot = this.boots.get(id)
    for (const [position, entry] of commands.entries()) {
      this.rules.check(
        "applied indexes grow",
        boot === undefined || entry.index > boot.commandIndex,
        () => `${name(id)} applies entry ${entry.index} after ${boot!.commandIndex}`
      )
      if (boot !== undefined) boot.commandIndex = entry.index
      const result = results[position]
      const known = this.applied.get(entry.index)
      if (known === undefined) {
        this.applied.set(entry.index, { term: entry.term, data: entry.data, result })
        if (result !== undefined) this.onResult(entry, result)
        this.rules.check(
          "a refused proposal never takes effect",
          !this.proposed.isTurnedDown(entry.index, entry.term),
          () => `${name(id)} applies entry ${entry.index} of term ${entry.term}, which was refused to its caller`
        )
        if (entry.index > this.lastApplied.index) this.lastApplied = { index: entry.index, term: entry.term }
      } else {
        this.rules.check(
          "state machine safety",
          known.term === entry.term && equal(known.data, entry.data),
          () =>
            `${
              name(id)
            } applies an entry ${entry.index} of term ${entry.term} that differs from the one of term ${known.term} applied elsewhere`
        )
        // A state machine is deterministic: a new leader must be able to repeat the result.
        this.rules.check(
          "state machine safety",
          result !== undefined && known.result !== undefined && equal(known.result, result),
          () => `${name(id)} has another result for entry ${entry.index} of term ${entry.term} than other members`
        )
      }
    }
  }

  status(id: MemberId, status: RaftNode.Status): void {
    this.level = Math.max(this.level, status.level ?? ClusterLevel.lowest)
    const boot = this.boots.get(id)
    if (boot === undefined) return
    const before = boot.measure ??= status
    if (status.role === "Leader") this.leads(id, status.term)
    boot.measure = status
    this.lease(id, status)
    this.grows(id, boot, status)
    if (status.commitIndex === boot.commitIndex) return
    this.trace?.(`${name(id)} knows that ${status.commitIndex} is committed`)
    this.rules.check(
      "the commit index grows",
      status.commitIndex > boot.commitIndex,
      () => `${name(id)} decreases its commit index from ${boot.commitIndex} to ${status.commitIndex}`
    )
    boot.commitIndex = status.commitIndex
    if (status.commitIndex <= this.commitIndex || status.role !== "Leader") return
    this.commitIndex = status.commitIndex
    const term = this.disks.of(id)?.termAt(status.commitIndex)
    if (term !== undefined) this.committed = { index: status.commitIndex, term }
    this.commits(id, status.commitIndex, before.configuration === status.configuration ? [status] : [status, before])
  }

  /**
   * Checks the new commit index of a leader. Since the last check, the leader may have committed, changed its
   * configuration and committed again. So it may have counted by either configuration. `Disks` checks that a
   * configuration was committed by its own quorum, when the next one is written.
   */
  private commits(id: MemberId, commitIndex: LogIndex, measures: ReadonlyArray<Measure>): void {
    const met = measures.filter(({ configuration }) => this.disks.isOnQuorum(commitIndex, id, configuration))
    this.rules.check(
      "a quorum holds each committed entry",
      met.length > 0,
      () =>
        `${name(id)} reports entry ${commitIndex} as committed, but it is on too few disks: ${this.disks.describe()}`
    )
    const term = this.disks.of(id)?.termAt(commitIndex)
    const counts = met.map(({ configuration, copies }) => {
      const holders = Configuration.voterIds(configuration).filter((voter) =>
        this.disks.holds(voter, commitIndex, term)
      )
      const full = holders.filter((voter) => !this.disks.witnesses.has(voter)).length
      return { copies, full, holders: holders.length, voters: configuration.voters.length }
    })
    this.rules.check(
      "a committed entry has the promised copies",
      counts.some(({ copies, full }) => full >= copies),
      () =>
        `${name(id)} reports entry ${commitIndex} as committed, with ${
          counts.map(({ copies, full }) => `${full} of ${copies} copies`).join(" or ")
        }: ${this.disks.describe()}`
    )
    if (counts.some(({ full, holders, voters }) => holders > full && full * 2 <= voters)) {
      this.events.add("commits that needed a witness")
    }
  }

  /** Checks a lease. A lease can end without any event at the member. */
  lease(id: MemberId, status: RaftNode.Status): void {
    if (!status.hasLease) return
    this.rules.check(
      "no new leader is elected during a lease",
      this.termLed === status.term,
      () => `${name(id)} has a lease in term ${status.term}, but term ${this.termLed} has a leader`
    )
  }

  private grows(id: MemberId, boot: Boot, { appliedIndex, commitIndex, term }: RaftNode.Status): void {
    if (term !== boot.term) {
      this.rules.check("terms grow", term > boot.term, () => `${name(id)} goes from term ${boot.term} back to ${term}`)
      boot.term = term
    }
    if (appliedIndex === boot.appliedIndex) return
    this.rules.check(
      "applied indexes grow",
      appliedIndex > boot.appliedIndex,
      () => `${name(id)} decreases its applied index from ${boot.appliedIndex} to ${appliedIndex}`
    )
    this.rules.check(
      "only committed entries are applied",
      appliedIndex <= commitIndex,
      () => `${name(id)} has applied entry ${appliedIndex}, but its commit index is ${commitIndex}`
    )
    boot.appliedIndex = appliedIndex
    // A snapshot includes commands that were applied on other members.
    boot.commandIndex = Math.max(boot.commandIndex, appliedIndex)
  }

  /** Checks the sizes of a member's queues and tables. */
  gauges(id: MemberId, gauges: ReadonlyArray<RaftNode.Gauge>): void {
    const beyond = gauges.find(({ limit, value }) => value > limit)
    this.rules.check(
      "queues stay within their limits",
      beyond === undefined,
      () => `${name(id)} exceeds ${beyond!.name}: ${beyond!.value} of ${beyond!.limit}`
    )
  }
}
