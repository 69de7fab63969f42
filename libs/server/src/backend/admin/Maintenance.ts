/** The state of a member, the settings of its cluster, compaction, alarms, hashes and backups. */
import type { Kv } from "@dkv/kv"
import { Admin, Bytes, KeyBounds, Limits as WireLimits } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import type { Rpc, RpcGroup } from "effect/rpc"
import { type BackendError, type Failure, refuse } from "../../BackendError.ts"
import { begin, type Call, confirm, type Unguarded, type Within } from "../Call.ts"
import type { Store } from "../parts/Parts.ts"
import * as ClusterStatus from "../status/ClusterStatus.ts"

export type SettingsChanges = Rpc.Payload<
  Rpc.ExtractTag<RpcGroup.Rpcs<typeof Admin.group>, "ClusterSettings">
>["changes"]

export interface Maintenance {
  readonly status: () => Effect.Effect<Admin.StatusView, BackendError>
  /** The status of all members, and what needs attention. */
  readonly survey: () => Effect.Effect<ClusterStatus.ClusterStatus, BackendError>
  /** Changes the given settings, if any, and returns all. */
  readonly settings: (changes: SettingsChanges) => Effect.Effect<Admin.SettingsView, BackendError>
  /** Drops all revisions before this one, or before the newest. */
  readonly compact: (revision: Option.Option<number>) => Effect.Effect<Admin.CompactView, BackendError>
  /** Raises the revision to at least this one, and drops all before it. Returns the newest revision. */
  readonly skipTo: (revision: number) => Effect.Effect<number, BackendError>
  /** Returns when compacted revisions have left the disk of this member. With `rewrites`, it also rewrites all other rows. */
  readonly freeSpace: (rewrites: boolean) => Effect.Effect<void, BackendError>
  /**
   * Returns when the files of this member have nothing that was deleted or overwritten up to this revision. Only the steps
   * that need a leader have the time limit of the call. Returns the name of the member.
   */
  readonly erase: (revision: number) => Effect.Effect<string, BackendError>
  /** The raised alarms, and an automatic one while the store is at its limit. */
  readonly alarms: () => Effect.Effect<ReadonlyArray<Kv.ListedAlarm>, BackendError>
  /** Stops puts until the alarm is disarmed. Returns false if it was raised already. */
  readonly raiseAlarm: (alarm: Kv.Alarm) => Effect.Effect<boolean, BackendError>
  /** Returns false if the alarm was not raised. */
  readonly disarm: (alarm: Kv.Alarm) => Effect.Effect<boolean, BackendError>
  /** The hash of this member's keys at a revision, or at the newest. It reads all keys within the time of the call. */
  readonly hash: (revision: Option.Option<number>) => Effect.Effect<Admin.HashView, BackendError>
  /** The bytes of a backup, with all writes that were acknowledged before the call. A stale one may miss some. */
  readonly backup: (isStale?: boolean) => Stream.Stream<Uint8Array, BackendError>
}

export const make = (call: Call): Unguarded<Maintenance> => {
  const { shared: { info, sendBackup, store }, timeoutMillis } = call
  return {
    status: () => ClusterStatus.ownStatus(call.shared),
    survey: () => call.shared.clusterStatus,
    settings: (changes) => settings(call, changes),
    compact: Effect.fnUntraced(function*(revision) {
      const within = yield* begin(call)
      const wanted = Option.isSome(revision) ? revision.value : yield* newestRevision(store, within)
      const result = yield* within((options) => store.compact(wanted, options))
      if (result._tag === "Compacted") return new Admin.CompactView(result)
      // Nothing was written since the last compaction.
      return Option.isNone(revision) && result.reason === "Compacted"
        ? new Admin.CompactView({ revision: wanted, compactedRevision: wanted })
        : yield* Effect.fail(result)
    }),
    skipTo: (revision) => skipTo(call, revision),
    freeSpace: (rewrites) => Effect.suspend(() => store.freeSpace({ rewrites, timeoutMillis })),
    erase: (revision) => Effect.as(erase(call, revision), info.name),
    alarms: () => Effect.suspend(() => store.alarms.list({ timeoutMillis })),
    raiseAlarm: (alarm) => changed(() => store.alarms.raise(alarm, { timeoutMillis })),
    disarm: (alarm) => changed(() => store.alarms.disarm(alarm, { timeoutMillis })),
    hash: Effect.fnUntraced(function*(revision) {
      const result = yield* store.hash(Option.getOrElse(revision, () => 0), { timeoutMillis })
      return result._tag === "Hash" ? new Admin.HashView({ ...result, name: info.name }) : yield* Effect.fail(result)
    }),
    backup: (stale) =>
      sendBackup(
        Stream.suspend(() => store.backup({ member: info.name, version: info.version }, { stale, timeoutMillis }))
      )
  }
}

const skipTo = Effect.fnUntraced(function*(call: Call, revision: number) {
  if (!Number.isInteger(revision) || revision < 0 || revision > WireLimits.skipTargetMax) {
    return yield* refuse(
      "RevisionInvalid",
      `${revision} is not a valid revision to skip to: it must be an integer from 0 to ${WireLimits.skipTargetMax}`
    )
  }
  const { store } = call.shared
  const within = yield* begin(call)
  const alarms = yield* within(store.alarms.list)
  const newest = yield* newestRevision(store, within)
  if (newest >= revision) return newest
  if (alarms.some(({ kind }) => kind === "Corrupt")) {
    return yield* refuse("Corrupt", "the alarm Corrupt is raised, and a skip would drop old revisions: disarm it first")
  }
  yield* applied(within((options) => store.skip(revision - newest, options)))
  return yield* Effect.mapError(
    newestRevision(store, within),
    ({ message }) => refuse("Unknown", `the revisions were skipped, but the newest one is not known: ${message}`)
  )
})

const erase = Effect.fnUntraced(function*(call: Call, revision: number) {
  const { store } = call.shared
  const node = yield* call.shared.node
  const within = yield* begin(call)
  const newest = yield* newestRevision(store, within)
  if (!Number.isInteger(revision) || revision < 1 || revision > newest) {
    return yield* refuse("RevisionInvalid", `${revision} is not a revision of this store: give one from 1 to ${newest}`)
  }
  // A compaction keeps the deletes of its own revision, with their keys. So it needs a later one.
  yield* skipTo(call, revision + 1)
  const result = yield* within((options) => store.compact(revision + 1, options))
  if (result._tag !== "Compacted" && result.reason !== "Compacted") return yield* Effect.fail(result)
  yield* within(({ timeoutMillis }) => node.readBarrier({ timeout: timeoutMillis }))
  yield* node.erase ?? refuse("Unsupported", "this member cannot erase its files")
})

const settings = Effect.fnUntraced(function*(call: Call, changes: SettingsChanges) {
  const { store } = call.shared
  const { catchUp, change, node, within } = yield* confirm(call)
  const { historyMillis, historyRevisions, spaceBytesMax, ...others } = changes
  const parts: Array<Part> = []
  if (Object.keys(others).length > 0) {
    parts.push(["the settings of members", Effect.andThen(change({ _tag: "Configure", settings: others }), catchUp)])
  }
  if (historyMillis !== undefined || historyRevisions !== undefined) {
    const kept = Effect.flatMap(store.history, (present) => {
      const millis = historyMillis ?? present?.millis ?? 0
      const revisions = historyRevisions ?? present?.revisions ?? 0
      return within((options) => store.keepHistory({ millis, revisions }, options))
    })
    parts.push(["the limits of history", applied(kept)])
  }
  if (spaceBytesMax !== undefined) {
    parts.push(["the limit of space", applied(within((options) => store.limitSpace(spaceBytesMax, options)))])
  }
  yield* inOrder(parts)
  const history = yield* store.history
  const space = yield* store.space
  return new Admin.SettingsView({
    ...(yield* node.status).configuration.settings,
    ...history && { historyMillis: history.millis, historyRevisions: history.revisions },
    ...space && { spaceBytesMax: space.bytesMax },
    ...changes
  })
})

type Part = readonly [name: string, change: Effect.Effect<void, Failure>]

/** Makes changes that cannot be made together. If a later one fails, the error says which ones were made. */
const inOrder = Effect.fnUntraced(function*(parts: ReadonlyArray<Part>) {
  const made: Array<string> = []
  for (const [name, change] of parts) {
    yield* Effect.mapError(change, (error) =>
      made.length === 0
        ? error
        : refuse("Unknown", `${made.join(" and ")} changed, but ${name} did not: ${error.message}`))
    made.push(name)
  }
})

/** Fails if the store has refused a change of its settings. */
const applied = (change: Effect.Effect<Failure | undefined, Failure>): Effect.Effect<void, Failure> =>
  Effect.flatMap(change, (refusal) => refusal === undefined ? Effect.void : Effect.fail(refusal))

/** Whether a change of an alarm had an effect. Fails if the store has refused it. */
const changed = (change: () => Effect.Effect<boolean | Failure, Failure>): Effect.Effect<boolean, Failure> =>
  Effect.flatMap(
    Effect.suspend(change),
    (result) => typeof result === "boolean" ? Effect.succeed(result) : Effect.fail(result)
  )

const newestRevision = Effect.fnUntraced(function*(store: Store, within: Within) {
  const any: Kv.RangeOp = { key: KeyBounds.zero, end: Bytes.empty, limit: 1, reverse: false }
  const [result] = yield* within((options) => store.read([any], { consistency: "linearizable", ...options }))
  return result?._tag === "Range" ? result.revision : yield* refuse("Refused", "the newest revision cannot be read")
})
