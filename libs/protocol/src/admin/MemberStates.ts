/**
 * Decides which members take part in their cluster. The members are the evidence, not the caller: a member that the caller
 * cannot reach may be behind NAT, or may refuse its login.
 */
import { Option } from "effect"
import type { MemberView, StatusView } from "./Admin.ts"

/** The status of each member that was asked, or why there is none, by the id of the member. */
export type Answers = ReadonlyMap<string, StatusView | { readonly error: string }>

export interface MemberState {
  readonly member: MemberView
  readonly status: StatusView | undefined
  /** Why the caller has no status. Undefined if it has one, or did not ask. */
  readonly error: string | undefined
  /**
   * `active`: it answers the leader. Without the status of a leader, it answers the caller or is connected to a member that
   * does. `silent`: it does not. `unknown`: only members of an older version have answered, and none of them leads.
   */
  readonly presence: "active" | "silent" | "unknown"
  /** A silent member has not answered for at least this time. */
  readonly silentMillis: number | undefined
  /** Committed entries that are not in its log, as the leader has it. */
  readonly behindEntries: number | undefined
}

export const of = (members: ReadonlyArray<MemberView>, answers: Answers): ReadonlyArray<MemberState> => {
  const statuses = statusesOf(answers)
  const leader = leaderOf(statuses)
  return members.map((member) => {
    const answer = answers.get(member.id)
    const [status, error] = answer !== undefined && "error" in answer ? [undefined, answer.error] : [answer, undefined]
    const seen = (leader && seenByLeader(member.id, leader)) ?? seenByOthers(member.id, status, statuses)
    return { member, status, error, silentMillis: undefined, behindEntries: undefined, ...seen }
  })
}

export const statusesOf = (answers: Answers): ReadonlyArray<StatusView> =>
  [...answers.values()].flatMap((answer) => "error" in answer ? [] : [answer])

/** A deposed leader may still report that it leads. Then another member has a leader in a later term. */
export const leaderOf = (statuses: ReadonlyArray<StatusView>): StatusView | undefined => {
  const term = Math.max(...statuses.filter(({ leader }) => Option.isSome(leader)).map((status) => status.term))
  return statuses.find((status) => status.role === "Leader" && status.term === term)
}

type Seen = Pick<MemberState, "presence"> & Partial<Pick<MemberState, "silentMillis" | "behindEntries">>

const seenByLeader = (id: string, leader: StatusView): Seen | undefined => {
  if (id === leader.id) return { presence: "active", behindEntries: 0 }
  const peer = leader.peers.find((each) => each.id === id)
  return peer && {
    presence: peer.active ? "active" : "silent",
    silentMillis: leader.contacts?.find((each) => each.id === id)?.silentMillis,
    // A new leader does not know the log of a member until that member answers.
    behindEntries: peer.matchIndex === 0 ? undefined : Math.max(0, leader.commitIndex - peer.matchIndex)
  }
}

const seenByOthers = (id: string, status: StatusView | undefined, statuses: ReadonlyArray<StatusView>): Seen => {
  // A member with a damaged log does not vote, and reports itself as a learner.
  if (status?.role === "Learner" && Option.isSome(status.fenced)) return { presence: "silent" }
  if (status !== undefined || statuses.some(({ leader }) => Option.getOrUndefined(leader) === id)) {
    return { presence: "active" }
  }
  const contacts = statuses.flatMap(({ contacts = [] }) => contacts.filter((each) => each.id === id))
  if (contacts.length === 0) return { presence: "unknown" }
  const silences = contacts.flatMap(({ silentMillis }) => silentMillis ?? [])
  // A member that has restarted counts from its start, so the longest time is the nearest.
  return silences.length < contacts.length
    ? { presence: "active" }
    : { presence: "silent", silentMillis: Math.max(...silences) }
}
