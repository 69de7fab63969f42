/** What `dkvctl status` prints: the health of each member. */
import type { Admin } from "@dkv/protocol"
import { Option } from "effect"
import type { Answer } from "../Answer.ts"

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
