/** What `dkvctl status` prints: a row for each member, and the findings. */
import { Phrases } from "@dkv/protocol/internal"
import type { Admin, Findings } from "@dkv/protocol"
import { Option } from "effect"
import type { Answer } from "../Answer.ts"
import type { Reply } from "./ClusterStatus.ts"
import type { Finding } from "./RunnerFindings.ts"

interface Report extends Pick<Findings.Report, "members"> {
  readonly findings: ReadonlyArray<Finding>
}

export interface StatusAnswer {
  /** Its lines and its JSON array have one element for each given endpoint. Its table has all members. */
  readonly answer: Answer
  /** The lines of the members that were not given. */
  readonly otherLines: ReadonlyArray<string>
  /** One line for each finding. */
  readonly sentences: ReadonlyArray<string>
}

/** `state` is undefined for an endpoint that leads to no member of the list. */
interface Row extends Reply {
  readonly state: Findings.MemberState | undefined
}

const head = [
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
  "space",
  "behind",
  "size",
  "version",
  "active voters",
  "disk",
  "backup lag"
]

export const of = (replies: ReadonlyArray<Reply>, { findings, members }: Report): StatusAnswer => {
  const given = replies.map(({ endpoint, status }): Row => ({
    endpoint,
    status,
    state: members.find(({ member }) => "error" in status ? member.clientAddress === endpoint : member.id === status.id)
  }))
  const others = members.filter((state) => !given.some((row) => row.state === state)).map((state): Row => ({
    endpoint: state.member.clientAddress,
    status: state.status ?? { error: state.error ?? "" },
    state
  }))
  const voters = members.filter(({ member }) => member.role !== "learner")
  const active = voters.filter(({ presence }) => presence === "active").length
  const isKnown = voters.length > 0 && voters.every(({ presence }) => presence !== "unknown")
  const activeVoters = isKnown ? `${active} of ${voters.length}` : ""
  const [first, ...rest] = given.map(jsonOf)
  return {
    answer: {
      simple: given.map((row) => `${lineOf(row)}\n`).join(""),
      json: [{ ...first, others: others.map(jsonOf), findings }, ...rest],
      head,
      rows: [...given, ...others].map((row) => cellsOf(row, activeVoters))
    },
    otherLines: others.map((row) =>
      "error" in row.status ? [row.endpoint, row.state?.member.name, absenceOf(row.state)].join("\t") : lineOf(row)
    ),
    sentences: findings.map(({ advice, message, severity }) => `${severity}: ${message} ${advice}`)
  }
}

/** What the other members report of one that has given no status. */
const absenceOf = (state: Findings.MemberState | undefined): string | undefined => {
  if (state === undefined) return undefined
  const { member, presence, silentMillis } = state
  if (member.name === "") return `reserved for ${member.peerAddress}, not started`
  if (presence !== "silent") return `${member.role}, ${presence === "active" ? "active, " : ""}no status from here`
  return silentMillis === undefined ? "no answer" : `no answer for ${Phrases.time(silentMillis)}`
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

const sizeOf = (bytes: number | undefined): string => bytes === undefined ? "" : Phrases.size(bytes)

/** Empty unless it leads a cluster with a continuous backup. */
const backupLagOf = ({ continuousBackup }: Admin.StatusView): string =>
  continuousBackup?.lagMillis === undefined ? "" : Phrases.time(continuousBackup.lagMillis)

const cellsOf = ({ endpoint, state, status }: Row, activeVoters: string): ReadonlyArray<string> => {
  const behind = String(state?.behindEntries ?? "")
  if ("error" in status) {
    const { id = "", name = "" } = state?.member ?? {}
    const known: Readonly<Record<string, string>> = {
      endpoint,
      name,
      id,
      role: absenceOf(state) ?? status.error,
      behind
    }
    return head.map((column) => known[column] ?? "")
  }
  return [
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
    spaceOf(status),
    behind,
    sizeOf(status.spaceBytes),
    status.version,
    state === undefined ? "" : activeVoters,
    sizeOf(status.diskBytes),
    backupLagOf(status)
  ]
}

const stateJsonOf = (state: Findings.MemberState | undefined) => ({
  presence: state?.presence ?? "unknown",
  silentMillis: state?.silentMillis ?? null,
  behindEntries: state?.behindEntries ?? null
})

const jsonOf = ({ endpoint, state, status }: Row) =>
  "error" in status
    ? {
      endpoint,
      error: status.error,
      ...state && { id: state.member.id, name: state.member.name },
      ...stateJsonOf(state)
    }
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
      spaceFullMillis: status.spaceFullMillis ?? null,
      fenced: Option.getOrNull(status.fenced),
      waiting: status.waiting ?? null,
      peers: status.peers.map(({ active, id, matchIndex, name }) => ({ id, name, matchIndex, active })),
      slowestSyncMillis: status.slowestSyncMillis ?? null,
      diskBytes: status.diskBytes ?? null,
      diskFreeBytes: status.diskFreeBytes ?? null,
      certificates: status.certificates ?? [],
      backups: status.backups ?? null,
      continuousBackup: status.continuousBackup ?? null,
      ...stateJsonOf(state)
    }

const lineOf = ({ endpoint, state, status }: Row): string => {
  const columns = "error" in status
    ? [endpoint, status.error]
    : status.waiting !== undefined
    ? [endpoint, status.name, status.waiting]
    : [
      endpoint,
      status.name,
      roleOf(status),
      `term ${status.term}`,
      `leader ${status.leaderName || "unknown"}`,
      `commit ${status.commitIndex}`,
      `copies ${status.copies}`,
      ...status.level === undefined ? [] : [`level ${levelOf(status)}`],
      ...spaceOf(status) === "" ? [] : [`space ${spaceOf(status)}`],
      ...state?.behindEntries === undefined ? [] : [`behind ${state.behindEntries}`],
      ...sizeOf(status.spaceBytes) === "" ? [] : [`size ${sizeOf(status.spaceBytes)}`],
      `version ${status.version}`,
      ...status.diskBytes === undefined ? [] : [`disk ${sizeOf(status.diskBytes)}`],
      ...backupLagOf(status) === "" ? [] : [`backup lag ${backupLagOf(status)}`]
    ]
  return columns.join("\t")
}
