/** The members as a picture: the leader, and a line to each of the others. */
import type { JSX } from "preact"
import type { Cluster, MemberState } from "../../api/Types.ts"
import * as Format from "../../text/Format.ts"
import { Badge, Facts, Name } from "../../ui/Parts.tsx"
import { MemberActions } from "./MemberActions.tsx"
import { isMissing, leaderOf } from "./Members.ts"

interface Props {
  readonly cluster: Cluster
  readonly mayChange: boolean
}

export const Picture = ({ cluster, mayChange }: Props): JSX.Element => {
  const leader = leaderOf(cluster.members)
  const card = (state: MemberState) => (
    <Member key={state.member.id} cluster={cluster} mayChange={mayChange} state={state} />
  )
  const others = cluster.members.filter((state) => state !== leader)
  return (
    <div class={others.length > 4 ? "picture many" : "picture"}>
      {leader === undefined ? <div class="member vacant">No leader</div> : card(leader)}
      {others.length > 0 && (
        <ul>
          {others.map((state) => (
            <li
              key={state.member.id}
              class={leader === undefined || isMissing(leader, cluster.members) || isMissing(state, cluster.members)
                ? "cut"
                : undefined}
            >
              {card(state)}
            </li>
          ))}
        </ul>
      )}
    </div>
  )
}

const Member = ({ cluster, mayChange, state }: Props & { readonly state: MemberState }): JSX.Element => {
  const { behindEntries, member, silentMillis, status } = state
  const isLeader = leaderOf(cluster.members) === state
  const name = member.name || member.peerAddress
  return (
    <article
      class={`member ${isMissing(state, cluster.members) ? "missing" : isLeader ? "leader" : ""}`}
      aria-label={name}
    >
      <div class="heading">
        <h3>
          <Name text={name} />
        </h3>
        <Role cluster={cluster} state={state} isLeader={isLeader} />
      </div>
      <p class="muted">
        <Name text={member.clientAddress} />
        {member.id === cluster.answeredBy && " · this console"}
      </p>
      <Facts
        facts={{
          Silent: isMissing(state, cluster.members) && silentMillis !== undefined && `for ${Format.span(silentMillis)}`,
          Term: isLeader && status?.term,
          Lag: !isLeader &&
            (behindEntries === undefined ? "–" : Format.count(behindEntries, "entry", "entries")),
          Size: status?.spaceBytes === undefined ? "–" : Format.size(status.spaceBytes),
          Version: status?.version ?? "–"
        }}
      />
      {mayChange && <MemberActions cluster={cluster} state={state} />}
    </article>
  )
}

const Role = (
  { cluster, isLeader, state }: Pick<Props, "cluster"> & { readonly state: MemberState; readonly isLeader: boolean }
): JSX.Element => {
  const { member, status } = state
  if (member.name === "") return <Badge tone="warning">Not started</Badge>
  if (typeof status?.fenced === "string") return <Badge tone="bad">Fenced</Badge>
  if (isMissing(state, cluster.members)) {
    return <Badge tone="bad">{status === undefined ? "No answer" : "Cut off"}</Badge>
  }
  if (!state.hasAnswered) return <Badge tone="warning">{isLeader ? "Slow leader" : "Slow"}</Badge>
  if (isLeader) return <Badge tone="accent">Leader</Badge>
  if (status?.role.endsWith("Candidate")) return <Badge tone="warning">Candidate</Badge>
  return member.role === "voter"
    ? <Badge tone="good">Follower</Badge>
    : <Badge>{member.role === "witness" ? "Witness" : "Learner"}</Badge>
}
