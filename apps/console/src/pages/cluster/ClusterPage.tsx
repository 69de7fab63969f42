/** The members, what needs attention, and the charts. */
import type { JSX } from "preact"
import { useLive } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Cluster } from "../../api/Types.ts"
import * as Format from "../../text/Format.ts"
import { Current } from "../../ui/Current.tsx"
import { Badge, Card, Page, type Tone } from "../../ui/Parts.tsx"
import type { PageProps } from "../PageProps.ts"
import { Chart } from "./Chart.tsx"
import * as Majority from "./Majority.ts"
import { AddMember } from "./MemberActions.tsx"
import { isMissing, votersOf } from "./Members.ts"
import { Picture } from "./Picture.tsx"
import * as Samples from "./Samples.ts"

/** They outlast a visit to another page. */
let samples: ReadonlyArray<Samples.Sample> = []

const load = async (): Promise<Cluster> => {
  const cluster = await Rest.get<Cluster>("cluster")
  samples = Samples.add(samples, Date.now(), cluster.members)
  return cluster
}

const inMillis = (millis: number): string => `${Format.rounded(millis)} ms`

export const ClusterPage = ({ me }: PageProps): JSX.Element => {
  const live = useLive("cluster", load)
  const mayChange = me?.mayDoAll === true
  return (
    <Page title="Cluster" actions={mayChange && live.reading && <AddMember cluster={live.reading.data} />}>
      <Current live={live}>
        {(cluster) => {
          const members = cluster.members.map(({ member }) => member).filter(({ name }) => name !== "")
          const common = { members, samples }
          return (
            <>
              <Findings findings={cluster.findings} />
              <Card title="Members" actions={<Quorum cluster={cluster} />}>
                <Picture cluster={cluster} mayChange={mayChange} />
              </Card>
              <div class="columns">
                <Chart {...common} title="Calls on keys per second" measure="calls" format={Format.rounded} />
                <Chart {...common} title="Latency of calls, 99th percentile" measure="latency" format={inMillis} />
                <Chart {...common} title="Disk syncs, 99th percentile" measure="sync" format={inMillis} />
                <Chart {...common} title="Size of the store" measure="size" format={Format.size} />
              </div>
            </>
          )
        }}
      </Current>
    </Page>
  )
}

const Quorum = ({ cluster: { findings, isJoint, members } }: { readonly cluster: Cluster }): JSX.Element => {
  const voters = votersOf(members)
  const isWell = findings.every(({ severity }) => severity === "note") && !members.some(isMissing)
  return (
    <>
      <span class="muted">
        {voters.filter(({ answers }) => answers).length} of {Format.count(voters.length, "voter")} up, majority{" "}
        {Majority.of(voters.length)}
      </span>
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
