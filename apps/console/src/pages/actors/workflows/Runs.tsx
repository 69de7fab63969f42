/** How all views show a run: its link, its status, and its row in a table. */
import type { JSX } from "preact"
import * as Address from "../../../api/Address.ts"
import type { Answer } from "../../../api/Types.ts"
import * as Format from "../../../text/Format.ts"
import { Badge, Moment, Name, type Tone } from "../../../ui/Parts.tsx"
import type { Columns } from "../../../ui/Table.tsx"
import { Summary, ErrorSummary } from "../../../ui/Value.tsx"
import { Labels, LimitLink } from "./Labels.tsx"

export type Run = Answer<"actors", "workflows">["items"][number]
export type Details = Answer<"actors", "workflow">
export type Counts = Answer<"actors", "workflowCounts">
export type Status = Run["status"]
export type Step = Details["steps"][number]
export type Relative = Details["children"][number]
type Progress = Pick<Run, "status" | "startedMillis" | "stoppedMillis">

export const statuses: Readonly<Record<Status, readonly [title: string, tone: Tone]>> = {
  running: ["Running", "accent"],
  suspended: ["Suspended", "plain"],
  paused: ["Paused", "bad"],
  blocked: ["Blocked", "bad"],
  completed: ["Completed", "good"],
  failed: ["Failed", "bad"]
}

export const StatusBadge = ({ status }: { readonly status: Status }): JSX.Element => (
  <Badge tone={statuses[status][1]}>{statuses[status][0]}</Badge>
)

/** Such a run keeps its status, so this stands beside that. */
export const FailingBadge = ({ failing }: Pick<Run, "failing">): JSX.Element | undefined =>
  failing && <Badge tone="warning">Failing</Badge>

export const HeldBadge = ({ isHeld }: Pick<Run, "isHeld">): JSX.Element | false =>
  isHeld === true && <Badge tone="warning">Held</Badge>

/** The same counts, of only the failing runs. */
export const failingOf = (counts: Counts["counts"]): Counts["counts"] =>
  counts.flatMap((each) => each.failing === undefined ? [] : { ...each, count: each.failing })

export const sumOf = (counts: Counts["counts"]): number => counts.reduce((sum, { count }) => sum + count, 0)

export const isOver = ({ status }: Progress): boolean => status === "completed" || status === "failed"

/** The clock of the browser may be behind that of the runner. */
export const endOf = (progress: Progress): number =>
  Math.max(progress.startedMillis, isOver(progress) ? progress.stoppedMillis ?? 0 : Date.now())

export const durationOf = (progress: Progress): string => Format.span(endOf(progress) - progress.startedMillis)

export const keyOf = ({ id, name }: Relative): string => `${name}/${id}`

export const hrefOf = (prefix: string, { id, name }: Relative): string =>
  Address.href("workflows", { prefix, name, id })

export const Title = ({ run: { id, key, name } }: { readonly run: Relative }): JSX.Element => (
  <>
    <Name text={name} /> · <Name text={key ?? id.slice(0, 8)} />
  </>
)

export const RunLink = ({ prefix, run }: { readonly prefix: string; readonly run: Relative }): JSX.Element => (
  <a class="subject" href={hrefOf(prefix, run)}>
    <Title run={run} />
  </a>
)

export const columnsOf = (prefix: string, within: Address.Params = { prefix }): Columns<Run> => ({
  Run: (run) => <RunLink prefix={prefix} run={run} />,
  Status: ({ status, waitsFor, ...run }) => (
    <>
      <StatusBadge status={status} /> <FailingBadge {...run} /> <HeldBadge {...run} />
      {waitsFor !== undefined && (
        <p>
          <small>
            for the limit <LimitLink within={within} limit={waitsFor} />
          </small>
        </p>
      )}
    </>
  ),
  "Payload or error": ({ error, failing, labels, payload }) => (
    <>
      {error === undefined && failing === undefined
        ? <Summary json={payload} />
        : <ErrorSummary json={failing?.error ?? error} />}
      {failing && (
        <small>
          {Format.count(failing.attempts, "failed attempt")} of <Name text={failing.step} />
        </small>
      )}
      {labels && <Labels within={within} labels={labels} />}
    </>
  ),
  Started: ({ startedMillis }) => <Moment millis={startedMillis} />,
  Duration: (run) => <span class="whole">{durationOf(run)}</span>
})

export const childOf = ({ children }: Details, { kind, name }: Step): Relative | undefined => {
  const id = kind === "child" ? name.replace(/\/start$/, "").split("/").at(-1) : undefined
  return id === undefined ? undefined : children.find((child) => child.id === id)
}
