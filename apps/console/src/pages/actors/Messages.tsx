/** The messages that wait, are not due yet, do not end, or have failed. */
import type { JSX } from "preact"
import { useRest } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Format from "../../text/Format.ts"
import * as Remedies from "../../text/Remedies.ts"
import { Action } from "../../ui/Action.tsx"
import { Current } from "../../ui/Current.tsx"
import { Moment, Name, Notice, sentence } from "../../ui/Parts.tsx"
import type { Columns } from "../../ui/Table.tsx"
import { Summary, ErrorSummary } from "../../ui/Value.tsx"
import { ActorLink, Listing, type ViewProps } from "./Listing.tsx"
import { RunLink } from "./workflows/Runs.tsx"

/** Each list has a part of these fields. */
type Message = Answer<"actors", "failed">["items"][number] & Answer<"actors", "slow">["items"][number]

export const lists = {
  inbox: { title: "Inbox", empty: "No message waits." },
  timers: { title: "Timers", empty: "No timer is set." },
  slow: { title: "Slow messages", empty: "No handler has run for long, or is tried again." },
  blocked: { title: "Blocked messages", empty: "No actor is blocked." },
  failed: { title: "Failed messages", empty: "No message has failed." }
} as const

export type List = keyof typeof lists

const workflowOf = ({ type }: Message): string | undefined => /^Workflow\/(.*)/s.exec(type)?.[1]

const scheduleOf = ({ cron, everyMillis, timeZone }: Message): string | undefined =>
  cron !== undefined
    ? `${cron} (${timeZone})`
    : everyMillis === undefined
    ? undefined
    : `every ${Format.span(everyMillis)}`

const remedy = "Fix the cause and retry the message, or discard it."

/** Why the inbox of one actor is paused, if it is. */
export const PausedInbox = (actor: Readonly<Record<"prefix" | "type" | "id", string>>): JSX.Element | undefined => {
  const { items = [] } = useRest<{ readonly items: ReadonlyArray<Message> }>("actors/blocked", actor).reading?.data ??
    {}
  const paused = items.find(({ status }) => status === "paused")
  return paused && (
    <Notice tone="bad">
      The inbox is paused, because its message <Name text={paused.name} /> has failed: {sentence(paused.reason)}{" "}
      Later messages wait. <strong>{remedy}</strong>
      <div class="actions">
        <Repairs {...paused} prefix={actor.prefix} />
      </div>
    </Notice>
  )
}

export const Messages = ({ list, params, prefix }: ViewProps & { readonly list: List }): JSX.Element => {
  const { id, type } = params
  const Payload = ({ payload }: Message) =>
    payload === null ? <span class="muted">None</span> : <Summary json={payload} />
  const cancel = (message: Message) =>
    workflowOf(message) === undefined && <Cancel {...message} list={list} prefix={prefix} />
  const stuck: Columns<Message> = {
    Since: ({ sinceMillis }) => <Moment millis={sinceMillis} />,
    Reason: ({ reason, status }) =>
      status === "paused"
        ? `${sentence(reason)} The inbox is paused. ${remedy}`
        : sentence(Remedies.forConsole(reason)),
    Actions: (message) => message.status === "paused" ? <Repairs {...message} prefix={prefix} /> : cancel(message)
  }
  const more: Record<List, Columns<Message>> = {
    inbox: { Payload, Sent: ({ sentMillis }) => <Moment millis={sentMillis} />, Actions: cancel },
    timers: {
      Timer: ({ timer }) => timer === undefined ? <span class="muted">No name</span> : <Name text={timer} />,
      Repeats: (message) => scheduleOf(message) ?? <span class="muted">No</span>,
      Payload,
      Due: ({ dueMillis }) => <Moment millis={dueMillis!} />,
      Actions: cancel
    },
    slow: stuck,
    blocked: stuck,
    failed: {
      Payload,
      Failed: ({ failedMillis }) => <Moment millis={failedMillis} />,
      Defect: ({ defect, ticks }) => (
        <>
          {ticks !== undefined && `${ticks} ticks: `}
          <ErrorSummary json={defect} />
        </>
      ),
      Actions: (message) => <Repairs {...message} prefix={prefix} />
    }
  }
  const receiver = (message: Message): JSX.Element => {
    const name = workflowOf(message)
    return name === undefined
      ? <ActorLink {...message} prefix={prefix} />
      : <RunLink prefix={prefix} run={{ name, id: message.id, ...message.key && { key: message.key } }} />
  }
  return (
    <Listing<Message>
      prefix={prefix}
      params={params}
      list={list}
      position={list}
      filter={{ type, id }}
      keyOf={({ message }) => message}
      empty={lists[list].empty}
      title={id && lists[list].title}
      columns={{ ...id === undefined && { For: receiver }, Message: ({ name }) => <Name text={name} />, ...more[list] }}
    />
  )
}

const Repairs = ({ message, name, prefix, status }: Message & { readonly prefix: string }): JSX.Element => (
  <>
    <Action
      label="Retry"
      title={`Retry this ${name}`}
      run={() => Rest.change("POST", "actors/retry", { prefix, message })}
    >
      <p>
        The message{" "}
        {status === "paused" ? "keeps its place" : "goes to the end of its inbox"}, and its handler runs again.
      </p>
    </Action>
    <Action
      label="Discard"
      title={`Discard this ${name}`}
      isDangerous
      run={() => Rest.change("POST", "actors/discard", { prefix, message })}
    >
      <p>The message is removed, and never runs. This cannot be undone.</p>
    </Action>
  </>
)

const Cancel = (
  { list, prefix, ...given }: Message & { readonly list: List; readonly prefix: string }
): JSX.Element => {
  const { id, message, name, timer, type } = given
  const schedule = scheduleOf(given)
  return (
    <Action
      label="Cancel message"
      title={timer === undefined ? `Cancel this ${name}` : `Cancel the timer ${timer}`}
      isDangerous
      run={() => Rest.change("POST", "actors/cancel", { prefix, type, id, message })}
    >
      {list === "timers" && schedule !== undefined && (
        <Notice tone="warning">This ends the whole schedule, {schedule}, until the actor sets the timer again.</Notice>
      )}
      {(list === "blocked" || list === "inbox") && timer !== undefined && (
        <Notice tone="warning">If the timer repeats, this can end its whole schedule.</Notice>
      )}
      <p>Its handler is interrupted, and changes no state. The message ends, and does not count as failed.</p>
    </Action>
  )
}

export const RetryAll = ({ params: { type }, prefix }: ViewProps): JSX.Element => {
  const run = async (): Promise<JSX.Element> => {
    const { messages } = await Rest.change<Answer<"actors", "retryFailed">>(
      "POST",
      "actors/retry-failed",
      { prefix, type },
      { millis: Limits.longRequestMillis }
    )
    return <Notice tone="good">{Format.count(messages, "message is", "messages are")} in the inbox again.</Notice>
  }
  return (
    <Action label="Retry all" title="Retry all failed messages" run={run}>
      <FailedCount prefix={prefix} type={type} />
    </Action>
  )
}

const FailedCount = ({ prefix, type }: { readonly prefix: string; readonly type: string | undefined }): JSX.Element => (
  <Current
    live={useRest<Answer<"actors", "totals" | "counts">>(
      type ? "actors/counts" : "actors/totals",
      { prefix },
      Limits.slowPollMillis
    )}
  >
    {(counts) => {
      const { failed = 0 } = "types" in counts ? counts.types.find((each) => each.type === type) ?? {} : counts
      return (
        <p>
          This applies to{" "}
          <strong>{"types" in counts && counts.hasMoreFailed && "at least "}{Format.count(failed, "message")}</strong>
          {" "}
          of {type ? <Name text={type} /> : "all types"}. Those of one actor keep their order. Paused inboxes go on too.
        </p>
      )
    }}
  </Current>
)
