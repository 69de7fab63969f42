/** The messages that wait, that are not due yet, or that have failed. */
import type { ComponentChildren, JSX } from "preact"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import { Action } from "../../ui/Action.tsx"
import { Moment, Name } from "../../ui/Parts.tsx"
import { Summary } from "../../ui/Value.tsx"
import { ActorLink, Listing, type ViewProps } from "./Listing.tsx"

type Message = Answer<"actors", "inbox">["items"][number] & Partial<Answer<"actors", "failed">["items"][number]>

export const lists = { inbox: "Inbox", timers: "Timers", failed: "Failed messages" } as const

export type List = keyof typeof lists

const empty = { inbox: "No message waits.", timers: "No timer is set.", failed: "No message has failed." }

export const Messages = ({ list, params, prefix }: ViewProps & { readonly list: List }): JSX.Element => {
  const { id, type } = params
  const more: Record<List, Record<string, (message: Message) => ComponentChildren>> = {
    inbox: { Sent: ({ sentMillis }) => <Moment millis={sentMillis} /> },
    timers: { Due: ({ dueMillis }) => <Moment millis={dueMillis!} /> },
    failed: {
      Failed: ({ failedMillis }) => <Moment millis={failedMillis!} />,
      Defect: ({ defect }) => <Trouble json={defect} />,
      Actions: ({ message, name }) => (
        <Action
          label="Retry"
          title={`Retry this ${name}`}
          run={() => Rest.change("POST", "actors/retry", { prefix, message })}
        >
          <p>The message goes to the end of its inbox, and its handler runs again.</p>
        </Action>
      )
    }
  }
  return (
    <Listing<Message>
      prefix={prefix}
      params={params}
      list={list}
      position={list}
      filter={{ type, id }}
      keyOf={({ message }) => message}
      empty={empty[list]}
      columns={{
        ...id === undefined && { Actor: (message) => <ActorLink {...message} prefix={prefix} /> },
        Message: ({ name }) => <Name text={name} />,
        Payload: ({ payload }) => payload === null ? <span class="muted">None</span> : <Summary json={payload} />,
        ...more[list]
      }}
    />
  )
}

/** An error or a defect, by its message if it has one. */
export const Trouble = ({ json }: { readonly json: unknown }): JSX.Element => {
  const { message } = Object(json) as { readonly message?: unknown }
  return <Summary json={json} title={typeof message === "string" && message !== "" ? message : undefined} />
}
