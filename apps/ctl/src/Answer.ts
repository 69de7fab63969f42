/** A result in the three formats of `-w`: for people and pipes, for programs, and as a table. */
import type { Watch } from "@dkv/client"
import type { Admin, BackupFile, Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { ExitCode } from "./ExitCode.ts"
import { Failure } from "./Failure.ts"
import { Screen } from "./terminal/Screen.ts"
import type { ScreenError } from "./terminal/Screen.ts"
import type { Format } from "./Settings.ts"
import * as Table from "./terminal/Table.ts"
import * as Text from "./terminal/Text.ts"

export interface Answer {
  /** Exact bytes, or lines of text. */
  readonly simple: Uint8Array | string
  readonly json: unknown
  readonly head: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<string>>
}

/** Writes the result. Exact bytes get a line break only at a terminal, so that the prompt starts on a new line. */
export const print = Effect.fnUntraced(function*(format: Format, answer: Answer): Effect.fn.Return<
  void,
  ScreenError,
  Screen
> {
  const screen = yield* Screen
  if (format === "json") return yield* screen.write(Text.encode(`${JSON.stringify(answer.json)}\n`))
  if (format === "table") return yield* screen.write(Text.encode(Table.render(answer.head, answer.rows)))
  if (typeof answer.simple === "string") return yield* screen.write(Text.encode(answer.simple))
  yield* screen.write(answer.simple)
  if (screen.isTerminal && answer.simple.at(-1) !== 0x0a) yield* screen.write(Text.encode("\n"))
})

/** Writes the result of a change. If that fails, the change was still made. */
export const printChange = (format: Format, answer: Answer): Effect.Effect<void, Failure, Screen> =>
  Effect.mapError(
    print(format, answer),
    ({ message }) =>
      Failure.of(ExitCode.unknown, `the change was made, but its answer could not be printed: ${message}`)
  )

const keyValueHead = ["key", "value", "create revision", "mod revision", "version"]

const keyValueRow = (kv: Operation.KeyValue, notation: Text.Notation): ReadonlyArray<string> => [
  Text.inList(kv.key, notation),
  Text.inList(kv.value, notation),
  String(kv.createRevision),
  String(kv.modRevision),
  String(kv.version)
]

const keyValueJson = (kv: Operation.KeyValue, notation: Text.Notation, keysOnly = false) => ({
  ...Text.jsonField("key", kv.key, notation),
  ...keysOnly ? {} : Text.jsonField("value", kv.value, notation),
  createRevision: kv.createRevision,
  modRevision: kv.modRevision,
  version: kv.version,
  ...kv.lease === 0 ? {} : { lease: kv.lease }
})

/** One key. Its value is always printed as exact bytes. */
export const keyValue = (kv: Operation.KeyValue, notation: Text.Notation): Answer => ({
  simple: kv.value,
  json: keyValueJson(kv, notation),
  head: keyValueHead,
  rows: [keyValueRow(kv, notation)]
})

/** Many keys, one per line as `key TAB value`, both escaped to one line or in Base64, or only as `key`. */
export const keyValues = (
  kvs: ReadonlyArray<Operation.KeyValue>,
  revision: number,
  notation: Text.Notation,
  keysOnly = false
): Answer => ({
  simple: kvs.map((kv) =>
    keysOnly
      ? `${Text.inList(kv.key, notation)}\n`
      : `${Text.inList(kv.key, notation)}\t${Text.inList(kv.value, notation)}\n`
  ).join(""),
  json: { revision, kvs: kvs.map((kv) => keyValueJson(kv, notation, keysOnly)) },
  head: keyValueHead,
  rows: kvs.map((kv) => keyValueRow(kv, notation))
})

/** The changes of one revision, one per line. */
export const changes = (event: Watch.Changes, notation: Text.Notation): Answer => {
  const lines = event.changes.map((change) => [
    change._tag === "Put" ? "PUT" : "DELETE",
    Text.inList(change.key, notation),
    ...change._tag === "Put" ? [Text.inList(change.value, notation)] : []
  ])
  return {
    simple: lines.map((columns) => `${columns.join("\t")}\n`).join(""),
    json: {
      revision: event.revision,
      changes: event.changes.map((change) => ({
        type: change._tag.toLowerCase(),
        ...change._tag === "Put"
          ? keyValueJson(change, notation)
          : { ...Text.jsonField("key", change.key, notation), modRevision: change.modRevision },
        ...Option.match(change.previous, {
          onNone: () => ({}),
          onSome: (kv) => ({ previous: keyValueJson(kv, notation) })
        })
      }))
    },
    head: ["change", "key", "value", "revision"],
    rows: lines.map(([change = "", key = "", value = ""]) => [change, key, value, String(event.revision)])
  }
}

/** A lock or a leadership that this command has now. */
export const turn = (name: string, token: number): Answer => ({
  simple: `${token}\n`,
  json: { name, token },
  head: ["name", "token"],
  rows: [[name, String(token)]]
})

/** The token and the value of the leader, or an empty line without a leader. */
export const leader = (name: string, leader: Option.Option<Operation.KeyValue>): Answer => {
  const value = Option.match(leader, { onNone: () => "", onSome: ({ value }) => Text.oneLine(value) })
  const token = Option.match(leader, { onNone: () => 0, onSome: ({ createRevision }) => createRevision })
  return {
    simple: Option.isNone(leader) ? "\n" : `${token}\t${value}\n`,
    json: { name, leader: Option.isNone(leader) ? null : { token, ...Text.jsonField("value", leader.value.value) } },
    head: ["name", "leader", "token"],
    rows: [[name, value, Option.isNone(leader) ? "" : String(token)]]
  }
}

/** A number of keys. */
export const count = (keys: number): Answer => ({
  simple: `${keys}\n`,
  json: { count: keys },
  head: ["count"],
  rows: [[String(keys)]]
})

/** The oldest revision that can still be read. */
export const compacted = ({ compactedRevision, revision }: Admin.CompactView): Answer => ({
  simple: `the oldest revision is ${compactedRevision} now\n`,
  json: { revision, compactedRevision },
  head: ["revision", "compacted revision"],
  rows: [[String(revision), String(compactedRevision)]]
})

const timeOf = (millis: number): string => `${Math.ceil(millis / 100) / 10} s`

export const granted = ({ id, ttlMillis }: { readonly id: number; readonly ttlMillis: number }): Answer => ({
  simple: `${id}\n`,
  json: { id, ttlMillis },
  head: ["lease", "time"],
  rows: [[String(id), timeOf(ttlMillis)]]
})

/** The time that is left, and the keys, one per line. */
export const lease = (id: number, { keys, leftMillis, ttlMillis }: Admin.LeaseView): Answer => ({
  simple: [`${timeOf(leftMillis)} left of ${timeOf(ttlMillis)}`, ...keys.map(Text.oneLine)].join("\n") + "\n",
  json: { id, ttlMillis, leftMillis, keys: keys.map((key) => Text.jsonField("key", key, "text")) },
  head: ["lease", "time", "left", "keys"],
  rows: [[String(id), timeOf(ttlMillis), timeOf(leftMillis), String(keys.length)]]
})

export const leases = (ids: ReadonlyArray<number>): Answer => ({
  simple: ids.map((id) => `${id}\n`).join(""),
  json: { leases: ids },
  head: ["lease"],
  rows: ids.map((id) => [String(id)])
})

export const backup = ({ member, revision, savedAt, version }: BackupFile.About, sentence: string): Answer => ({
  simple: sentence,
  json: { revision, member, version, savedAt },
  head: ["revision", "member", "version", "saved at"],
  rows: [[String(revision), member, version, savedAt]]
})

/** A change of keys: the revision after it, and the number of deleted keys. */
export const changed = (revision: number, deleted: Option.Option<number>): Answer => ({
  simple: Option.match(deleted, { onNone: () => "OK\n", onSome: (count) => `${count}\n` }),
  json: { revision, ...(Option.isSome(deleted) && { deleted: deleted.value }) },
  head: Option.isSome(deleted) ? ["revision", "deleted"] : ["revision"],
  rows: [[String(revision), ...Option.match(deleted, { onNone: () => [], onSome: (count) => [String(count)] })]]
})

/** The path that was taken, and the results of its operations in order. */
export const transaction = ({ results, revision, succeeded }: Operation.TransactionResult): Answer => {
  const lines = results.flatMap((result) => {
    switch (result._tag) {
      case "Put":
      case "Grant":
        return ["OK"]
      case "Delete":
        return [String(result.deleted)]
      case "Range":
        return result.kvs.map(({ key, value }) => `${Text.oneLine(key)}\t${Text.oneLine(value)}`)
      case "Transaction":
        return [result.succeeded ? "SUCCESS" : "FAILURE"]
    }
  })
  return {
    simple: `${[succeeded ? "SUCCESS" : "FAILURE", ...lines].join("\n")}\n`,
    json: { revision, succeeded, results: results.map(stepJson) },
    head: ["path", "revision", "results"],
    rows: [[succeeded ? "success" : "failure", String(revision), lines.join("; ")]]
  }
}

const stepJson = (result: Operation.StepResult): unknown => {
  switch (result._tag) {
    case "Put":
      return {}
    case "Grant":
      return { ttlMillis: result.ttlMillis }
    case "Delete":
      return { deleted: result.deleted }
    case "Range":
      return { kvs: result.kvs.map((kv) => keyValueJson(kv, "text")), more: result.more }
    case "Transaction":
      return { succeeded: result.succeeded, results: result.results.map(stepJson) }
  }
}

const memberHead = ["id", "name", "peer address", "client address", "role", "priority", "leader"]

const memberRow = (member: Admin.MemberView): ReadonlyArray<string> => [
  member.id,
  member.name,
  member.peerAddress,
  member.clientAddress,
  member.role,
  String(member.priority),
  String(member.isLeader)
]

const memberJson = (member: Admin.MemberView) => ({
  id: member.id,
  name: member.name,
  peerAddress: member.peerAddress,
  clientAddress: member.clientAddress,
  role: member.role,
  autoPromote: member.autoPromote,
  priority: member.priority,
  isLeader: member.isLeader
})

const memberLine = ({ clientAddress, id, isLeader, name, peerAddress, role }: Admin.MemberView): string =>
  `${[id, name, peerAddress, clientAddress, role, ...(isLeader ? ["leader"] : [])].join("\t")}\n`

export const members = (list: Admin.MemberListView): Answer => ({
  simple: list.members.map(memberLine).join(""),
  json: { members: list.members.map(memberJson), leader: Option.getOrNull(list.leader), isJoint: list.isJoint },
  head: memberHead,
  rows: list.members.map(memberRow)
})

/** One member, and a sentence about the change. */
export const member = (view: Admin.MemberView, sentence: string): Answer => ({
  simple: `${sentence}\n`,
  json: memberJson(view),
  head: memberHead,
  rows: [memberRow(view)]
})

export const settings = (view: Admin.SettingsView): Answer => {
  const rows = [
    ["leader-leases", view.leaderLeases ? "on" : "off"],
    ["dead-members", view.deadMembers],
    ["dead-member-millis", String(view.deadMemberMillis)],
    ...view.historyMillis === undefined ? [] : [["history-millis", String(view.historyMillis)]],
    ...view.historyRevisions === undefined ? [] : [["history-revisions", String(view.historyRevisions)]],
    ...view.spaceBytesMax === undefined ? [] : [["space-limit", String(view.spaceBytesMax)]]
  ]
  return {
    simple: rows.map((row) => `${row.join("\t")}\n`).join(""),
    json: {
      leaderLeases: view.leaderLeases,
      deadMembers: view.deadMembers,
      deadMemberMillis: view.deadMemberMillis,
      historyMillis: view.historyMillis,
      historyRevisions: view.historyRevisions,
      spaceBytesMax: view.spaceBytesMax
    },
    head: ["setting", "value"],
    rows
  }
}

/** The status of a member, or why it has none. */
export interface Health {
  readonly endpoint: string
  readonly status: Admin.StatusView | { readonly error: string }
}

/**
 * The clusters of the members, each with the endpoints that lead to it. Members that name no cluster are left out: they
 * are too old, or in none yet.
 */
export const clustersOf = (all: ReadonlyArray<Health>): ReadonlyMap<string, ReadonlyArray<string>> => {
  const clusters = new Map<string, ReadonlyArray<string>>()
  for (const { endpoint, status } of all) {
    if ("error" in status || status.cluster === undefined) continue
    clusters.set(status.cluster, [...clusters.get(status.cluster) ?? [], endpoint])
  }
  return clusters
}

const lag = (status: Admin.StatusView): string => String(status.lastIndex - status.appliedIndex)

/** The role of a member, or why it has none. */
const roleOf = ({ differing = [], fenced, role, waiting }: Admin.StatusView): string =>
  waiting ?? Option.match(fenced, {
    onNone: () =>
      differing.length === 0
        ? role.toLowerCase()
        : `${role.toLowerCase()}: the data of ${differing.join(", ")} differs`,
    onSome: (why) => `fenced: ${why}`
  })

/** The level of the cluster, and on the leader what keeps it from the next one. */
const levelOf = ({ level, levelHeldBackBy = [] }: Admin.StatusView): string =>
  levelHeldBackBy.length === 0 ? String(level ?? "") : `${level}, held back by ${levelHeldBackBy.join(", ")}`

/** The share of its space that the store has used; empty if it is not known, or without a limit. */
const spaceOf = ({ spaceBytes, spaceBytesMax = 0 }: Admin.StatusView): string =>
  spaceBytes === undefined || spaceBytesMax === 0 ? "" : `${Math.floor(100 * spaceBytes / spaceBytesMax)}%`

const healthRow = ({ endpoint, status }: Health): ReadonlyArray<string> =>
  "error" in status
    ? [endpoint, "", "", status.error, "", "", "", "", "", "", "", ""]
    : [
      endpoint,
      status.name,
      status.id,
      roleOf(status),
      String(status.term),
      status.leaderName,
      `${status.voters}/${status.members}`,
      String(status.copies),
      String(status.commitIndex),
      lag(status),
      levelOf(status),
      spaceOf(status)
    ]

const healthJson = ({ endpoint, status }: Health) =>
  "error" in status
    ? { endpoint, error: status.error }
    : {
      endpoint,
      id: status.id,
      name: status.name,
      version: status.version,
      cluster: status.cluster ?? null,
      clientAddress: status.clientAddress,
      peerAddress: status.peerAddress,
      role: status.role,
      term: status.term,
      leader: Option.getOrNull(status.leader),
      leaderName: status.leaderName,
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
      lastIndex: status.lastIndex,
      previousIndex: status.previousIndex,
      members: status.members,
      voters: status.voters,
      copiesAcknowledged: status.copies,
      level: status.level ?? null,
      levelHeldBackBy: status.levelHeldBackBy ?? [],
      differing: status.differing ?? [],
      spaceBytes: status.spaceBytes ?? null,
      spaceBytesMax: status.spaceBytesMax ?? null,
      fenced: Option.getOrNull(status.fenced),
      waiting: status.waiting ?? null,
      peers: status.peers.map(({ active, id, matchIndex, name }) => ({ id, name, matchIndex, active }))
    }

const healthLine = (one: Health): string => {
  const { endpoint, status } = one
  const columns = "error" in status
    ? [endpoint, status.error]
    : status.waiting !== undefined
    ? [endpoint, status.name, status.waiting]
    : [
      endpoint,
      status.name,
      healthRow(one)[3],
      `term ${status.term}`,
      `leader ${status.leaderName || "unknown"}`,
      `commit ${status.commitIndex}`,
      `copies ${status.copies}`,
      ...status.level === undefined ? [] : [`level ${levelOf(status)}`],
      ...spaceOf(status) === "" ? [] : [`space ${spaceOf(status)}`]
    ]
  return `${columns.join("\t")}\n`
}

export const health = (all: ReadonlyArray<Health>): Answer => ({
  simple: all.map(healthLine).join(""),
  json: all.map(healthJson),
  head: [
    "endpoint",
    "name",
    "id",
    "role",
    "term",
    "leader",
    "voters/members",
    "copies",
    "commit",
    "lag",
    "level",
    "space"
  ],
  rows: all.map(healthRow)
})
