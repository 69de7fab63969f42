/** The members, and what needs attention. That comes second, so that a new finding moves no button. */
import type { JSX } from "preact"
import type { Cluster } from "../../api/Types.ts"
import * as Format from "../../text/Format.ts"
import { Badge, Card, type Tone } from "../../ui/Parts.tsx"
import * as Majority from "./Majority.ts"
import { isMissing, votersOf } from "./Members.ts"
import { Picture } from "./Picture.tsx"

export const Overview = (
  { cluster, mayChange }: { readonly cluster: Cluster; readonly mayChange: boolean }
): JSX.Element => (
  <>
    {cluster.members.length > 0 && (
      <Card title="Members" actions={<Quorum cluster={cluster} />}>
        <Picture cluster={cluster} mayChange={mayChange} />
      </Card>
    )}
    <Findings findings={cluster.findings} />
  </>
)

const Quorum = ({ cluster: { findings, isJoint, members } }: { readonly cluster: Cluster }): JSX.Element => {
  const voters = votersOf(members)
  const backup = members.map(({ status }) => status?.continuousBackup).find((one) => one?.lagMillis !== undefined)
  const isWell = findings.every(({ severity }) => severity === "note") &&
    members.every((state) => state.hasAnswered && !isMissing(state, members))
  return (
    <>
      <span class="muted">
        {voters.filter(({ answers }) => answers).length} of {Format.count(voters.length, "voter")} up, majority{" "}
        {Majority.of(voters.length)}
      </span>
      {backup?.lagMillis !== undefined && (
        <span class="muted" title={backup.url}>backup lag {Format.span(backup.lagMillis)}</span>
      )}
      {isJoint && <Badge tone="warning">Changing members</Badge>}
      {isWell && <Badge tone="good">Healthy</Badge>}
    </>
  )
}

const severities: Readonly<Record<Cluster["findings"][number]["severity"], readonly [title: string, tone: Tone]>> = {
  critical: ["Critical", "bad"],
  warning: ["Warning", "warning"],
  note: ["Note", "plain"]
}

const Findings = ({ findings }: Pick<Cluster, "findings">): JSX.Element | null =>
  findings.length === 0 ? null : (
    <Card title="Needs attention">
      <ul class="findings">
        {findings.map(({ advice, kind, members, message, severity }, at) => (
          <li key={`${kind} ${members.join()} ${at}`}>
            <Badge tone={severities[severity][1]}>{severities[severity][0]}</Badge>
            <p>
              {message} <span class="muted">{advice}</span>
            </p>
          </li>
        ))}
      </ul>
    </Card>
  )
