/** The schedules of an application, with their last and next runs, and the buttons that control them. */
import type { JSX } from "preact"
import * as Rest from "../../../api/Rest.ts"
import type { Answer } from "../../../api/Types.ts"
import * as Format from "../../../text/Format.ts"
import { Action } from "../../../ui/Action.tsx"
import { Choice, Field } from "../../../ui/Form.tsx"
import { Badge, Moment, Name, Notice } from "../../../ui/Parts.tsx"
import { Listing, type ViewProps } from "../Listing.tsx"
import { hrefOf, StatusBadge } from "./Runs.tsx"

type Schedule = Answer<"actors", "schedules">["items"][number]

interface Props {
  readonly prefix: string
  readonly schedule: Schedule
}

export const Schedules = ({ params, prefix }: ViewProps): JSX.Element => (
  <section class="card" aria-label="Schedules">
    <Listing<Schedule>
      prefix={prefix}
      params={params}
      list="schedules"
      filter={{}}
      keyOf={({ name }) => name}
      empty="The program declares no schedules."
      columns={{
        Schedule: ({ name, workflow }) => (
          <>
            <Name text={name} /> · <Name text={workflow} />
          </>
        ),
        Times: ({ cron, everyMillis, timeZone }) =>
          cron === undefined ? `every ${Format.span(everyMillis!)}` : (
            <>
              <code>{cron}</code> {timeZone}
            </>
          ),
        "Last run": (schedule) => <LastRun prefix={prefix} schedule={schedule} />,
        "Next run": (schedule) => <NextRun prefix={prefix} schedule={schedule} />,
        Actions: (schedule) => <Actions prefix={prefix} schedule={schedule} />
      }}
    />
  </section>
)

const LastRun = ({ prefix, schedule: { last } }: Props): JSX.Element => {
  if (last === undefined) return <>None</>
  if (last.status === undefined) return <Moment millis={last.dueMillis} />
  return (
    <>
      <a href={hrefOf(prefix, { name: last.workflow, id: last.id })}>
        <Moment millis={last.dueMillis} />
      </a>{" "}
      <StatusBadge status={last.status} />
    </>
  )
}

/** A time that has just become due is not late, and the clock of the browser may be ahead. */
const lateMillis = 60_000

const NextRun = ({ schedule: { nextMillis, waiting } }: Props): JSX.Element => (
  <>
    {nextMillis === undefined ? <Badge tone="warning">Paused</Badge> : <Moment millis={nextMillis} />}{" "}
    {nextMillis !== undefined && nextMillis < Date.now() - lateMillis && <Badge tone="warning">Late</Badge>}
    {waiting > 0 && (
      <p>
        <small>{Format.count(waiting, "time")} of backfills and triggers to come</small>
      </p>
    )}
  </>
)

const Actions = ({ prefix, schedule: { name, pausedMillis, timeZone = "UTC", waiting } }: Props): JSX.Element => {
  const change = <A,>(verb: string, more?: object): Promise<A> =>
    Rest.change<A>("POST", `actors/schedules/${verb}`, { prefix, name, ...more })
  const backfill = async (values: Readonly<Record<string, string | undefined>>): Promise<JSX.Element> => {
    const period = { from: values.from, until: values.until || undefined, force: values.force === "true" }
    const { added, skipped } = await change<Answer<"actors", "backfillSchedule">>("backfill", period)
    return <Notice>Added {Format.count(added, "time")}, and skipped {skipped.toLocaleString("en")}.</Notice>
  }
  return (
    <div class="actions">
      {pausedMillis === undefined
        ? (
          <Action label="Pause" title={`Pause ${name}`} run={() => change("pause")}>
            <p>Its times are left out until you resume it. Its runs, triggers and backfills go on.</p>
          </Action>
        )
        : (
          <Action label="Resume" title={`Resume ${name}`} run={() => change("resume")}>
            <p>It goes on with its next time. Only a backfill starts the times of the pause.</p>
          </Action>
        )}
      <Action label="Trigger" title={`Trigger ${name}`} run={() => change("trigger")}>
        <p>This adds a run that is due now. Unless the schedule allows an overlap, it starts after the last run.</p>
      </Action>
      <Action label="Backfill" title={`Backfill ${name}`} run={backfill}>
        <Field
          label="From"
          name="from"
          example="2026-03-01 14:30"
          hint={`Without an offset, a time is in the zone of the schedule: ${timeZone}.`}
        />
        <Field label="Until" name="until" example="now" hint="This time is left out." isOptional />
        <Choice
          label="Times that have run"
          name="force"
          options={[["false", "Skip them"], ["true", "Run them again, with all their effects"]]}
        />
      </Action>
      {waiting > 0 && (
        <Action label="Drop waiting" title={`Drop the waiting times of ${name}`} run={() => change("cancel")}>
          <p>This drops the times of backfills and triggers that have not started.</p>
        </Action>
      )}
    </div>
  )
}
