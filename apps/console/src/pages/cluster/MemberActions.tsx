/** The changes of members. Each confirmation says what the change does to the majority. */
import type { JSX } from "preact"
import * as Rest from "../../api/Rest.ts"
import type { Cluster, MemberState } from "../../api/Types.ts"
import { Action } from "../../ui/Action.tsx"
import { Field } from "../../ui/Form.tsx"
import { Notice } from "../../ui/Parts.tsx"
import * as Majority from "./Majority.ts"
import { isMissing, leaderOf, votersOf } from "./Members.ts"

const Outlook = (
  { after, cluster }: { readonly cluster: Cluster; readonly after: ReadonlyArray<Majority.Voter> }
): JSX.Element => {
  const { isRisky, sentences } = Majority.outlook(votersOf(cluster.members), after)
  return <Notice tone={isRisky ? "warning" : "plain"}>{sentences}</Notice>
}

export const AddMember = ({ cluster }: { readonly cluster: Cluster }): JSX.Element => (
  <Action
    label="Add member"
    title="Add a member"
    run={({ name, peerAddress }) =>
      Rest.change("POST", "members", { name: name?.trim(), peerAddress: peerAddress?.trim() })}
  >
    <p>
      Start the new member first, with an empty data directory and{" "}
      <code>--initial-cluster-state=existing</code>. It joins as a learner, and votes when it has caught up.
    </p>
    <Field label="Name" name="name" example={`dkv-${cluster.members.length}`} />
    <Field label="Peer address" name="peerAddress" example="host:2380" />
    <Outlook cluster={cluster} after={[...votersOf(cluster.members), { name: "", answers: true }]} />
  </Action>
)

export const MemberActions = (
  { cluster, state }: { readonly cluster: Cluster; readonly state: MemberState }
): JSX.Element => {
  const { id, role } = state.member
  const name = state.member.name || id
  const voters = votersOf(cluster.members)
  const copies = cluster.members.filter(({ member }) => member.role === "voter").length
  const isLeader = leaderOf(cluster.members) === state
  return (
    <div class="actions">
      {role === "voter" && !isLeader && !isMissing(state, cluster.members) && (
        <Action
          label="Make leader"
          title={`Make ${name} the leader`}
          run={() => Rest.change("POST", "leader", { to: id })}
        >
          <p>Writes wait for a moment while the leader changes.</p>
          <Outlook cluster={cluster} after={voters} />
        </Action>
      )}
      {role === "learner" && !isMissing(state, cluster.members) && (
        <Action
          label="Promote"
          title={`Make ${name} a voter`}
          run={() => Rest.change("POST", Rest.path`members/${id}/promote`)}
        >
          <Outlook cluster={cluster} after={[...voters, { name, answers: true }]} />
        </Action>
      )}
      <Action
        label="Remove"
        title={`Remove ${name} from the cluster`}
        isDangerous
        run={() => Rest.change("DELETE", Rest.path`members/${id}`)}
      >
        <p>
          Its process stops. It can return only as a new member.
          {isLeader && voters.length > 1 && " Another voter becomes the leader."}
          {role === "voter" && copies === 2 && " Only one voter with a copy of the data remains."}
          {id === cluster.answeredBy && " It serves this console, so you will need that of another member."}
        </p>
        <Outlook cluster={cluster} after={votersOf(cluster.members.filter((each) => each !== state))} />
      </Action>
    </div>
  )
}
