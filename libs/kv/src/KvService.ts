/** What a member can do with its keys. `Kv` has the layers. */
import type { RaftError, Session } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Context } from "effect"
import type { Effect, Scope, Stream } from "effect"
import type { Caller } from "./users/Access.ts"
import type { Accounts } from "./users/Accounts.ts"
import type { Leases } from "./lease/Leases.ts"
import type {
  Alarm,
  HashResult,
  ListedAlarm,
  WriteOp,
  WriteResult,
  CompactResult,
  KeptHistory,
  Transaction,
  TransactionResult,
  Failed,
  RangeOp,
  RangeResult,
  Invalid,
  Consistency
} from "./Types.ts"
import type { Watches } from "./watch/Watches.ts"

export interface CallerOption {
  /**
   * The user who calls, or an empty text without a login. The user's rights are checked while authorization is on.
   * Without this, the program itself calls, which may do everything.
   */
  readonly caller?: Caller
  /** The caller has no rights while authorization is off. A call on keys then fails with `Stopped`, also one that has waited. */
  readonly needsLogin?: boolean
}

interface TimelineOption {
  /** For dkv's own libraries: it gets the stages of the call. */
  readonly timeline?: Timeline | undefined
}

interface ScanOption {
  /** The time for reading ranges, if it is longer than the timeout. That is then only for reaching the leader. */
  readonly scanMillis?: number
}

interface Timeout {
  readonly timeoutMillis: number
}

export interface Alarms {
  /** The raised alarms, oldest first, with all changes acknowledged before the call. A full store adds an automatic one. */
  readonly list: (options: Timeout) => Effect.Effect<ReadonlyArray<ListedAlarm>, RaftError>
  /** Returns false if it was raised already. It is refused as `Unsupported` until the cluster has level 3. */
  readonly raise: (alarm: Alarm, options: Timeout) => Effect.Effect<boolean | Invalid | Failed, RaftError>
  /** Returns false if it was not raised. An automatic alarm cannot be disarmed. */
  readonly disarm: (alarm: Alarm, options: Timeout) => Effect.Effect<boolean | Invalid | Failed, RaftError>
}

export class Kv extends Context.Service<Kv, {
  /**
   * Replicates the operations in order as one group, and returns one result for each. Each operation is a separate
   * change with its own revision. With a session, an operation that already took effect is not repeated, and returns
   * its earlier result. The stamp has a sequence number for each operation.
   */
  readonly write: (
    ops: ReadonlyArray<WriteOp>,
    options: { readonly timeoutMillis: number; readonly session?: Session.Stamp } & CallerOption & TimelineOption
  ) => Effect.Effect<ReadonlyArray<WriteResult>, RaftError>

  /**
   * As `write`, for transactions, each in one revision. Each is refused as `Unsupported` until the cluster has the
   * level that it needs. Those that only read go around the log, with `consistency`; default `linearizable`.
   * Without this method a member has no transactions.
   */
  readonly transact?: (
    transactions: ReadonlyArray<Transaction>,
    options:
      & { readonly timeoutMillis: number; readonly session?: Session.Stamp; readonly consistency?: Consistency }
      & CallerOption &
      ScanOption
      & TimelineOption
  ) => Effect.Effect<ReadonlyArray<TransactionResult>, RaftError>

  /**
   * Compacts the history: removes all revisions before `revision`, so that they no longer take disk space. Without this
   * method a member has no compaction.
   */
  readonly compact?: (
    revision: number,
    options: { readonly timeoutMillis: number }
  ) => Effect.Effect<CompactResult | Invalid | Failed, RaftError>

  /** Adds this number to the revision, and compacts all revisions before the new one. No key changes. */
  readonly skip?: (revisions: number, options: Timeout) => Effect.Effect<Invalid | Failed | undefined, RaftError>

  /**
   * Returns when the revisions that were compacted before the call have left the disk of this member. With `rewrites`, it also
   * rewrites all other rows. The timeout is for reaching the leader.
   */
  readonly freeSpace?: (options: Timeout & { readonly rewrites: boolean }) => Effect.Effect<void, RaftError>

  /**
   * Keeps the revisions from the present one on, or from `oldest` on if that is lower, until the scope closes, but at most for ten minutes. A range with `isHeld` reads
   * them after a compaction too.
   */
  readonly hold?: (oldest: number) => Effect.Effect<void, never, Scope.Scope>
  /** The revision of the last change that this member has applied. */
  readonly revision?: Effect.Effect<number>

  /** Changes how long old revisions are kept, for the whole cluster. */
  readonly keepHistory?: (
    history: KeptHistory,
    options: { readonly timeoutMillis: number }
  ) => Effect.Effect<Invalid | Failed | undefined, RaftError>

  /** The present setting, as this member has it. */
  readonly history?: Effect.Effect<KeptHistory>

  /** Changes the limit of the store's size, in bytes; 0 for no limit. At the limit, puts are refused as `NoSpace`. */
  readonly limitSpace?: (
    bytesMax: number,
    options: { readonly timeoutMillis: number }
  ) => Effect.Effect<Invalid | Failed | undefined, RaftError>

  /** The size of the store and its limit, as this member has them. The size is undefined until it was counted. */
  readonly space?: Effect.Effect<{
    readonly bytes: number | undefined
    readonly bytesMax: number
    /** What the state takes on the disk of this member. */
    readonly diskBytes?: number
    /** The raised alarms, as this member has them. Absent if there are none. */
    readonly alarms?: ReadonlyArray<Alarm>
  }>

  /** Alarms, which stop puts until they are disarmed. */
  readonly alarms?: Alarms

  /**
   * The hash of this member's keys at a revision, which is the same on all members. 0 is the newest revision, with all
   * writes that were acknowledged before the call. It reads all keys, with pauses. It is refused as `Compacted` if a
   * compaction passes the revision before the end, and fails with `Busy` at the timeout.
   */
  readonly hash?: (
    revision: number,
    options: { readonly timeoutMillis: number }
  ) => Effect.Effect<HashResult | Invalid, RaftError>

  /** Renews leases and looks at them. They begin and end by transactions. */
  readonly leases?: Leases

  /** Delivers changes of keys as they happen. */
  readonly watches?: Watches

  /** Users, roles and logins. */
  readonly accounts?: Accounts

  /**
   * The state as the bytes of a backup, with all writes that were acknowledged before the call. It stays as it was at
   * the beginning until the stream ends, which takes disk space while writes go on. With `stale` it needs no leader, and
   * may miss writes.
   */
  readonly backup?: (
    about: { readonly member: string; readonly version: string },
    options: { readonly timeoutMillis: number; readonly stale?: boolean | undefined }
  ) => Stream.Stream<Uint8Array, RaftError>

  /**
   * Reads the ranges from this member, all at the same revision. Ranges that are not read before the timeout fail with
   * `Busy`. Keys and values of all results together have at most `answerBytesMax` bytes, or less if the limit of a
   * reply is lower. Results without room are `AnswerTooLarge`.
   */
  readonly read: (
    ops: ReadonlyArray<RangeOp>,
    options:
      {
        readonly consistency: Consistency
        readonly timeoutMillis: number
        readonly answerBytesMax?: number
      } &
      CallerOption &
      ScanOption &
      TimelineOption
  ) => Effect.Effect<ReadonlyArray<RangeResult>, RaftError>
}>()("@dkv/kv/Kv") {}
