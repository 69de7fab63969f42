/** The workflows, and one of them as a timeline of its steps. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { useRest } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Format from "../../text/Format.ts"
import { Action } from "../../ui/Action.tsx"
import { Current } from "../../ui/Current.tsx"
import { Choice, Field, Filter } from "../../ui/Form.tsx"
import { Badge, Card, Empty, Facts, Moment, Name, type Tone } from "../../ui/Parts.tsx"
import { Summary } from "../../ui/Value.tsx"
import { Listing, type ViewProps } from "./Listing.tsx"
import { Trouble } from "./Messages.tsx"

type Details = Answer<"actors", "workflow">
type Status = Details["status"]
type Progress = Pick<Details, "status" | "startedMillis" | "stoppedMillis">

const statuses: Readonly<Record<Status, readonly [title: string, tone: Tone]>> = {
  running: ["Running", "accent"],
  suspended: ["Suspended", "warning"],
  paused: ["Paused", "bad"],
  blocked: ["Blocked", "bad"],
  completed: ["Completed", "good"],
  failed: ["Failed", "bad"]
}

/** An event has two steps with the same name. */
const kinds: Readonly<Record<string, string>> = { event: "wait for event", deferred: "received event" }

const StatusBadge = ({ status }: { readonly status: Status }): JSX.Element => (
  <Badge tone={statuses[status][1]}>{statuses[status][0]}</Badge>
)

const isOver = ({ status }: Progress): boolean => status === "completed" || status === "failed"

/** The clock of the browser may be behind that of the runner. */
const endOf = (progress: Progress): number =>
  Math.max(progress.startedMillis, isOver(progress) ? progress.stoppedMillis ?? 0 : Date.now())

const durationOf = (progress: Progress): string => Format.span(endOf(progress) - progress.startedMillis)

export const Workflows = ({ params, prefix }: ViewProps): JSX.Element => {
  const { id, name, status } = params
  return name !== undefined && id !== undefined ?
    <Workflow prefix={prefix} name={name} id={id} /> :
    (
      <section class="card" aria-label="Workflows">
        <Filter page="actors" keep={{ prefix, view: "workflows" }}>
          <Field label="Name" name="name" initial={name} isOptional />
          <Choice
            label="Status"
            name="status"
            initial={status}
            options={[["", "Any"], ...Object.entries(statuses).map(([each, [title]]) => [each, title] as const)]}
          />
        </Filter>
        <Listing<Answer<"actors", "workflows">["items"][number]>
          prefix={prefix}
          params={params}
          list="workflows"
          filter={{ name, status }}
          keyOf={({ id, name }) => JSON.stringify([name, id])}
          empty="There are no such workflows."
          columns={{
            Workflow: ({ id, key, name }) => (
              <a href={Address.href("actors", { prefix, view: "workflows", name, id })}>
                <Name text={name} /> · <Name text={key ?? id.slice(0, 8)} />
              </a>
            ),
            Status: ({ status }) => <StatusBadge status={status} />,
            Payload: ({ payload }) => <Summary json={payload} />,
            Started: ({ startedMillis }) => <Moment millis={startedMillis} />,
            Duration: (workflow) => <span class="whole">{durationOf(workflow)}</span>
          }}
        />
      </section>
    )
}

const Workflow = (execution: Record<"prefix" | "name" | "id", string>): JSX.Element => {
  const { id, name, prefix } = execution
  const change = (verb: string) => () => Rest.change("POST", `actors/workflow/${verb}`, { prefix, name, id })
  return (
    <Current live={useRest<Details>("actors/workflow", { prefix, name, id })}>
      {(workflow) => (
        <>
          <Card
            title={
              <>
                <Name text={name} /> <StatusBadge status={workflow.status} />
              </>
            }
            actions={!isOver(workflow) && (
              <>
                {workflow.status !== "running" && (
                  <Action label="Resume" title="Resume this workflow" run={change("resume")}>
                    <p>It runs again from its start. Finished steps keep their results.</p>
                  </Action>
                )}
                <Action label="Interrupt" title="Interrupt this workflow" isDangerous run={change("interrupt")}>
                  <p>It ends at its next step, and runs its compensation. It cannot be resumed after that.</p>
                </Action>
              </>
            )}
          >
            <Facts
              facts={{
                Key: workflow.key !== undefined && <Name text={workflow.key} />,
                Id: <Name text={workflow.id} />,
                Started: <Moment millis={workflow.startedMillis} />,
                Duration: durationOf(workflow)
              }}
            />
            <Facts
              facts={{
                Payload: <Summary json={workflow.payload} />,
                Result: (workflow.result ?? undefined) !== undefined && <Summary json={workflow.result} />,
                Error: workflow.error !== undefined && <Trouble json={workflow.error} />
              }}
            />
          </Card>
          <Card title="Timeline">
            {workflow.steps.length === 0 ? <Empty>It has no steps.</Empty> : <Timeline workflow={workflow} />}
            {workflow.hasMoreSteps && (
              <p class="muted">These are only {Format.count(workflow.steps.length, "step")} of it.</p>
            )}
          </Card>
        </>
      )}
    </Current>
  )
}

const Timeline = ({ workflow }: { readonly workflow: Details }): JSX.Element => {
  const { startedMillis: start, steps } = workflow
  // A step that an interrupt has left behind ends with its workflow.
  const stopOf = (step: Progress): number => Math.max(step.startedMillis, Math.min(endOf(step), endOf(workflow)))
  const length = Math.max(1, endOf(workflow) - start, ...steps.map((step) => stopOf(step) - start))
  const percent = (millis: number): string => `${Math.max(0, 100 * millis / length)}%`
  return (
    <ol class="timeline">
      {steps.map((step) => (
        <li key={`${step.kind} ${step.name} ${step.startedMillis}`}>
          <div>
            <Name text={step.name} /> <small>{kinds[step.kind] ?? step.kind}</small>
          </div>
          <div class="track" aria-hidden="true">
            <i
              class={statuses[step.status][1]}
              style={{ left: percent(step.startedMillis - start), width: percent(stopOf(step) - step.startedMillis) }}
            />
          </div>
          <div class="actions end">
            <span class="muted whole">{Format.span(stopOf(step) - step.startedMillis)}</span>
            <StatusBadge status={step.status} />
          </div>
          <div class="outcome">
            {step.error !== undefined && <Trouble json={step.error} />}
            {(step.result ?? undefined) !== undefined && <Summary json={step.result} />}
            {step.dueMillis !== undefined && !isOver(step) && (
              <small>
                until <Moment millis={step.dueMillis} />
              </small>
            )}
          </div>
        </li>
      ))}
    </ol>
  )
}
