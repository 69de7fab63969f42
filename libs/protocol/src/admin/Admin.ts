/**
 * The admin calls: members, leadership, settings and status of the cluster. Any member answers them. A follower
 * forwards changes to the leader.
 */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

/** A member in the configuration of the cluster. */
export class MemberView extends Schema.Class<MemberView>("dkv/MemberView")({
  /** 16 hex digits. */
  id: Schema.String,
  name: Schema.String,
  peerAddress: Schema.String,
  /** `host:port`, or empty while it is unknown. */
  clientAddress: Schema.String,
  /** A voter votes and stores data. A witness votes but stores no data. A learner stores data but does not vote. */
  role: Schema.Literals(["voter", "learner", "witness"]),
  /** Whether the leader promotes this learner automatically when it has caught up. */
  autoPromote: Schema.Boolean,
  /** Priority in elections. The default is 0. */
  priority: Schema.Number.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0))),
  isLeader: Schema.Boolean
}) {}

export class MemberListView extends Schema.Class<MemberListView>("dkv/MemberListView")({
  members: Schema.Array(MemberView),
  /** Id of the leader, as known to the member that answered. */
  leader: Schema.Option(Schema.String),
  /**
   * A membership change is in progress (joint consensus): decisions need a majority of the old and of the new voters.
   */
  isJoint: Schema.Boolean
}) {}

/** Replication progress of another member, as the leader has it. */
export class PeerView extends Schema.Class<PeerView>("dkv/PeerView")({
  id: Schema.String,
  name: Schema.String,
  matchIndex: Schema.Number,
  /** Whether it answered within the last election timeout. */
  active: Schema.Boolean
}) {}

/** While an alarm is raised, the whole cluster refuses puts. `Corrupt` also stops compaction. */
export const Alarm = Schema.Struct({
  kind: Schema.Literals(["NoSpace", "Corrupt"]),
  /** The id of the member that it is about, or `noMember`. */
  member: Schema.String.check(
    Schema.isPattern(/^[0-9a-f]{16}$/, { message: "the id of a member: 16 hexadecimal digits in lower case" })
  )
})
export type Alarm = typeof Alarm.Type

/** The `member` of an alarm that is about the whole cluster. */
export const noMember = "0000000000000000"

export class AlarmView extends Schema.Class<AlarmView>("dkv/AlarmView")({
  ...Alarm.fields,
  /** The store is at its limit. This alarm cannot be disarmed: it ends when there is room again. */
  isAutomatic: Schema.Boolean
}) {}

/** The hash of one member's keys at a revision. All members have the same hash there, unless their data differs. */
export class HashView extends Schema.Class<HashView>("dkv/HashView")({
  /** The name of the member that has answered. */
  name: Schema.String,
  /** 32 hexadecimal digits. */
  hash: Schema.String,
  hashedRevision: Schema.Number,
  /** The newest revision of the member. */
  revision: Schema.Number,
  compactedRevision: Schema.Number
}) {}

/** The status of the member that answers. */
export class StatusView extends Schema.Class<StatusView>("dkv/StatusView")({
  id: Schema.String,
  name: Schema.String,
  version: Schema.String,
  clientAddress: Schema.String,
  peerAddress: Schema.String,
  role: Schema.Literals(["Follower", "PreCandidate", "Candidate", "Leader", "Learner", "Witness"]),
  term: Schema.Number,
  leader: Schema.Option(Schema.String),
  leaderName: Schema.String,
  commitIndex: Schema.Number,
  appliedIndex: Schema.Number,
  lastIndex: Schema.Number,
  /** The last log index that was removed by compaction. */
  previousIndex: Schema.Number,
  members: Schema.Number,
  voters: Schema.Number,
  /** Minimum number of members that store the data of an acknowledged write. Witnesses store none. */
  copies: Schema.Number,
  /** Empty unless this member is the leader. */
  peers: Schema.Array(PeerView),
  /** Why the member does not serve requests; none if it does. */
  fenced: Schema.Option(Schema.String),
  /** The id of the member's cluster. */
  cluster: Schema.optionalKey(Schema.String),
  /** What a member that belongs to no cluster yet is waiting for. */
  waiting: Schema.optionalKey(Schema.String),
  /** The level of the cluster: what all its members know. */
  level: Schema.optionalKey(Schema.Number),
  /** Names of the members that keep the cluster from the next level, as far as this one knows. */
  levelHeldBackBy: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Of the leader: names of members whose data differs, while no majority agrees on one of them. */
  differing: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The size of the store in bytes, once it was counted, and its limit; 0 for no limit. */
  spaceBytes: Schema.optionalKey(Schema.Number),
  spaceBytesMax: Schema.optionalKey(Schema.Number),
  /** What the state takes on the disk of this member. */
  diskBytes: Schema.optionalKey(Schema.Number),
  /**
   * Each other member, and for how long it has not answered this leader, or has had no connection from this member if that
   * does not lead.
   */
  contacts: Schema.optionalKey(
    Schema.Array(Schema.Struct({ id: Schema.String, silentMillis: Schema.optionalKey(Schema.Int) }))
  ),
  /** It is fenced because it was removed from its cluster, and not because of damage. */
  isRemoved: Schema.optionalKey(Schema.Boolean),
  /** The raised alarms, as this member has them. Absent if there are none. */
  alarms: Schema.optionalKey(Schema.Array(Alarm)),
  /** The slowest sync of the log in the last one to two minutes. */
  slowestSyncMillis: Schema.optionalKey(Schema.Int),
  /** The members that lack a committed entry, and for at least how long: this one in its state, and a leader's peers in their logs. */
  lags: Schema.optionalKey(Schema.Array(Schema.Struct({ id: Schema.String, millis: Schema.Int }))),
  /** Of a member within an application: the time since its program last reported that its runner works. */
  runnerMissingMillis: Schema.optionalKey(Schema.Int),
  /** The free space on the disk of the data directory. */
  diskFreeBytes: Schema.optionalKey(Schema.Number),
  /** The time until the store is full, if it goes on growing as in the last 24 hours. */
  spaceFullMillis: Schema.optionalKey(Schema.Number),
  /** The certificate that ends first in each file. `use` is `peer`, `peer_ca`, `client` or `client_ca`. */
  certificates: Schema.optionalKey(Schema.Array(
    Schema.Struct({ use: Schema.String, endsAt: Schema.String, leftMillis: Schema.Int, endsSoon: Schema.Boolean })
  )),
  /** Backups at intervals, if they are on: the failures since the last success, and the time since then. */
  backups: Schema.optionalKey(
    Schema.Struct({ intervalMillis: Schema.Int, failures: Schema.Int, ageMillis: Schema.optionalKey(Schema.Int) })
  ),
  /** The continuous backup, if it is on. The leader has for how long it may have lacked writes, and why its last upload or base has failed. */
  continuousBackup: Schema.optionalKey(
    Schema.Struct({
      url: Schema.String,
      lagMillis: Schema.optionalKey(Schema.Int),
      failure: Schema.optionalKey(Schema.String),
      baseFailure: Schema.optionalKey(Schema.String)
    })
  )
}) {}

/** The settings of the cluster. They are replicated with the list of members. */
export class SettingsView extends Schema.Class<SettingsView>("dkv/SettingsView")({
  /**
   * The leader answers reads without asking a quorum while its lease is valid. This is safe only if all clocks run at
   * almost the same speed.
   */
  leaderLeases: Schema.Boolean,
  /**
   * What the leader does about a voter that does not answer: nothing, log a warning, or also replace it with a standby
   * learner.
   */
  deadMembers: Schema.Literals(["off", "warn", "replace"]),
  /** A voter counts as dead after it has not answered for this time. */
  deadMemberMillis: Schema.Number,
  /** How long old revisions are kept, and how many; 0 for no limit. */
  historyMillis: Schema.optionalKey(Schema.Number),
  historyRevisions: Schema.optionalKey(Schema.Number),
  /** The limit of the store's size in bytes; 0 for no limit. */
  spaceBytesMax: Schema.optionalKey(Schema.Number)
}) {}

/** A client session, identified by the index and term of the log entry that opened it. */
export class SessionView extends Schema.Class<SessionView>("dkv/SessionView")({
  index: Schema.Number,
  term: Schema.Number
}) {}

/** The result of a compaction: all revisions before `compactedRevision` are gone. */
export class CompactView extends Schema.Class<CompactView>("dkv/CompactView")({
  revision: Schema.Number,
  compactedRevision: Schema.Number
}) {}

const LeaseId = Schema.Union([Schema.Number, Schema.BigInt])

/** A lease, and the time that is left until its keys are deleted. */
export class LeaseView extends Schema.Class<LeaseView>("dkv/LeaseView")({
  ttlMillis: Schema.Number,
  leftMillis: Schema.Number,
  keys: Schema.Array(Schema.Uint8Array),
  /** The lease has further keys, after the last of these. */
  more: Schema.Boolean
}) {}

const PermissionKind = Schema.Literals(["read", "write", "readwrite"])

/** A permission of a role, for `key`, or for the keys in `[key, end)`. An `end` of one zero byte means no upper bound. */
export const Permission = Schema.Struct({ kind: PermissionKind, key: Schema.Uint8Array, end: Schema.Uint8Array })
export type Permission = typeof Permission.Type

/** Users and roles. */
export class AccessView extends Schema.Class<AccessView>("dkv/AccessView")({
  /** Whether calls are checked. */
  enabled: Schema.Boolean,
  users: Schema.Array(
    Schema.Struct({ name: Schema.String, roles: Schema.Array(Schema.String), hasPassword: Schema.Boolean })
  ),
  roles: Schema.Array(Schema.Struct({ name: Schema.String, permissions: Schema.Array(Permission) }))
}) {}

/** A change of users and roles. An empty password means that the user has none, and needs a certificate. */
export const AccessChange = Schema.Union([
  Schema.TaggedStruct("AddUser", { user: Schema.String, password: Schema.String }),
  Schema.TaggedStruct("SetPassword", { user: Schema.String, password: Schema.String }),
  Schema.TaggedStruct("DeleteUser", { user: Schema.String }),
  Schema.TaggedStruct("GrantRole", { user: Schema.String, role: Schema.String }),
  Schema.TaggedStruct("RevokeRole", { user: Schema.String, role: Schema.String }),
  Schema.TaggedStruct("AddRole", { role: Schema.String }),
  Schema.TaggedStruct("DeleteRole", { role: Schema.String }),
  Schema.TaggedStruct("GrantPermission", { role: Schema.String, permission: Permission }),
  Schema.TaggedStruct("RevokePermission", { role: Schema.String, key: Schema.Uint8Array, end: Schema.Uint8Array }),
  Schema.TaggedStruct("Enable", {}),
  Schema.TaggedStruct("Disable", {})
])
export type AccessChange = typeof AccessChange.Type

/** A login that works on every member, until its time is over, a logout, or a new password. */
export class TokenView extends Schema.Class<TokenView>("dkv/TokenView")({
  user: Schema.String,
  token: Schema.Uint8Array,
  ttlMillis: Schema.Number
}) {}

/**
 * An admin call failed. Nothing has changed, except perhaps after `Unknown`.
 *
 * - `NotFound`: there is no such member. `Conflict`: another member has this id, name or address. `Invalid`: the
 *   request is not valid; the message says why.
 * - `Pending`: another change is in progress. Wait until it has finished. `NotReady`: a learner has not caught up, or
 *   the leader is new. Try again soon.
 * - `NoQuorum`: the new quorum does not answer. Start its members, or use `force`. `LastVoter`: the last voter that
 *   stores data cannot leave. `NotVoter`: only a voter that stores data can lead.
 * - `NoLeader`, `Busy`, `Refused`, `Lost`, `Stopped`: nothing was appended. Try again, perhaps on another member.
 *   `Timeout`: the leader did not change.
 * - `Unknown`: the change may or may not take effect. List the members before you repeat it.
 * - `PermissionDenied`: the caller may not do this.
 */
export class AdminError extends Schema.TaggedError<AdminError>()("AdminError", {
  reason: Schema.Literals([
    "Pending",
    "NotReady",
    "NoQuorum",
    "LastVoter",
    "NotFound",
    "Conflict",
    "NotVoter",
    "NoLeader",
    "Busy",
    "Refused",
    "Stopped",
    "Lost",
    "Unknown",
    "Timeout",
    "Invalid",
    "PermissionDenied"
  ]),
  message: Schema.String
}) {}

export type AdminReason = AdminError["reason"]

const timeoutMillis = Schema.Int

/** The calls on an `rpc` connection. `member` is a name or an id. */
export const group = RpcGroup.make(
  /** Asks the leader for confirmation, unless `stale` is set. */
  Rpc.make("MemberList", {
    payload: { stale: Schema.Boolean, timeoutMillis },
    success: MemberListView,
    error: AdminError
  }),
  /**
   * Adds a learner. It is promoted automatically unless `learnerOnly` is set. Without an `id`, the leader asks the new
   * member for its id and whether it is a witness. With an `id`, `witness` is used.
   */
  Rpc.make("MemberJoin", {
    payload: {
      name: Schema.String,
      id: Schema.Option(Schema.String),
      peerAddress: Schema.String,
      clientAddress: Schema.String,
      learnerOnly: Schema.Boolean,
      witness: Schema.Boolean,
      timeoutMillis
    },
    success: MemberView,
    error: AdminError
  }),
  Rpc.make("MemberLeave", {
    payload: { member: Schema.String, force: Schema.Boolean, timeoutMillis },
    success: MemberListView,
    error: AdminError
  }),
  Rpc.make("MemberPromote", {
    payload: { member: Schema.String, force: Schema.Boolean, timeoutMillis },
    success: MemberListView,
    error: AdminError
  }),
  /** Changes the given fields. Elections prefer voters with a higher priority. The current leader stays. */
  Rpc.make("MemberUpdate", {
    payload: {
      member: Schema.String,
      changes: Schema.Struct({ priority: Schema.optionalKey(Schema.Number) }),
      timeoutMillis
    },
    success: MemberListView,
    error: AdminError
  }),
  /** Transfers leadership to `to`, or to the most up-to-date voter if `to` is none. Returns the new leader. */
  Rpc.make("LeaderTransfer", {
    payload: { to: Schema.Option(Schema.String), timeoutMillis },
    success: MemberView,
    error: AdminError
  }),
  /** Changes the given settings and returns all settings, confirmed by the leader. */
  Rpc.make("ClusterSettings", {
    payload: {
      changes: Schema.Struct({
        leaderLeases: Schema.optionalKey(Schema.Boolean),
        deadMembers: Schema.optionalKey(Schema.Literals(["off", "warn", "replace"])),
        deadMemberMillis: Schema.optionalKey(Schema.Number),
        historyMillis: Schema.optionalKey(Schema.Number),
        historyRevisions: Schema.optionalKey(Schema.Number),
        spaceBytesMax: Schema.optionalKey(Schema.Number)
      }),
      timeoutMillis
    },
    success: SettingsView,
    error: AdminError
  }),
  /** Opens a client session. Its id is used in the stamps of batches. */
  Rpc.make("SessionOpen", { payload: { timeoutMillis }, success: SessionView, error: AdminError }),
  Rpc.make("Status", { success: StatusView, error: AdminError }),
  /** Drops all revisions before `revision`, or before the newest one. */
  Rpc.make("Compact", {
    payload: { revision: Schema.Option(Schema.Number), timeoutMillis },
    success: CompactView,
    error: AdminError
  }),
  /**
   * Raises the revision of the store to at least `revision`, and drops all revisions before it. It does nothing if the store
   * is there already. Returns the newest revision.
   */
  Rpc.make("SkipTo", {
    payload: { revision: Schema.Number, timeoutMillis },
    success: Schema.Number,
    error: AdminError
  }),
  /** Removes what was deleted up to `revision` from the files of the member that answers. Returns its name. */
  Rpc.make("Erase", { payload: { revision: Schema.Number, timeoutMillis }, success: Schema.String, error: AdminError }),
  Rpc.make("AlarmList", { payload: { timeoutMillis }, success: Schema.Array(AlarmView), error: AdminError }),
  /** Returns false if the alarm was raised already. */
  Rpc.make("AlarmRaise", { payload: { alarm: Alarm, timeoutMillis }, success: Schema.Boolean, error: AdminError }),
  /** Returns false if the alarm was not raised. */
  Rpc.make("AlarmDisarm", { payload: { alarm: Alarm, timeoutMillis }, success: Schema.Boolean, error: AdminError }),
  /** The hash of the member that answers, at `revision` or at the newest one. */
  Rpc.make("Hash", {
    payload: { revision: Schema.Option(Schema.Number), timeoutMillis },
    success: HashView,
    error: AdminError
  }),
  /**
   * Gives leases their full time again, at most `Limits.leaseRenewalsMax`. Returns that time for each in milliseconds,
   * or 0 if there is no such lease.
   */
  Rpc.make("LeaseRenew", {
    payload: { ids: Schema.Array(Schema.Number), timeoutMillis },
    success: Schema.Array(Schema.Number),
    error: AdminError
  }),
  /** A lease with its keys after `after`, in order, as many as fit. None if there is no such lease. */
  Rpc.make("LeaseLook", {
    payload: { id: Schema.Number, after: Schema.Uint8Array, timeoutMillis },
    success: Schema.Option(LeaseView),
    error: AdminError
  }),
  /** The ids of the leases above `after`, in order, at most `Limits.leaseRenewalsMax`. */
  Rpc.make("LeaseList", {
    payload: { after: Schema.Number, timeoutMillis },
    success: Schema.Array(Schema.Number),
    error: AdminError
  }),
  /**
   * The same three calls for all ids, wide ones too (`LeaseId`). Without `after`, the list begins with the lowest id.
   */
  Rpc.make("LeaseRenewWide", {
    payload: { ids: Schema.Array(LeaseId), timeoutMillis },
    success: Schema.Array(Schema.Number),
    error: AdminError
  }),
  Rpc.make("LeaseLookWide", {
    payload: { id: LeaseId, after: Schema.Uint8Array, timeoutMillis },
    success: Schema.Option(LeaseView),
    error: AdminError
  }),
  Rpc.make("LeaseListWide", {
    payload: { after: Schema.optional(LeaseId), timeoutMillis },
    success: Schema.Array(LeaseId),
    error: AdminError
  }),
  /**
   * All users and roles at one moment, in parts of a limited size. A list that does not fit goes on in the next part,
   * under the same name.
   */
  Rpc.make("AccessParts", { payload: { timeoutMillis }, success: AccessView, error: AdminError, stream: true }),
  Rpc.make("AccessChange", {
    payload: { change: AccessChange, timeoutMillis },
    success: Schema.Void,
    error: AdminError
  }),
  /** Makes a token for the user of this connection, or for the one with this password. */
  Rpc.make("Login", {
    payload: { user: Schema.String, password: Schema.String, ttlMillis: Schema.Number, timeoutMillis },
    success: TokenView,
    error: AdminError
  }),
  /** Makes a ticket for this password (`Login`). It is no token, and useless alone. */
  Rpc.make("LoginTicket", {
    payload: { user: Schema.String, password: Schema.String, timeoutMillis },
    success: TokenView,
    error: AdminError
  }),
  /** Ends a token. */
  Rpc.make("Logout", { payload: { token: Schema.Uint8Array, timeoutMillis }, success: Schema.Void, error: AdminError }),
  /**
   * The state of the member that answers, as the bytes of a backup (`BackupFile`). It has all writes that were
   * acknowledged before the call. With `stale` it needs no leader, and may miss some.
   */
  Rpc.make("Backup", {
    payload: { stale: Schema.optionalKey(Schema.Boolean), timeoutMillis },
    success: Schema.Uint8Array,
    error: AdminError,
    stream: true
  })
)
