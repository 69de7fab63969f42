/** Which types of an application take the room. It is shown while the store fills up. */
import type { JSX } from "preact"
import { useRest } from "../../api/Live.ts"
import type { Answer, Cluster } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Format from "../../text/Format.ts"
import { Current } from "../../ui/Current.tsx"
import { Card, Name } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"

type Use = Answer<"actors", "space">["types"][number]

const titles: Partial<Record<Use["kind"], string>> = {
  messages: "Waiting messages and timers",
  other: "Old revisions, and keys outside the application"
}

export const isTight = ({ findings }: Cluster): boolean =>
  findings.some(({ kind }) => ["StoreFillsUp", "StoreNearlyFull", "StoreFull"].includes(kind))

export const Space = ({ prefix }: { readonly prefix: string }): JSX.Element => (
  <Card title={`Room in ${prefix}`}>
    <Current live={useRest<Answer<"actors", "space">>("actors/space", { prefix }, Limits.spacePollMillis)}>
      {({ types }) => (
        <Table
          rows={types}
          keyOf={({ kind, name }) => `${kind} ${name}`}
          empty="This application stores nothing."
          columns={{
            Type: ({ kind, name }: Use) => titles[kind] ?? <Name text={name} />,
            Kind: ({ kind }: Use) => kind,
            "Estimated size": ({ bytes }: Use) => Format.size(bytes)
          }}
        />
      )}
    </Current>
  </Card>
)
