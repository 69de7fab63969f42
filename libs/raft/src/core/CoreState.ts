/** The protocol state of one member, with the operations that several rules share. Only the rules of `Core` change it. */
import * as Configuration from "./Configuration.ts"
import type { LogIndex, MemberId, Term } from "./Entry.ts"
import type { HardState } from "./HardState.ts"
import type { ChangeMembership } from "./Input.ts"
import { AcknowledgedEntriesLost, invariant } from "./Invariant.ts"
import type { LogShape } from "./LogShape.ts"
import type { Message } from "./Message.ts"
import * as Output from "./Output.ts"
import type { Progress } from "./Progress.ts"

export type RoleName = "Follower" | "PreCandidate" | "Candidate" | "Leader" | "Learner" | "Witness"

export interface Settings {
  /**
   * A follower that receives nothing from a leader for one to two of these starts an election. The same on all members.
   */
  readonly electionTimeoutMillis: number
  readonly heartbeatMillis: number
  /**
   * How long a busy leader waits for an append that carries a new commit index. After that it sends the commit index in a
   * heartbeat. An idle leader does so once it has applied the entry.
   */
  readonly commitDelayMillis: number
  /** Unacknowledged messages per peer. */
  readonly windowMessagesMax: number
  /** Unacknowledged payload bytes per peer. */
  readonly windowBytesMax: number
  /** Payload bytes in one message. */
  readonly messageBytesMax: number
  /** Entries in one message. */
  readonly messageEntriesMax: number
  /** Groups that a leader appends before its own disk has written them. Beyond that it answers `Busy`. */
  readonly pendingAppendsMax: number
  /** Payload bytes that a leader appends beyond the commit index. Beyond that it answers `Busy`. */
  readonly uncommittedBytesMax: number
  /** The highest cluster level that this member is ready for; see `ClusterLevel`. Default 0: it keeps the present one. */
  readonly levelMax?: number
}

interface PendingAppend {
  readonly number: number
  /** When it was ordered. */
  readonly at: number
  /**
   * Whether this member appended it as the leader. Other writes hold entries received from a leader; `leadersAtOnce`
   * limits those.
   */
  readonly own: boolean
  lastIndex: LogIndex
}

export interface PendingRead {
  /** The member that asked; empty for this member itself. */
  readonly from: MemberId
  readonly id: number
}

export interface Reads {
  /** Reads that no round covers yet. */
  waiting: Array<PendingRead>
  /** Reads that round `round` covers. `index` is the commit index at the start of that round. */
  confirming: Array<PendingRead>
  round: number
  index: LogIndex
}

export const makeReads = (): Reads => ({ waiting: [], confirming: [], round: 0, index: 0 })

/** A member with a damaged state waits this many election timeouts longer before it starts an election. */
export const deferenceElectionTimeouts = 2

/** What a member starts with. */
export interface Options {
  readonly id: MemberId
  readonly settings: Settings
  /** Default false. */
  readonly witness?: boolean
  readonly hardState: HardState
  readonly log: LogShape
  readonly appliedIndex: LogIndex
  readonly configurations: ReadonlyArray<
    { readonly index: LogIndex; readonly configuration: Configuration.Configuration }
  >
  /** Default false. */
  readonly stateDamaged?: boolean
  readonly now: number
  readonly jitter: number
}

export class CoreState {
  readonly id: MemberId
  readonly settings: Settings
  /** This member is a witness: it keeps no data. Its start options and its configuration both say so. */
  readonly witness: boolean
  readonly out: Output.Outputs = Output.make()

  /** Monotonic time in milliseconds, and a random number in [0, 1), both as of the present batch. */
  now: number
  jitter = 0

  role: RoleName
  /** Changes with every change of role. */
  epoch = 0
  term: Term
  vote: MemberId
  leader: MemberId = ""

  readonly log: LogShape
  durableIndex: LogIndex
  commitIndex: LogIndex
  appliedIndex: LogIndex

  /**
   * Numbers of the last write that was ordered, of the last one that is durable, and of the last change of term or
   * vote.
   */
  writeNumber = 0
  writtenNumber = 0
  hardStateWrite = 0
  readonly pendingAppends: Array<PendingAppend> = []

  /** The last configuration that cannot be undone, then those that still can, ascending. The last one is in force. */
  readonly configurations: Array<{ readonly index: LogIndex; readonly configuration: Configuration.Configuration }>
  /** Whether a committed configuration has contained this member. A configuration that was undone does not count. */
  wasMember = false

  /** The cluster levels that the connected members are ready for; see `ClusterLevel`. */
  readonly announced = new Map<MemberId, number>()

  /** The state machine is damaged, and the log is sound. See `StateDamage`. */
  stateDamaged: boolean
  /** Of a leader with a damaged state: when it tries again to transfer leadership. */
  handOverAt = -Infinity

  /** When this run of the member began. */
  readonly startedAt: number
  /** When the last message from a leader came, and whether the link to it has broken since. */
  contactAt: number
  contactBroken = false
  electionTimeout: number
  electionDeadline: number
  heartbeatDeadline = Infinity
  quorumDeadline = Infinity
  /** Of a leader with a commit index to send: when to send it in a heartbeat of its own. */
  commitDeadline = Infinity
  /** Of a leader: a heartbeat interval after it last had several uncommitted entries. */
  busyUntil = -Infinity

  /** The replies that a candidate has so far. */
  readonly votes = new Map<MemberId, boolean>()
  /** The leader asked for the present candidacy. */
  transferring = false

  /** Of a follower: the log is known to agree with the present leader's up to here. */
  matchedIndex: LogIndex = 0

  /** A follower's answer to the appends of the present batch. */
  ack: { readonly to: MemberId; readonly index: LogIndex } | undefined

  /** Of a leader. */
  readonly progress = new Map<MemberId, Progress>()
  /** First index of this leadership. Reads and membership changes wait until it is committed. */
  leaderSince: LogIndex = 0
  matchChanged = false
  uncommittedBytes = 0
  readonly uncommitted: Array<{ readonly lastIndex: LogIndex; readonly bytes: number }> = []
  /**
   * Groups that this member appended as the leader and has not applied: their last indexes and sizes. Their commands
   * stay in memory until then.
   */
  unappliedBytes = 0
  readonly unapplied: Array<{ readonly lastIndex: LogIndex; readonly bytes: number }> = []
  /** Number of the last permit. Numbers are never reused, so a late report is recognised even in a later leadership. */
  permitNumber = 0
  /** Counts heartbeat broadcasts in this leadership. */
  round = 0
  /** When the last rounds were sent. The position is the round's number modulo `roundsRememberedMax`. */
  readonly roundsSentAt: Array<number> = []
  /** In this leadership, this member has asked another one to start an election. */
  sentTimeoutNow = false
  readonly reads: Reads = makeReads()
  change: { readonly id: number; readonly index: LogIndex } | undefined
  /** A requested change that waits until the cluster's new level is committed. */
  waitingChange: ChangeMembership | undefined
  transfer: { readonly id: number; readonly to: MemberId; readonly deadline: number; asked: boolean } | undefined

  constructor(options: Options) {
    this.id = options.id
    this.settings = options.settings
    this.witness = options.witness ?? false
    this.stateDamaged = options.stateDamaged ?? false
    this.term = options.hardState.term
    this.vote = options.hardState.vote
    this.log = options.log
    this.durableIndex = options.log.lastIndex
    this.commitIndex = options.appliedIndex
    this.appliedIndex = options.appliedIndex
    this.configurations = options.configurations.length === 0
      ? [{ index: 0, configuration: Configuration.empty }]
      : [...options.configurations]
    this.noteMembership()
    this.role = this.restingRole
    this.now = options.now
    this.startedAt = this.now
    this.contactAt = -Infinity
    this.electionTimeout = this.settings.electionTimeoutMillis * (1 + options.jitter)
    this.electionDeadline = this.now + this.electionTimeout + this.deferenceMillis
    invariant(
      this.commitIndex <= this.log.lastIndex,
      `applied up to ${this.commitIndex}, but the log ends at ${this.log.lastIndex}`
    )
  }

  /** The configuration in force. */
  get configuration(): Configuration.Configuration {
    return this.configurations[this.configurations.length - 1]!.configuration
  }

  /** The state is older than the log, and the configuration was lost with it. The next snapshot has it. */
  get lacksConfiguration(): boolean {
    return this.stateDamaged && this.configuration.members.length === 0
  }

  /** The log index of the configuration in force. */
  get configurationIndex(): LogIndex {
    return this.configurations[this.configurations.length - 1]!.index
  }

  /**
   * Whether this member may start an election. A member whose removal is not committed may do so, and sometimes has to:
   * if no other member has the entry that removes it, none of them can win without its vote (dissertation §4.2.2).
   */
  get isElectable(): boolean {
    return this.configurations.some(({ configuration }) => Configuration.isVoter(configuration, this.id))
  }

  /**
   * How much longer than usual this member waits before it starts an election, so that members that are preferred can
   * win first.
   */
  get deferenceMillis(): number {
    const timeouts = (Configuration.prefersAnother(this.configuration, this.id) ? 1 : 0) +
      (this.stateDamaged ? deferenceElectionTimeouts : 0)
    return timeouts * this.settings.electionTimeoutMillis
  }

  /** The role of this member while it neither leads nor is a candidate. A witness has no data, so it never leads. */
  get restingRole(): RoleName {
    return this.witness ? "Witness" : this.isElectable ? "Follower" : "Learner"
  }

  /** Entries up to here may be applied: they are committed, and durable in this member's own log. */
  get applicableIndex(): LogIndex {
    return Math.min(this.commitIndex, this.durableIndex)
  }

  /**
   * Entries up to here may leave memory. They are durable and applied here, and every member in `Replicate` that
   * answers has them durably. Slower members get them from the log.
   */
  get releasableIndex(): LogIndex {
    let index = Math.min(this.appliedIndex, this.durableIndex)
    if (this.role !== "Leader") return index
    for (const progress of this.progress.values()) {
      if (progress.state === "Replicate" && this.answers(progress.id)) index = Math.min(index, progress.match)
    }
    return index
  }

  /** Of a leader: whether the member answered within the last election timeout. A leader counts itself as answering. */
  answers(id: MemberId): boolean {
    return id === this.id || this.progress.get(id)?.isActive(this.now, this.settings.electionTimeoutMillis) === true
  }

  /** Orders a write and returns its number. */
  write(write: Output.Write): number {
    this.out.writes.push(write)
    return ++this.writeNumber
  }

  /** Orders the present term and vote to be written. */
  writeHardState(): void {
    this.hardStateWrite = this.write({ _tag: "HardState", term: this.term, vote: this.vote })
  }

  /** Orders a message. It leaves once the present term and vote are durable, and write number `after` if given. */
  send(to: MemberId, message: Message, after = this.hardStateWrite): void {
    this.out.messages.push({ to, message, after })
  }

  /** Records that write number `number` holds the entries up to the end of the log. */
  appended(number: number): void {
    this.pendingAppends.push({ number, at: this.now, own: this.role === "Leader", lastIndex: this.log.lastIndex })
  }

  /** Removes the entries from `index` on, and all state that depends on them. */
  truncate(index: LogIndex): void {
    invariant(
      index > this.commitIndex,
      `a leader replaces entry ${index}, but entries up to ${this.commitIndex} are committed`
    )
    this.log.truncate(index)
    this.durableIndex = Math.min(this.durableIndex, index - 1)
    for (const pending of this.pendingAppends) pending.lastIndex = Math.min(pending.lastIndex, index - 1)
    const out = this.out
    out.truncatedFrom = out.truncatedFrom === 0 ? index : Math.min(out.truncatedFrom, index)
    while (this.unapplied.length > 0 && this.unapplied[this.unapplied.length - 1]!.lastIndex >= index) {
      this.unappliedBytes -= this.unapplied.pop()!.bytes
    }
    while (this.configurations.length > 1 && this.configurationIndex >= index) {
      this.configurations.pop()
      out.configurationChanged = true
    }
  }

  /** Call this whenever `configurations[0]`, the one that cannot be undone, changes. */
  noteMembership(): void {
    if (Configuration.find(this.configurations[0]!.configuration, this.id) !== undefined) this.wasMember = true
  }

  commitTo(index: LogIndex): void {
    if (index <= this.commitIndex) return
    if (index > this.log.lastIndex) {
      throw new AcknowledgedEntriesLost(
        `entries up to ${index} are committed, but the log ends at ${this.log.lastIndex}: it has lost entries that were acknowledged`
      )
    }
    this.commitIndex = index
    while (this.configurations.length > 1 && this.configurations[1]!.index <= index) {
      this.configurations.shift()
      this.noteMembership()
      this.out.configurationChanged = true
    }
    const entry = this.configurations[0]!
    if (
      this.wasMember && this.configurations.length === 1 && !Configuration.isJoint(entry.configuration) &&
      entry.index <= index && Configuration.find(entry.configuration, this.id) === undefined
    ) this.out.removed = true
  }
}
