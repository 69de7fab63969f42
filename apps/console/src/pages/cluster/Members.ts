/** What the page concludes from the state of a member. */
import type { Cluster, MemberState } from "../../api/Types.ts"
import type { Voter } from "./Majority.ts"

/**
 * A member that is only too slow for the survey still takes part. After an election, the new leader counts all members as active for
 * a moment. But it does not know the log of one that is down.
 */
export const isMissing = (
  { behindEntries, hasAnswered, presence }: MemberState,
  members: Cluster["members"]
): boolean => {
  const isNewToLeader = behindEntries === undefined && leaderOf(members)?.status !== undefined
  return presence === "silent" || (!hasAnswered && (presence === "unknown" || isNewToLeader))
}

export const votersOf = (members: Cluster["members"]): ReadonlyArray<Voter> =>
  members.filter(({ member }) => member.role !== "learner").map((state) => ({
    name: state.member.name,
    answers: !isMissing(state, members)
  }))

/** A member that is cut off has no leader, but may still get the status of one. */
export const leaderOf = (members: Cluster["members"]): MemberState | undefined =>
  members.filter(({ status }) => status?.role === "Leader").sort((one, other) =>
    other.status!.term - one.status!.term
  )[0] ??
    members.find(({ member }) => member.isLeader)
