/** One run: why it has stopped, what it works on or waits for, its relatives, its streams, and its timeline. */
import type { JSX } from "preact"
import { useRest } from "../../../api/Live.ts"
import type { Answer } from "../../../api/Types.ts"
import * as Limits from "../../../Limits.ts"
import * as Data from "../../../text/Data.ts"
import * as Format from "../../../text/Format.ts"
import { Current } from "../../../ui/Current.tsx"
import { Card, Facts, Moment, Name, Notice, sentence } from "../../../ui/Parts.tsx"
import { Table } from "../../../ui/Table.tsx"
import { Stack, Start, Summary } from "../../../ui/Value.tsx"
import type { ViewProps } from "../Listing.tsx"
import { Streams } from "../Streams.tsx"
import { HoldNotices } from "./Holds.tsx"
import { Labels, LimitLink } from "./Labels.tsx"
import { Repair, type RunProps, verbs } from "./Repairs.tsx"
import {
  childOf,
  type Details,
  durationOf,
  FailingBadge,
  HeldBadge,
  keyOf,
  type Relative,
  RunLink,
  StatusBadge,
  type Step,
  Title
} from "./Runs.tsx"
import { Rounds } from "./Rounds.tsx"
import { LargeValues, Save } from "./Save.tsx"
import { Due, StepName, Timeline } from "./Timeline.tsx"

export const RunPage = (props: ViewProps): JSX.Element => {
  const { params: { id, name }, prefix } = props
  return (
    <Current live={useRest<Details>("actors/workflow", { prefix, name, id })}>
      {(run) => (
        <>
          <Card
            title={
              <>
                <Title run={run} /> <StatusBadge status={run.status} /> <FailingBadge {...run} /> <HeldBadge {...run} />
              </>
            }
            actions={
              <>
                <Save {...props} run={run} />
                {verbs.map((verb) => <Repair key={verb} {...props} run={run} verb={verb} />)}
              </>
            }
          >
            {run.isHeld && <Holds prefix={prefix} name={run.name} />}
            {run.isStopping && <Notice tone="warning">{stoppingOf(run)}</Notice>}
            {run.error !== undefined && (
              <Notice tone="bad">
                {sentence(Data.messageOf(run.error) ?? "it has failed with the error below")}{" "}
                <strong>{run.remedy}</strong>
                {run.stack !== undefined && <Stack text={run.stack} />}
              </Notice>
            )}
            {run.failing && <Failing run={run} {...run.failing} />}
            {run.error === undefined && <Waits {...props} run={run} />}
            {run.largeBytes !== undefined && <LargeValues {...props} run={run} />}
            <Facts
              facts={{
                Started: <Moment millis={run.startedMillis} />,
                Duration: durationOf(run),
                Round: run.round && <Round {...run.round} />,
                "Execution id": <Name text={run.id} />,
                Labels: run.labels && <Labels within={{ prefix }} labels={run.labels} />,
                [run.parents.length > 1 ? "Parents" : "Parent"]: relatives(prefix, run.parents),
                Children: relatives(prefix, run.children)
              }}
            />
          </Card>
          {run.unread && <Unread {...run.unread} />}
          {run.streams?.[0] && (
            <Streams {...props} path="actors/workflow-entries" owner={{ name, id: run.id }} streams={run.streams} />
          )}
          <Timeline key={run.id} {...props} run={run} />
          <div class="columns fitted">
            {Object.entries({
              Payload: run.payload,
              Result: run.result,
              Error: typeof run.error === "string" ? null : run.error
            }).map(([title, json]) =>
              (json ?? null) !== null && (
                <Card key={title} title={title}>
                  <Start text={title === "Error" ? Data.ofError(json) : Data.indented(json)} />
                </Card>
              )
            )}
          </div>
          <Rounds {...props} run={run} />
        </>
      )}
    </Current>
  )
}

const Holds = ({ name, prefix }: Record<"prefix" | "name", string>): JSX.Element => {
  const holds = useRest<Answer<"actors", "holds">>("actors/holds", { prefix }).reading?.data.holds ?? []
  return <HoldNotices prefix={prefix} holds={holds.filter((hold) => name === (hold.name ?? name))} />
}

/** What an interrupt waits for. */
const stoppingOf = ({ hasUndone, isHeld, status, waits }: Details): string => {
  if (isHeld === true) return "The interrupt waits for the release of the hold."
  const step = waits.find(({ kind }) => kind !== "event" && kind !== "sleep")
  const awaited = status === "blocked"
    ? "code that can replay the run"
    : status === "paused"
    ? "you, because the run is paused"
    : step !== undefined
    ? `the ${step.kind} "${step.name}" to end`
    : hasUndone
    ? "the run to undo its steps"
    : "the runner to stop the run"
  return `The interrupt waits for ${awaited}. Kill ends the run without that, and undoes nothing more.`
}

const Failing = (
  { attempts, error, run, step: name }: NonNullable<Details["failing"]> & { readonly run: Details }
): JSX.Element => {
  const step = run.waits.find((step) => isFailing(run, step))
  return (
    <Notice tone="warning">
      <strong>
        <Name text={name} /> has failed {Format.count(attempts, "time")}, and is still tried.
      </strong>{" "}
      {step && <Due run={run} step={step} />}
      <Stack text={run.stack ?? error} />
    </Notice>
  )
}

const isFailing = ({ failing }: Details, { failedAttempts, name }: Step): boolean =>
  name === failing?.step && failedAttempts !== undefined

const Round = ({ number, startedMillis }: NonNullable<Details["round"]>): JSX.Element => (
  <span title="continueWith or a restart begins a round. Only the last rounds before continueWith are kept.">
    {number}
    {startedMillis !== undefined && (
      <>
        , first step at <Moment millis={startedMillis} />
      </>
    )}
  </span>
)

const Unread = ({ count, first }: NonNullable<Details["unread"]>): JSX.Element => (
  <Card
    title={Format.count(count, "unread event")}
    actions={count > first.length && <small>These are the first {first.length}.</small>}
  >
    <div class="unread" tabIndex={0}>
      <Table
        rows={first.map((event, at) => ({ ...event, at }))}
        keyOf={({ at }) => String(at)}
        empty=""
        columns={{
          Event: ({ name }) => <Name text={name} />,
          Value: ({ value }) => <Summary json={value ?? undefined} />,
          Sent: ({ sentMillis }) => <Moment millis={sentMillis} />
        }}
      />
    </div>
  </Card>
)

const workingFirst = (one: Step, other: Step): number => Number(other.isWorking ?? 0) - Number(one.isWorking ?? 0)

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

const Waits = (props: RunProps): JSX.Element | false => {
  const waits = props.run.waits.filter((step) => !isFailing(props.run, step))
  return waits.length > 0 && (
    <ul class="notice accent stack tight">
      {waits.toSorted(workingFirst).slice(0, Limits.briefRows).map((step) => {
        const status = childOf(props.run, step)?.status
        return (
          <li key={`${step.kind} ${step.name}`} class="heading">
            <p>
              {step.isWorking ? "Working on" : "Waiting for"} the {step.kind}{" "}
              <strong>
                <StepName {...props} step={step} />
              </strong>{" "}
              since <Moment millis={step.startedMillis} />. {status && `It is ${status}.`}{" "}
              {step.kind !== "limit" && step.limit !== undefined && step.limit === props.run.waitsFor && (
                <>
                  It waits for the limit <LimitLink within={{ prefix: props.prefix }} limit={step.limit} />.{" "}
                </>
              )}
              <Due run={props.run} step={step} />
            </p>
            {step.kind === "event" && <Repair {...props} verb="signal" step={step} />}
          </li>
        )
      })}
      {rest(waits)}
    </ul>
  )
}
