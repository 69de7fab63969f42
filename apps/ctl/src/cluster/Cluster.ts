/** The calls of the commands to a cluster. `ClusterClient` is the layer over `@dkv/client`; tests have their own. */
import type { Client, Watch } from "@dkv/client"
import type { Transaction } from "@dkv/client"
import type { Admin, Operation } from "@dkv/protocol"
import { Context, Schema } from "effect"
import type { Effect, Option, Scope, Stream } from "effect"
import type { Bounds } from "./KeyBounds.ts"

/**
 * The cluster did not complete a call. `Failed`: nothing was changed. `NotFound`: no such member or key. `Unknown`: the
 * change may or may not have taken effect. `WrongUse`: the request can never succeed.
 */
export class ClusterError extends Schema.TaggedError<ClusterError>()("ClusterError", {
  reason: Schema.Literals(["Failed", "NotFound", "Unknown", "WrongUse"]),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export interface HoldOptions {
  readonly ttlMillis: number
  readonly graceMillis: number
  readonly value?: string
}

export interface Join {
  readonly name: string
  readonly id: Option.Option<string>
  readonly peerAddress: string
  readonly clientAddress: string
  readonly learnerOnly: boolean
  readonly witness: boolean
}

export interface Settings {
  readonly leaderLeases: boolean
  readonly deadMembers: "off" | "warn" | "replace"
  readonly deadMemberMillis: number
  readonly historyMillis: number
  readonly historyRevisions: number
  readonly spaceBytesMax: number
}

export interface PutOptions {
  /**
   * Only if the key has this mod revision, or, for 0, if there is no such key. Otherwise the call fails with `Failed`,
   * or with `NotFound` if the key is gone.
   */
  readonly ifRevision?: number
}

/** When the key is deleted by itself. */
export interface Lasting extends Omit<Transaction.Lasting, "ttl"> {
  readonly lease?: Operation.LeaseId
  readonly ttlMillis?: number
}

export interface WatchOptions {
  /** Default: the changes from now on. */
  readonly afterRevision?: number
  readonly withPrevious: boolean
  readonly only?: "puts" | "deletes"
}

/** A lock or a leadership that is held. */
export interface Hold {
  readonly token: number
  /** Fails when it is lost. */
  readonly lost: Effect.Effect<never, ClusterError>
}

export interface DeleteOptions extends PutOptions {
  /** All keys from the given one to just before this one. */
  readonly end?: Uint8Array
}

/** `member` is a name or an id everywhere. */
export class Cluster extends Context.Service<Cluster, {
  /** The client itself, for libraries that make their own calls. Fails soon if the cluster does not answer. */
  readonly client: Effect.Effect<Client.Client["Service"], ClusterError>
  readonly put: (
    key: Uint8Array,
    value: Uint8Array,
    options?: PutOptions & Lasting & Pick<Client.PutOptions, "keepValue" | "keepLease">
  ) => Effect.Effect<Operation.PutResult, ClusterError>
  /** Adds to a counter, and returns the sum. The lifetime is that of a new key. */
  readonly increment: (key: Uint8Array, by: number, lasting: Lasting) => Effect.Effect<number, ClusterError>
  readonly getMany: (
    keys: ReadonlyArray<Uint8Array>,
    options: Pick<Client.ReadOptions, "consistency" | "revision">
  ) => Effect.Effect<Client.ManyKeys, ClusterError>
  /** Writes all pairs at once, each in a revision of its own. Fails with `Unknown` if only a part may be written. */
  readonly putAll: (
    pairs: ReadonlyArray<{ readonly key: Uint8Array; readonly value: Uint8Array; readonly ttlMillis?: number }>
  ) => Effect.Effect<void, ClusterError>
  readonly delete: (key: Uint8Array, options?: DeleteOptions) => Effect.Effect<Operation.DeleteResult, ClusterError>
  /**
   * At most as many rows as one reply holds. `more` is true if there are others. `options.isLater`: it continues a
   * range at the revision in `details`. A member that cannot read old revisions then reads the present one.
   */
  readonly range: (
    range: Omit<Operation.Range, "_tag">,
    consistency: Operation.Consistency,
    options?: { readonly isLater: boolean }
  ) => Effect.Effect<Operation.RangeResult, ClusterError>
  /** `consistency` is for a transaction that only reads. */
  readonly transact: (
    transaction: Operation.Transaction,
    consistency: Operation.Consistency
  ) => Effect.Effect<Operation.TransactionResult, ClusterError>
  /** Begins a lease. Without an id, it gets a random one. */
  readonly grantLease: (
    ttlMillis: number,
    id: Operation.LeaseId | undefined
  ) => Effect.Effect<{ readonly id: Operation.LeaseId; readonly ttlMillis: number }, ClusterError>
  readonly revokeLease: (id: Operation.LeaseId) => Effect.Effect<Operation.DeleteResult, ClusterError>
  /** The time in milliseconds that the lease has again; 0 if there is none. */
  readonly renewLease: (id: Operation.LeaseId) => Effect.Effect<number, ClusterError>
  readonly lease: (id: Operation.LeaseId) => Effect.Effect<Option.Option<Admin.LeaseView>, ClusterError>
  readonly leases: Effect.Effect<ReadonlyArray<Operation.LeaseId>, ClusterError>
  /** The changes of the keys between the bounds, or of one key without an end. */
  readonly watch: (bounds: Bounds, options: WatchOptions) => Stream.Stream<Watch.Changes, ClusterError>
  /**
   * Waits for a lock, or for the leadership if there is a value. It lasts until the scope closes, and counts as lost
   * `graceMillis` before others can get it.
   */
  readonly take: (
    name: string,
    options: HoldOptions
  ) => Effect.Effect<Hold, ClusterError, Scope.Scope>
  /** The same without a wait. None if the cluster has shown that another program has it. */
  readonly tryTake: (
    name: string,
    options: HoldOptions
  ) => Effect.Effect<Option.Option<Hold>, ClusterError, Scope.Scope>
  /** The present leader, and again whenever it changes. */
  readonly leaders: (name: string) => Stream.Stream<Option.Option<Operation.KeyValue>, ClusterError>
  /** Compacts the history: removes all revisions before the given one, or before the newest one. */
  readonly compact: (revision: number | undefined) => Effect.Effect<Admin.CompactView, ClusterError>
  readonly alarms: Effect.Effect<ReadonlyArray<Admin.AlarmView>, ClusterError>
  readonly raiseAlarm: (alarm: Admin.Alarm) => Effect.Effect<boolean, ClusterError>
  readonly disarmAlarm: (alarm: Admin.Alarm) => Effect.Effect<boolean, ClusterError>
  /** The newest revision. */
  readonly revision: Effect.Effect<number, ClusterError>
  /** The hash of the member at one endpoint. */
  readonly hash: (endpoint: string, revision: number) => Effect.Effect<Admin.HashView, ClusterError>
  /** Removes what was deleted up to a revision from the files of the member at one endpoint. Returns its name. */
  readonly erase: (endpoint: string, revision: number) => Effect.Effect<string, ClusterError>
  /** The bytes of a backup of the whole store. */
  readonly backup: Stream.Stream<Uint8Array, ClusterError>
  /** The same from one member alone, also without a majority. */
  readonly staleBackup: Stream.Stream<Uint8Array, ClusterError>
  readonly members: Effect.Effect<Admin.MemberListView, ClusterError>
  /** The members as one member has them, also without a majority: the given one, or the first that answers. */
  readonly staleMembers: (
    at?: { readonly endpoint: string; readonly timeoutMillis: number }
  ) => Effect.Effect<Admin.MemberListView, ClusterError>
  readonly join: (join: Join) => Effect.Effect<Admin.MemberView, ClusterError>
  readonly leave: (member: string, force: boolean) => Effect.Effect<Admin.MemberListView, ClusterError>
  readonly promote: (member: string, force: boolean) => Effect.Effect<Admin.MemberListView, ClusterError>
  /** Changes a member, and returns all members. */
  readonly update: (
    member: string,
    changes: { readonly priority?: number }
  ) => Effect.Effect<Admin.MemberListView, ClusterError>
  readonly transfer: (to: Option.Option<string>) => Effect.Effect<Admin.MemberView, ClusterError>
  /** Changes the given settings, and returns all settings of the cluster. */
  readonly settings: (changes: Partial<Settings>) => Effect.Effect<Admin.SettingsView, ClusterError>
  /** Users and roles, and whether authorization is on. */
  readonly access: Effect.Effect<Admin.AccessView, ClusterError>
  readonly changeAccess: (change: Admin.AccessChange) => Effect.Effect<void, ClusterError>
  /** A token for the user of this command. It lasts as long as the members choose, or for the given time. */
  readonly logIn: (ttlMillis: number | undefined) => Effect.Effect<Admin.TokenView, ClusterError>
  readonly logOut: (token: Uint8Array) => Effect.Effect<void, ClusterError>
  /** The state of the member at one endpoint. The default timeout is that of the command. */
  readonly status: (endpoint: string, timeoutMillis?: number) => Effect.Effect<Admin.StatusView, ClusterError>
}>()("@dkv/ctl/Cluster") {}
