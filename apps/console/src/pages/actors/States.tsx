/** The actors that have a state, and one actor with its streams and messages. */
import type { JSX } from "preact"
import { useLive, useRest } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Data from "../../text/Data.ts"
import { Current } from "../../ui/Current.tsx"
import { Field, Filter } from "../../ui/Form.tsx"
import { Card, Empty, Facts, Failure, Moment, Name } from "../../ui/Parts.tsx"
import type { Columns } from "../../ui/Table.tsx"
import { Code, Summary } from "../../ui/Value.tsx"
import { Call } from "./Calls.tsx"
import { ActorLink, Listing, type ViewProps } from "./Listing.tsx"
import { type List, lists, Messages, PausedInbox } from "./Messages.tsx"
import { Streams } from "./Streams.tsx"

type State = Answer<"actors", "state">

export const columnsOf = (prefix: string): Columns<State> => ({
  Actor: (state) => <ActorLink {...state} prefix={prefix} />,
  State: ({ state }) => <Summary json={state} />,
  Changed: changed
})

/** An earlier release has stored no time. */
const changed = ({ changedMillis, revision }: State): JSX.Element =>
  changedMillis === undefined ? <span class="muted">at revision {revision}</span> : <Moment millis={changedMillis} />

export const States = (props: ViewProps): JSX.Element => {
  const { params, prefix } = props
  const { id, type } = params
  return type !== undefined && id !== undefined ?
    <Actor {...props} type={type} id={id} /> :
    (
      <section class="card" aria-label="Actors">
        <div class="toolbar">
          <Filter page="actors" keep={{ prefix, view: "states" }}>
            <Field label="Type" name="type" initial={type} isOptional />
            <Field label="Id, with a type" name="id" initial={id} isOptional />
          </Filter>
          <Call {...props} />
        </div>
        <Listing<State>
          prefix={prefix}
          params={params}
          list="states"
          filter={{ type }}
          keyOf={({ id, type }) => JSON.stringify([type, id])}
          empty="No actor has a stored state."
          columns={columnsOf(prefix)}
        />
      </section>
    )
}

const Actor = ({ catalog, id, params, prefix, type }: ViewProps & Record<"type" | "id", string>): JSX.Element => {
  const query = { prefix, type, id }
  const live = useLive(`actor ${Rest.queryOf(query)}`, () => Rest.ifFound(Rest.get<State>("actors/state", query)))
  const output = useRest<Answer<"actors", "streams">>("actors/streams", query)
  const streams = output.reading?.data.streams ?? []
  return (
    <>
      <Card
        actions={<Call catalog={catalog} params={params} prefix={prefix} />}
        title={
          <>
            <Name text={type} /> · <Name text={id} />
          </>
        }
      >
        <PausedInbox {...query} />
        <Current live={live}>
          {(state) =>
            state === undefined ? <Empty>It has no stored state.</Empty> : (
              <>
                <Facts
                  facts={{ Changed: changed(state), "Version of its schema": state.version ?? undefined }}
                />
                <Code>{Data.indented(state.state)}</Code>
              </>
            )}
        </Current>
      </Card>
      {live.error === undefined && <Failure error={output.error} />}
      {streams.length > 0 && (
        <Streams prefix={prefix} params={params} path="actors/entries" owner={{ type, id }} streams={streams} />
      )}
      {Object.keys(lists).map((list) => <Messages key={list} prefix={prefix} params={params} list={list as List} />)}
    </>
  )
}
