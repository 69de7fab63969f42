/** Forms that call an actor and start a workflow. */
import type { JSX } from "preact"
import { useState } from "preact/hooks"
import * as Address from "../../api/Address.ts"
import * as Rest from "../../api/Rest.ts"
import type { Catalog } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Data from "../../text/Data.ts"
import { Action } from "../../ui/Action.tsx"
import { Choice, Field, type Submission, type Values } from "../../ui/Form.tsx"
import { Notice } from "../../ui/Parts.tsx"
import { Payload, payloadOf } from "../../ui/Payload.tsx"
import { Code } from "../../ui/Value.tsx"
import { ActorLink, type ViewProps } from "./Listing.tsx"

/** The type and the id come from the address, if it has them. */
export const Call = ({ catalog, params, prefix }: ViewProps): JSX.Element | null => {
  if (catalog === undefined) return null
  const actors = catalog.actors.filter(({ calls, name }) => calls.length > 0 && name === (params.type ?? name))
  if (actors.length === 0) return <small>To call an actor here, expose it in the program.</small>
  const run = async (values: Values, { idempotencyKey }: Submission): Promise<JSX.Element> => {
    const { call = "", delay, id = "", type = "", way = "" } = values
    const path = Rest.path`actors/${way}/${type}/${id}/${call}` + Rest.queryOf({ prefix, delay })
    const result = await Rest.change<unknown>("POST", path, payloadOf(values), {
      idempotencyKey,
      millis: Limits.longRequestMillis
    })
    const actor = <ActorLink prefix={prefix} type={type} id={id} />
    return way === "send" ? <Notice tone="good">The message for {actor} is stored.</Notice> : (
      <>
        <Notice tone="good">{actor} has answered.</Notice>
        {(result ?? null) !== null && <Code>{Data.indented(result)}</Code>}
      </>
    )
  }
  return (
    <Action label="Call" title="Call an actor" run={run}>
      <CallFields actors={actors} id={params.id} />
    </Action>
  )
}

const CallFields = ({ actors, id }: Pick<Catalog, "actors"> & { readonly id: string | undefined }): JSX.Element => {
  const [type, setType] = useState("")
  const [way, setWay] = useState("call")
  const actor = actors.find(({ name }) => name === type) ?? actors[0]!
  return (
    <>
      <div class="columns">
        <Choice label="Type" name="type" options={actors.map(({ name }) => [name, name])} onChoice={setType} />
        <Field label="Id" name="id" initial={id} />
      </div>
      <OneOf key={actor.name} label="Call" name="call" all={actor.calls} />
      <Choice
        label="Delivery"
        name="way"
        options={[["call", "Wait for the answer"], ["send", "Send, and do not wait"]]}
        onChoice={setWay}
      />
      {way === "send" && (
        <Field label="Delay" name="delay" hint="Such as 10m. Without one, it is due now." isOptional />
      )}
    </>
  )
}

export const Start = ({ catalog, params, prefix }: ViewProps): JSX.Element | null => {
  const workflows = catalog?.workflows.filter(({ name }) => name === (params.name ?? name)) ?? []
  const run = async (values: Values, { idempotencyKey }: Submission): Promise<void> => {
    const { name = "" } = values
    const path = Rest.path`actors/start/${name}` + Rest.queryOf({ prefix })
    const { key } = await Rest.change<{ readonly key: string }>("POST", path, payloadOf(values), { idempotencyKey })
    Address.go("workflows", { prefix, name, id: key })
  }
  return workflows.length === 0 ? null : (
    <Action label="Start" title="Start a run" run={run}>
      <OneOf label="Workflow" name="name" all={workflows} />
      <small>If a run has the same key already, that one is shown.</small>
    </Action>
  )
}

interface OneOfProps {
  readonly label: string
  readonly name: string
  readonly all: ReadonlyArray<{ readonly name: string; readonly payload?: unknown }>
}

/** A choice of a name, and the fields of its payload. */
const OneOf = ({ all, ...choice }: OneOfProps): JSX.Element => {
  const [chosen, choose] = useState(all[0]!.name)
  return (
    <>
      <Choice {...choice} options={all.map(({ name }) => [name, name])} onChoice={choose} />
      <Payload key={chosen} label="Payload" schema={all.find(({ name }) => name === chosen)?.payload} />
    </>
  )
}
