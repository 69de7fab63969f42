/** The runs with a key, and the actors with that id. A single one opens at once. */
import type { JSX } from "preact"
import { useEffect } from "preact/hooks"
import { useLive } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import { Current } from "../../ui/Current.tsx"
import { Card, Empty, Name } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"
import { ActorLink, hrefOfActor, type ViewProps } from "./Listing.tsx"
import * as States from "./States.tsx"
import * as Runs from "./workflows/Runs.tsx"

export const Search = ({ params: { find: id = "" }, prefix }: ViewProps): JSX.Element => {
  const live = useLive(`search ${Rest.queryOf({ prefix, id })}`, () => search(prefix, id), Limits.slowPollMillis)
  const { runs = [], stateless = [], states = [] } = live.reading?.data ?? {}
  const [first, second] = [
    ...runs.map((run) => Runs.hrefOf(prefix, run)),
    ...[...states, ...stateless].map((actor) => hrefOfActor({ ...actor, prefix }))
  ]
  useEffect(() => {
    if (first !== undefined && second === undefined) location.replace(first)
  }, [first, second])
  return (
    <Current live={live}>
      {() => (
        <>
          {first === undefined && (
            <Empty>
              No run has the key{" "}
              <Name text={id} />, and no actor with a state or a message has that id. Give the whole key.
            </Empty>
          )}
          {runs.length > 0 && (
            <Card title="Runs with this key">
              <Table rows={runs} keyOf={Runs.keyOf} columns={Runs.columnsOf(prefix)} empty="" />
            </Card>
          )}
          {states.length > 0 && (
            <Card title="Actors with this id">
              <Table rows={states} keyOf={({ type }) => type} columns={States.columnsOf(prefix)} empty="" />
            </Card>
          )}
          {stateless.length > 0 && (
            <Card title="Actors with this id and without a state">
              <Table
                rows={stateless}
                keyOf={({ type }) => type}
                columns={{ Actor: (actor) => <ActorLink {...actor} prefix={prefix} /> }}
                empty=""
              />
            </Card>
          )}
        </>
      )}
    </Current>
  )
}

/** A pasted key often has spaces around it. They may also be part of the key, so that is tried first. */
const search = async (prefix: string, id: string): Promise<Answer<"actors", "search">> => {
  const found = await Rest.get<Answer<"actors", "search">>("actors/search", { prefix, id })
  const trimmed = id.trim()
  return found.runs.length + found.states.length > 0 || found.stateless !== undefined || trimmed === id ||
      trimmed === ""
    ? found
    : search(prefix, trimmed)
}
