/** What the page concludes from the state of a member. */
import type { Cluster, MemberState } from "../../api/Types.ts"
import type { Voter } from "./Majority.ts"

/** After an election, the new leader counts all members as active for a moment. So the answer to the survey counts too. */
export const isMissing = ({ hasAnswered, presence }: MemberState): boolean => presence === "silent" || !hasAnswered

export const votersOf = (members: Cluster["members"]): ReadonlyArray<Voter> =>
  members.filter(({ member }) => member.role !== "learner").map((state) => ({
    name: state.member.name,
    answers: !isMissing(state)
  }))

/** A member that is cut off has no leader, but may still get the status of one. */
export const leaderOf = (members: Cluster["members"]): MemberState | undefined =>
  members.filter(({ status }) => status?.role === "Leader").sort((one, other) =>
    other.status!.term - one.status!.term
  )[0] ??
    members.find(({ member }) => member.isLeader)
