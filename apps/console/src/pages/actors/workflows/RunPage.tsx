/** One run: why it has stopped, what it waits for, its relatives, and its timeline. */
import type { JSX } from "preact"
import { useRest } from "../../../api/Live.ts"
import * as Limits from "../../../Limits.ts"
import * as Data from "../../../text/Data.ts"
import * as Format from "../../../text/Format.ts"
import { Current } from "../../../ui/Current.tsx"
import { Card, Facts, Moment, Name, Notice, sentence } from "../../../ui/Parts.tsx"
import { Start } from "../../../ui/Value.tsx"
import type { ViewProps } from "../Listing.tsx"
import { Repair, type RunProps, verbs } from "./Repairs.tsx"
import { childOf, type Details, durationOf, keyOf, type Relative, RunLink, StatusBadge, Title } from "./Runs.tsx"
import { Due, StepName, Timeline } from "./Timeline.tsx"

const advice: Readonly<Record<string, string>> = {
  paused: "Remove the cause, and resume the run.",
  blocked: "Deploy code that can replay the run. To drop a wrong event, restart from its wait."
}

export const RunPage = (props: ViewProps): JSX.Element => {
  const { params: { id, name }, prefix } = props
  return (
    <Current live={useRest<Details>("actors/workflow", { prefix, name, id })}>
      {(run) => (
        <>
          <Card
            title={
              <>
                <Title run={run} /> <StatusBadge status={run.status} />
              </>
            }
            actions={verbs.map((verb) => <Repair key={verb} {...props} run={run} verb={verb} />)}
          >
            {run.error !== undefined && (
              <Notice tone="bad">
                {sentence(Data.messageOf(run.error) ?? "it has failed with the error below")}{" "}
                <span class="muted">{advice[run.status]}</span>
              </Notice>
            )}
            {run.error === undefined && <Waits {...props} run={run} />}
            <Facts
              facts={{
                Started: <Moment millis={run.startedMillis} />,
                Duration: durationOf(run),
                "Execution id": <Name text={run.id} />,
                [run.parents.length > 1 ? "Parents" : "Parent"]: relatives(prefix, run.parents),
                Children: relatives(prefix, run.children)
              }}
            />
          </Card>
          <Timeline key={run.id} {...props} run={run} />
          <div class="columns fitted">
            {Object.entries({
              Payload: run.payload,
              Result: run.result,
              Error: typeof run.error === "string" ? null : run.error
            }).map(([title, json]) =>
              (json ?? null) !== null && (
                <Card key={title} title={title}>
                  <Start text={Data.indented(json)} />
                </Card>
              )
            )}
          </div>
        </>
      )}
    </Current>
  )
}

const rest = (all: ReadonlyArray<unknown>): JSX.Element | false =>
  all.length > Limits.briefRows && <li class="muted">and {Format.count(all.length - Limits.briefRows, "other")}</li>

const relatives = (prefix: string, all: ReadonlyArray<Relative>): JSX.Element | false =>
  all.length > 0 && (
    <ul class="relatives">
      {all.slice(0, Limits.briefRows).map((run) => (
        <li key={keyOf(run)}>
          <RunLink prefix={prefix} run={run} /> {run.status && <StatusBadge status={run.status} />}
        </li>
      ))}
      {rest(all)}
    </ul>
  )

const Waits = (props: RunProps): JSX.Element | false =>
  props.run.waits.length > 0 && (
    <ul class="notice accent stack tight">
      {props.run.waits.slice(0, Limits.briefRows).map((step) => {
        const status = childOf(props.run, step)?.status
        return (
          <li key={`${step.kind} ${step.name}`} class="heading">
            <p>
              Waiting for the {step.kind}{" "}
              <strong>
                <StepName {...props} step={step} />
              </strong>{" "}
              since <Moment millis={step.startedMillis} />. {status && `It is ${status}.`}{" "}
              <Due run={props.run} step={step} />
            </p>
            {step.kind === "event" && <Repair {...props} verb="signal" step={step} />}
          </li>
        )
      })}
      {rest(props.run.waits)}
    </ul>
  )
