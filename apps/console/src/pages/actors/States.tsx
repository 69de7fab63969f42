/** The actors that have a state, and one actor with its messages. */
import type { JSX } from "preact"
import { useLive } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import { Current } from "../../ui/Current.tsx"
import { Field, Filter } from "../../ui/Form.tsx"
import { Card, Empty, Facts, Name } from "../../ui/Parts.tsx"
import { Code, Summary } from "../../ui/Value.tsx"
import { ActorLink, Listing, type ViewProps } from "./Listing.tsx"
import { type List, lists, Messages } from "./Messages.tsx"

type State = Answer<"actors", "state">

export const States = ({ params, prefix }: ViewProps): JSX.Element => {
  const { id, type } = params
  return type !== undefined && id !== undefined ?
    <Actor params={params} prefix={prefix} type={type} id={id} /> :
    (
      <section class="card" aria-label="Actors">
        <Filter page="actors" keep={{ prefix, view: "states" }} label="Find">
          <Field label="Type" name="type" initial={type} isOptional />
          <Field label="Id, with a type" name="id" initial={id} isOptional />
        </Filter>
        <Listing<State>
          prefix={prefix}
          params={params}
          list="states"
          filter={{ type }}
          keyOf={({ id, type }) => JSON.stringify([type, id])}
          empty="No actor has a stored state."
          columns={{
            Actor: (state) => <ActorLink {...state} prefix={prefix} />,
            State: ({ state }) => <Summary json={state} />,
            Revision: ({ revision }) => revision
          }}
        />
      </section>
    )
}

const Actor = ({ id, params, prefix, type }: ViewProps & Record<"type" | "id", string>): JSX.Element => {
  const query = { prefix, type, id }
  const live = useLive(`actor ${Rest.queryOf(query)}`, () => Rest.ifFound(Rest.get<State>("actors/state", query)))
  return (
    <>
      <Card
        title={
          <>
            <Name text={type} /> · <Name text={id} />
          </>
        }
      >
        <Current live={live}>
          {(state) =>
            state === undefined ? <Empty>It has no stored state.</Empty> : (
              <>
                <Facts
                  facts={{ Changed: `revision ${state.revision}`, "Version of its schema": state.version ?? undefined }}
                />
                <Code>{JSON.stringify(state.state, undefined, 2)}</Code>
              </>
            )}
        </Current>
      </Card>
      {Object.entries(lists).map(([list, title]) => (
        <Card key={list} title={title}>
          <Messages prefix={prefix} params={params} list={list as List} />
        </Card>
      ))}
    </>
  )
}
