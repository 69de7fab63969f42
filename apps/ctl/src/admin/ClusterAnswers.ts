/** What the commands about members, settings and backups print. */
import type { Admin, BackupFile } from "@dkv/protocol"
import { Option } from "effect"
import type { Answer } from "../Answer.ts"

const memberHead = ["id", "name", "peer address", "client address", "role", "priority", "leader"]

/** A place that `etcdctl member add` has reserved has no name yet. */
const nameOf = ({ name }: Admin.MemberView): string => name === "" ? "(not started)" : name

const memberRow = (member: Admin.MemberView): ReadonlyArray<string> => [
  member.id,
  nameOf(member),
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

const memberLine = (member: Admin.MemberView): string => {
  const { clientAddress, id, isLeader, peerAddress, role } = member
  return `${[id, nameOf(member), peerAddress, clientAddress, role, ...(isLeader ? ["leader"] : [])].join("\t")}\n`
}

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

export const backup = ({ member, revision, savedAt, version }: BackupFile.About, sentence: string): Answer => ({
  simple: sentence,
  json: { revision, member, version, savedAt },
  head: ["revision", "member", "version", "saved at"],
  rows: [[String(revision), member, version, savedAt]]
})
