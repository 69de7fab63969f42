/** The calls of a client, and its options. `Client` has the layers. */
import type { Admin, Operation } from "@dkv/protocol"
import type { Duration, Effect, Option, Redacted, Stream } from "effect"
import type { CallOptions, ReadOptions } from "./arguments/CallOptions.ts"
import type { IncrementOptions, PutOptions } from "./keys/Put.ts"
import type { ClientError } from "./ClientError.ts"
import type { TlsFiles } from "./connection/Connector.ts"
import type * as LoginOptions from "./connection/LoginOptions.ts"
import type * as Transaction from "./keys/Transaction.ts"
import type * as Watch from "./watch/Watch.ts"
import type { Bytes, CountOptions, DeleteRangeOptions, PageOptions, StreamOptions } from "./keys/Range.ts"

/**
 * A key with its value and revisions. Key and value are bytes, and views of the received frame: copy what you keep for
 * long.
 */
export type KeyValue = Operation.KeyValue

/** The first keys of a range. If `more` is true, the range has further ones. */
export type Page = Operation.RangeResult

/** Keys at one revision. */
export interface ManyKeys {
  readonly revision: number
  /** In the order in which they were asked for; none for a key that does not exist. */
  readonly kvs: ReadonlyArray<Option.Option<KeyValue>>
}

export interface Alarm {
  readonly kind: Admin.Alarm["kind"]
  /** The id of the member that it is about. Default: the whole cluster. */
  readonly member?: string | undefined
}

export interface Compared {
  readonly succeeded: boolean
  readonly revision: number
  /** The present key, if the comparison failed. */
  readonly current: Option.Option<Operation.FoundKey>
}

export interface FollowOptions extends Watch.Watched, CallOptions, Pick<Watch.WatchOptions, "maxSilence"> {}

export interface GrantOptions<Id extends Operation.LeaseId = number> extends CallOptions {
  /**
   * A number from 1 to 2^52 - 1, or any bigint of 64 bits but 0. Default: a random number. Fails with the detail `LeaseExists` if
   * it is in use.
   */
  readonly id?: Id | undefined
}

export interface Granted<Id extends Operation.LeaseId = number> {
  readonly id: Id
  readonly ttlMillis: number
}

export interface JoinOptions extends CallOptions {
  readonly name: string
  readonly peerAddress: string
  readonly clientAddress?: string | undefined
  readonly id?: string | undefined
  /** The member stays a learner until `promoteMember`. */
  readonly learnerOnly?: boolean | undefined
  /** The member holds no data. Give it together with `id`; without one the new member reports it itself. */
  readonly witness?: boolean | undefined
}

export interface ChangeOptions extends CallOptions {
  /** Make the change even if the new quorum does not answer. */
  readonly force?: boolean | undefined
}

export interface MemberChanges {
  /** Elections prefer voters of a higher priority; an integer of 32 bits. */
  readonly priority?: number
}

export interface SettingsChanges {
  readonly leaderLeases?: boolean
  readonly deadMembers?: "off" | "warn" | "replace"
  /** How long a voter is silent before it counts as dead. */
  readonly deadMemberTimeout?: Duration.Input
  /** How long old revisions can be read before they are compacted; 0 for no limit. Default 1 hour. */
  readonly historyTime?: Duration.Input
  /** How many old revisions can be read; 0, the default, for no limit. With two limits, the earlier one counts. */
  readonly historyRevisions?: number
  /** The limit of the store's size in bytes, 0 for no limit. Default 8 GiB. At the limit, writes are refused. */
  readonly spaceBytesMax?: number
}

/** The calls of a client. */
export type Service = AccessCalls & {
  /** Creates or overwrites a key. */
  readonly put: (key: Bytes, value: Bytes, options?: PutOptions) => Effect.Effect<Operation.PutResult, ClientError>
  /** The key with its value as bytes and its revisions; none if there is no such key. */
  readonly get: (key: Bytes, options?: ReadOptions) => Effect.Effect<Option.Option<KeyValue>, ClientError>
  /** The value of a key as text; none if there is no such key. */
  readonly getString: (key: Bytes, options?: ReadOptions) => Effect.Effect<Option.Option<string>, ClientError>
  /**
   * Any number of keys at one revision. With more than 1024 keys or 4 MiB, it reads them in parts, and `timeout` is the
   * deadline of each part. Then it fails with the detail `Compacted` if the revision is compacted meanwhile.
   */
  readonly getMany: (keys: ReadonlyArray<Bytes>, options?: ReadOptions) => Effect.Effect<ManyKeys, ClientError>
  /**
   * Adds `by`, or 1, to a counter in one atomic step, and returns the sum. The value is a decimal integer as text, and a
   * missing key counts as 0. Fails with the detail `NotANumber` if the value or the sum is no safe integer.
   */
  readonly increment: (key: Bytes, by?: number, options?: IncrementOptions) => Effect.Effect<number, ClientError>
  /** Deletes a key. `deleted` is the number of keys deleted, 0 or 1. */
  readonly delete: (key: Bytes, options?: CallOptions) => Effect.Effect<Operation.DeleteResult, ClientError>
  readonly deleteRange: (range: DeleteRangeOptions) => Effect.Effect<Operation.DeleteResult, ClientError>
  /**
   * All keys of a range in order, however many there are, as the store was when the stream began. Reads them page by
   * page, as fast as the stream is consumed; `timeout` is the deadline of each page. Fails with the detail `Compacted`
   * if it takes so long that this revision is gone.
   */
  readonly stream: (range?: StreamOptions) => Stream.Stream<KeyValue, ClientError>
  /**
   * The first keys of a range in order, all at one revision: at most `limit`, and at most 4 MiB. `more` is true if the
   * range has further keys. Use `stream` to read all of them.
   */
  readonly page: (range: PageOptions) => Effect.Effect<Page, ClientError>
  /** The number of keys in a range. */
  readonly count: (range?: CountOptions) => Effect.Effect<number, ClientError>
  /** Puts only if the key's mod revision is `expected`; 0: only if there is no such key. It has the options of `put`. */
  readonly compareAndSwap: (
    key: Bytes,
    expected: number,
    value: Bytes,
    options?: PutOptions
  ) => Effect.Effect<Compared, ClientError>
  /** Deletes only if the key's mod revision is `expected`. */
  readonly compareAndDelete: (
    key: Bytes,
    expected: number,
    options?: CallOptions
  ) => Effect.Effect<Compared, ClientError>
  /**
   * Reads and writes several keys in one revision, depending on conditions. See `Transaction`. One that only reads is a read: it
   * never fails with `Unknown`, and `consistency` applies to it.
   */
  readonly transact: <Then extends Transaction.Steps = {}, Else extends Transaction.Steps = {}>(
    transaction: Transaction.Transaction<Then, Else>,
    options?: Omit<ReadOptions, "revision">
  ) => Effect.Effect<Transaction.Outcome<Then, Else>, ClientError>
  /**
   * Begins a lease. Keys that are put with its id are deleted when it ends. It ends after `ttl`, which is at least 2
   * seconds, unless it is renewed. `Lease` renews one by itself.
   */
  readonly grantLease: {
    (
      ttl: Duration.Input,
      options: GrantOptions<bigint> & { readonly id: bigint }
    ): Effect.Effect<Granted<bigint>, ClientError>
    (ttl: Duration.Input, options?: GrantOptions): Effect.Effect<Granted, ClientError>
  }
  /** Ends a lease, and deletes its keys. */
  readonly revokeLease: (
    id: Operation.LeaseId,
    options?: CallOptions
  ) => Effect.Effect<Operation.DeleteResult, ClientError>
  /**
   * Gives a lease its full time again. Returns that time in milliseconds, or 0 if it has ended. Calls that are made
   * together are sent together.
   */
  readonly renewLease: (id: Operation.LeaseId, options?: CallOptions) => Effect.Effect<number, ClientError>
  /** The time that a lease has left, and its keys. None if it has ended. */
  readonly lease: (
    id: Operation.LeaseId,
    options?: CallOptions
  ) => Effect.Effect<Option.Option<Admin.LeaseView>, ClientError>
  /** The ids from 1 to 2^52 - 1 of all leases, in order. */
  readonly leases: (options?: CallOptions) => Effect.Effect<ReadonlyArray<number>, ClientError>
  /** The same with all other ids, which are bigints. */
  readonly allLeases: (options?: CallOptions) => Effect.Effect<ReadonlyArray<Operation.LeaseId>, ClientError>
  /**
   * Changes of a key, a range or everything, as they happen. See `Watch`. Fails with `Compacted` if the next ones are
   * gone, and otherwise only if it cannot begin.
   */
  readonly watch: (options?: Watch.WatchOptions) => Stream.Stream<Watch.Changes, ClientError | Watch.Compacted>
  /**
   * Waits until all watches of this client have caught up, and returns the revision that they have reached. It covers
   * every write that was acknowledged before the call. A watch with `withProgress` delivers this revision or a later
   * one, after all earlier changes.
   */
  readonly requestProgress: (options?: CallOptions) => Effect.Effect<number, ClientError>
  /**
   * All keys of a range as they are now, and again after each change. For ranges of up to some thousand keys. If it falls
   * behind, it skips to the newest state. The map has each key under its `keyText`.
   */
  readonly follow: (range: FollowOptions) => Stream.Stream<ReadonlyMap<string, KeyValue>, ClientError>
  /**
   * Compacts the history: removes all revisions before `revision`, or else before the newest one, so that they take no
   * disk space. They can no longer be read.
   */
  readonly compact: (revision?: number, options?: CallOptions) => Effect.Effect<Admin.CompactView, ClientError>
  /**
   * Raises the revision of the store to at least `revision`, for a cluster that takes the place of another store. No key
   * changes, and all earlier revisions count as compacted. It does nothing if the store is there already. Returns the newest
   * revision.
   */
  readonly skipTo: (revision: number, options?: CallOptions) => Effect.Effect<number, ClientError>
  /**
   * Removes what was deleted or overwritten up to `revision` from the files of one member, the first that answers, and returns its
   * name. It compacts the history, and copies the member's state, so it needs a long `timeout`. `dkvctl erase` does this for all members.
   */
  readonly erase: (revision: number, options?: CallOptions) => Effect.Effect<string, ClientError>
  /** The raised alarms, and an automatic one while the store is at its limit. */
  readonly alarms: (options?: CallOptions) => Effect.Effect<ReadonlyArray<Admin.AlarmView>, ClientError>
  /**
   * Makes the cluster refuse puts until the alarm is disarmed. They fail with its kind as their detail. Returns false if it
   * was raised already.
   */
  readonly raiseAlarm: (alarm: Alarm, options?: CallOptions) => Effect.Effect<boolean, ClientError>
  /** Ends an alarm. Returns false if it was not raised. */
  readonly disarmAlarm: (alarm: Alarm, options?: CallOptions) => Effect.Effect<boolean, ClientError>
  /**
   * The hash of all keys at `revision`, or at the newest one, from the first member that answers. The member reads all keys,
   * so a large store needs a long `timeout`.
   */
  readonly hash: (revision?: number, options?: CallOptions) => Effect.Effect<Admin.HashView, ClientError>
  /**
   * A backup of the whole store at one revision, as the bytes of its file. Only a stream that ends without an error is
   * a whole backup. `dkv restore` makes a new cluster from the file.
   */
  readonly backup: Stream.Stream<Uint8Array, ClientError>
  /** The same from the state of one member alone. It works without a majority, and may miss acknowledged writes. */
  readonly staleBackup: Stream.Stream<Uint8Array, ClientError>
  /** The status of the first member that answers, beginning with the endpoint in use. */
  readonly status: Effect.Effect<Admin.StatusView, ClientError>
  readonly members: (
    options?: CallOptions & { readonly stale?: boolean | undefined }
  ) => Effect.Effect<Admin.MemberListView, ClientError>
  readonly joinMember: (options: JoinOptions) => Effect.Effect<Admin.MemberView, ClientError>
  /** `member` is a name or an id. */
  readonly leaveMember: (member: string, options?: ChangeOptions) => Effect.Effect<Admin.MemberListView, ClientError>
  readonly promoteMember: (member: string, options?: ChangeOptions) => Effect.Effect<Admin.MemberListView, ClientError>
  /** Changes the given settings of a member. */
  readonly updateMember: (
    member: string,
    changes: MemberChanges,
    options?: CallOptions
  ) => Effect.Effect<Admin.MemberListView, ClientError>
  /** Changes the settings that are given, and returns all settings of the cluster. */
  readonly clusterSettings: (
    changes?: SettingsChanges,
    options?: CallOptions
  ) => Effect.Effect<Admin.SettingsView, ClientError>
  /** Transfers leadership to `to`, or to the most up-to-date voter if `to` is none. Returns the new leader. */
  readonly transferLeader: (
    to: Option.Option<string>,
    options?: CallOptions
  ) => Effect.Effect<Admin.MemberView, ClientError>
}

export interface Options {
  /**
   * False: without a session, which saves the call that opens it before the first write. A write is then repeated only
   * if it certainly did not take effect, and fails with `Unknown` as soon as its connection is lost. Default true.
   */
  readonly exactlyOnce?: boolean | undefined
  /**
   * `host:port` each, or the host alone for port 3000; tried in this order. Default `["localhost:3000"]`. With `https://`
   * before one of them, all connections use TLS.
   */
  readonly endpoints?: ReadonlyArray<string> | undefined
  /** Use TLS, with these files. They are read again when they change. Ignored by a client within the process. */
  readonly tls?: TlsFiles | undefined
  /** The user of this client, if it has no certificate. */
  readonly login?: LoginOptions.LoginOptions | undefined
  /**
   * Log in at other machines without TLS, too. Anyone on the network path can then read the password. Default false.
   */
  readonly plainLogin?: boolean | undefined
  /** Deadline of calls without their own, as any `Duration.Input`. Default 5 seconds. */
  readonly timeout?: Duration.Input | undefined
}

export interface LogInOptions extends CallOptions {
  readonly user: string
  readonly password: string | Redacted.Redacted<string>
  /** How long the token lasts. Default 1 hour. */
  readonly ttl?: Duration.Input | undefined
}

export interface AccessCalls {
  /** All users and roles, and whether authorization is on. */
  readonly access: (options?: CallOptions) => Effect.Effect<Admin.AccessView, ClientError>
  /** Changes users and roles, or turns authorization on and off. */
  readonly changeAccess: (change: Admin.AccessChange, options?: CallOptions) => Effect.Effect<void, ClientError>
  /** Makes a token, with which other clients can log in, on all members. Without options, for the user of this client. */
  readonly logIn: (options?: LogInOptions) => Effect.Effect<Admin.TokenView, ClientError>
  /** Ends a token. */
  readonly logOut: (token: Uint8Array, options?: CallOptions) => Effect.Effect<void, ClientError>
}
