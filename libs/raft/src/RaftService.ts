/** What a program can do with its member of a Raft cluster. `RaftNode` has the layer. */
import type { Timeline } from "@dkv/telemetry"
import { Context } from "effect"
import type { Duration, Effect, Option, Scope, Stream } from "effect"
import type { Capacity } from "./Capacity.ts"
import type * as ClusterSettings from "./core/ClusterSettings.ts"
import type { Configuration, Member } from "./core/Configuration.ts"
import type { RoleName } from "./core/Core.ts"
import type { Change } from "./core/Input.ts"
import type { LogIndex, MemberId, Term } from "./core/Entry.ts"
import type { Event } from "./Events.ts"
import type { MembershipError, MemberStopped, RaftError } from "./RaftError.ts"
import type { SessionId, Stamp } from "./Session.ts"
import type { Latency } from "./ProposalLatency.ts"
import type { Applied, SnapshotReader, StateMachineError } from "./StateMachine.ts"

export interface Status {
  readonly id: MemberId
  readonly role: RoleName
  readonly term: Term
  /** The leader as far as this member knows. */
  readonly leader: Option.Option<MemberId>
  readonly commitIndex: LogIndex
  readonly appliedIndex: LogIndex
  readonly lastIndex: LogIndex
  /** Last index that was compacted away. */
  readonly previousIndex: LogIndex
  readonly configuration: Configuration
  /** The cluster's level: what all members know; see `ClusterLevel`. */
  readonly level?: number
  /**
   * The members that keep the cluster from the next level, as far as this one knows. They are not connected, run an older program,
   * or were started with `keepLevel`.
   */
  readonly levelHeldBackBy?: ReadonlyArray<MemberId>
  /** The least number of members that hold the data of an acknowledged command. Witnesses hold none. */
  readonly copies: number
  /** On the leader: the match index of each other member, and whether it answered within the last election timeout. */
  readonly peers: ReadonlyArray<{ readonly id: MemberId; readonly matchIndex: LogIndex; readonly active: boolean }>
  /**
   * Each other member. `silentMillis` is how long it has not answered this leader, or has had no connection from this
   * member if that does not lead. It is absent while there is contact, and counts at most from the start of this member.
   */
  readonly contacts?: ReadonlyArray<{ readonly id: MemberId; readonly silentMillis?: number }>
  /** On the leader: whether it has a lease, so that reads need no round of heartbeats. */
  readonly hasLease: boolean
  readonly electionTimeoutMillis?: number
  /** A committed configuration no longer contains this member. */
  readonly removed: boolean
  /** The damage in the state, while there is any. The member then votes, and leads only if no other member can. */
  readonly damage?: string
}

export interface Snapshots {
  /** The whole state of this member between two entries, until the scope closes. Another member could install it. */
  readonly open: Effect.Effect<Applied & { readonly reader: SnapshotReader }, StateMachineError, Scope.Scope>
}

/** How full a bounded queue or table is. */
export interface Gauge {
  /** What it counts, as `Limits` names it. A table with one row per peer has its own name. */
  readonly name: string
  readonly value: number
  readonly limit: number
}

/**
 * A request to change the membership or the cluster's settings.
 *
 * - `Join`: adds a learner; a witness also joins as a learner. To repeat it with the same id and addresses changes
 *   nothing. `replaces` names a member whose place the learner takes, in one joint change, once it has caught up.
 *   A member without a name is a reserved place, which needs cluster level 3.
 * - `Claim`: gives a reserved place its name. It succeeds at most once for an id: a repetition is a `Conflict`. So the
 *   caller that gets the success is the only one that may ever run under this id.
 * - `Promote`: makes a caught-up learner a voter.
 * - `Leave`: removes a member. A leader transfers leadership first.
 * - `Update`: changes the addresses or the priority of a member. With `swap`, another member that has the new peer
 *   address gets the former address of this one. Without it, that is a `Conflict`. Use `swap` only if you know that the
 *   other member no longer uses the address. Only the leader accepts it; other members refuse it with `NotReady`.
 * - `Configure`: changes settings of the cluster. Settings that are left out stay as they are. `Invalid` if
 *   `deadMemberTimeout` is less than 10 election timeouts.
 * - `force` skips the check that the new quorum answers now.
 */
export type MembershipChange =
  | { readonly _tag: "Join"; readonly member: Member; readonly replaces: Option.Option<MemberId> }
  | Exclude<Change, { readonly _tag: "Join" | "Configure" }>
  | { readonly _tag: "Configure"; readonly settings: SettingsChange }

export interface SettingsChange extends Partial<ClusterSettings.Settings> {
  /**
   * How long a voter is silent before it counts as dead. The same setting as `deadMemberMillis`, as any
   * `Duration.Input`.
   */
  readonly deadMemberTimeout?: Duration.Input
}

export interface CallOptions {
  /** After this time the caller gets `Unknown`, or `NoLeader` if the call never left this member. Default 5 seconds. */
  readonly timeout?: Duration.Input | undefined
}

export interface ProposeOptions extends CallOptions {
  /** With a session, each command takes effect at most once, however often it is proposed with the same number. */
  readonly session?: Stamp
  /** For dkv's own libraries: it gets the stages of the group. */
  readonly timeline?: Timeline | undefined
}

export interface ReadOptions extends CallOptions {
  /**
   * The read sees everything that was committed this long before the call. Default 0: everything that was committed
   * before the call. Above 0, this member asks the leader at most once in this time, however many reads there are. If
   * it cannot reach the leader, reads still succeed while the last answer is recent enough.
   */
  readonly maxStaleness?: Duration.Input | undefined
  /**
   * With `false`, the call succeeds as soon as a majority has confirmed the leader, and the state machine may still be
   * behind. Default `true`.
   */
  readonly waitsForApply?: boolean | undefined
}

export class RaftNode extends Context.Service<RaftNode, {
  readonly id: MemberId

  /**
   * Replicates the commands in order, as one group. Succeeds with one result per command once they are applied on the
   * leader. Works on any member: others forward the group to the leader, once.
   *
   * With a session, a command that took effect before is not executed again, and returns its first result. So commands
   * may be proposed again after any error, also in other groups, with the same sequence numbers. If one command is
   * refused because of its session, the whole group fails with that reason, and the others may have taken effect.
   */
  readonly propose: (
    commands: ReadonlyArray<Uint8Array>,
    options?: ProposeOptions
  ) => Effect.Effect<ReadonlyArray<Uint8Array>, RaftError>

  /**
   * As `propose`, but with one result or error per command. A command that is refused because of its session has the
   * error in place of a result: `Unknown` if it took effect before and its answer is gone, `Busy` if it is too far
   * ahead. `Unknown` also means that a command was applied but its answer did not fit into the reply to a forwarded
   * group (`Limits.forwardedAnswersBytesMax`). `Expired` concerns all commands, so the call itself fails with it.
   */
  readonly proposeEach: (
    commands: ReadonlyArray<Uint8Array>,
    options?: ProposeOptions
  ) => Effect.Effect<ReadonlyArray<Uint8Array | RaftError>, RaftError>

  /**
   * Opens a client session, on all members. At most `Limits.sessionsMax` are open; the least recently used one is
   * evicted. If a failed call is repeated, an unused session may remain, which does no harm.
   */
  readonly openSession: (options?: CallOptions) => Effect.Effect<SessionId, RaftError>

  /**
   * Succeeds once this member has applied everything that was committed when it was called. A read of the local state
   * machine is then linearizable (dissertation §6.4). Works on any member except a witness, which has no data and fails
   * with `Witness` at once. Concurrent calls share rounds.
   */
  readonly readBarrier: (options?: ReadOptions) => Effect.Effect<LogIndex, RaftError>

  /**
   * The members, with every change that was committed when this was called. Works on any member. Concurrent calls share
   * rounds.
   */
  readonly configuration: (options?: CallOptions) => Effect.Effect<Configuration, RaftError>

  /**
   * Changes the membership through the leader. Succeeds when the new configuration is committed; for a joint change,
   * when both steps are.
   */
  readonly changeMembership: (
    change: MembershipChange,
    options?: CallOptions
  ) => Effect.Effect<Configuration, MembershipError>

  /** Transfers leadership to `to`, or to the most up-to-date voter, and succeeds with the new leader's id. */
  readonly transferLeadership: (
    to: Option.Option<MemberId>,
    options?: CallOptions
  ) => Effect.Effect<MemberId, MembershipError>

  /**
   * Optional: returns when the files of this member have nothing that the applied commands have deleted: neither its state
   * (`StateMachine.erase`), nor its log, nor the answers of sessions. A command that is proposed again afterwards gets `Unknown`.
   * It waits while a peer needs the log. After a failure, some of the data may still be there.
   */
  readonly erase?: Effect.Effect<void, RaftError>

  readonly status: Effect.Effect<Status>

  readonly snapshots?: Snapshots

  /** How full the queues and tables of this member are, with their limits. */
  readonly gauges: Effect.Effect<ReadonlyArray<Gauge>>

  /**
   * The leader as far as this member knows: the present one at once, and then each change. A leader that is elected again
   * is a change too. A slow reader gets only the last change.
   */
  readonly leader: Stream.Stream<Option.Option<MemberId>>

  /** Events of this member from now on. A slow reader loses the oldest ones. */
  readonly events: Stream.Stream<Event>

  /** How long the proposals took that this member led since its start, stage by stage. */
  readonly latency: Effect.Effect<Latency>

  /** Never succeeds. Fails when the member has to stop, for instance because its disk failed or an invariant broke. */
  readonly stopped: Effect.Effect<never, MemberStopped>
}>()("@dkv/raft/RaftNode") {}

export interface Options {
  readonly id: MemberId
  /**
   * The founding configuration, the same on every founding member (`Configuration.founding` makes one). Ignored unless
   * log and state are empty. Without it, an empty member waits until a leader contacts it.
   */
  readonly configuration?: Configuration | Option.Option<Configuration> | undefined
  /**
   * Default false. A witness votes and acknowledges, holds no data and never leads. Its state machine is
   * `WitnessStateMachine.layer`. This never changes for a member: if its entry in the configuration differs, the member
   * stops.
   */
  readonly witness?: boolean
  /**
   * Default false: a member fails to start with `Corrupt` if its state lacks entries that its log no longer has. If
   * true, the member starts, votes and acknowledges, and gets the state of another member. Set it only if the cluster
   * has other members.
   */
  readonly repairState?: boolean
  /**
   * Succeeds each time that another reader of the state finds damage in it. This member then transfers leadership and
   * gets the state of another member. Without it, raft detects only the damage that it meets itself.
   */
  readonly stateDamage?: Effect.Effect<StateMachineError>
  /** The last step of `erase`, for other files of the program that have copies of the log or the state. */
  readonly eraseOther?: Effect.Effect<void, { readonly message: string }> | undefined
  /**
   * A follower starts an election once it has received nothing from a leader for one to two of these. Default 1 second.
   * It must be the same on all members, since leader leases depend on it, and several times `heartbeatInterval`.
   */
  readonly electionTimeout?: Duration.Input | undefined
  /** How often a leader sends heartbeats. Default 100 milliseconds. */
  readonly heartbeatInterval?: Duration.Input | undefined
  /** Entries of one append message; default `Limits.messageEntriesMax`. */
  readonly messageEntriesMax?: number
  /** Applied entries kept in the log, within twice `compactAfterBytes`; default `Limits.trailingEntries`. */
  readonly trailingEntries?: number
  /** Log bytes after which the log is shortened; default `Limits.compactAfterBytes`. */
  readonly compactAfterBytes?: number
  /** The log keeps the entries after this index for another reader, while the disk has room. Default: none. */
  readonly pinnedIndex?: (() => LogIndex) | undefined
  /** How much may wait in this member, or be on its way. Each default is the limit of that name in `Limits`. */
  readonly capacity?: Partial<Capacity>
  /**
   * Default true: if the member has to stop, the reason is logged at level ERROR. Set it to false in a program that
   * logs the failure of `stopped` itself.
   */
  readonly logStop?: boolean
  /**
   * Default false. If true on any member, the cluster stays at its present level, so an older program can still open
   * the data. The transport has to announce it too.
   */
  readonly keepLevel?: boolean
}
