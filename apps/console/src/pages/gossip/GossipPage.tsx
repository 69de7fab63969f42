/** The members of gossip, and the values of the signed tree. It only reads, because a write needs a private key. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { useLive, useRest } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Format from "../../text/Format.ts"
import { Current } from "../../ui/Current.tsx"
import { Field, Filter } from "../../ui/Form.tsx"
import { Badge, Card, Empty, Facts, Links, Name, Page, type Tone } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"
import type { PageProps } from "../PageProps.ts"
import { Id, SignedValue } from "./SignedValue.tsx"

type Status = Answer<"gossip", "status">

const states: Readonly<Record<Status["members"][number]["state"], readonly [title: string, tone: Tone]>> = {
  alive: ["Alive", "good"],
  suspect: ["Suspect", "warning"],
  dead: ["Dead", "bad"],
  left: ["Left", "plain"]
}

export const GossipPage = ({ params }: PageProps): JSX.Element => {
  const live = useLive("gossip", () => Rest.ifFound(Rest.get<Status>("gossip")))
  const isValues = params.view === "values"
  const links = [
    { title: "Members", href: Address.href("gossip"), isCurrent: !isValues },
    { title: "Values", href: Address.href("gossip", { view: "values" }), isCurrent: isValues }
  ]
  const isOff = live.reading !== undefined && live.reading.data === undefined
  return (
    <Page title="Gossip">
      {isOff ?
        (
          <Empty>
            Gossip is off at this member. The flag <code>--gossip</code> turns it on.
          </Empty>
        ) :
        (
          <>
            <Links kind="tabs" label="Views" links={links} />
            {isValues
              ? <Values params={params} />
              : <Current live={live}>{(status) => <Members status={status!} />}</Current>}
          </>
        )}
    </Page>
  )
}

const Members = ({ status }: { readonly status: Status }): JSX.Element => (
  <>
    <Card title="This member">
      <Facts
        facts={{
          Name: <Name text={status.name} />,
          Root: <Id id={status.root} />,
          Keys: status.keyCount,
          Rules: status.ruleCount,
          "Digest of values": <Id id={status.valuesDigest} />,
          "Digest of rules": <Id id={status.rulesDigest} />
        }}
      />
    </Card>
    <Card title="Members">
      <Table
        rows={status.members}
        keyOf={({ name }) => name}
        empty="This member knows no others."
        columns={{
          Name: ({ name }) => <Name text={name} />,
          Address: ({ address }) => <Name text={address} />,
          State: ({ state }) => <Badge tone={states[state][1]}>{states[state][0]}</Badge>,
          "Round trip": ({ distanceMillis }) =>
            distanceMillis === undefined ? "–" : `${Format.rounded(distanceMillis)} ms`
        }}
      />
    </Card>
  </>
)

const Values = ({ params }: Pick<PageProps, "params">): JSX.Element => {
  const { key: chosen, pattern } = params
  const live = useRest<Answer<"gossip", "keys">>(
    "gossip/keys",
    { pattern, limit: Limits.rowsMax },
    Limits.slowPollMillis
  )
  return (
    <div class={chosen === undefined ? "split" : "split chosen"}>
      <section class="card" aria-label="Keys">
        <Filter page="gossip" keep={{ view: "values" }}>
          <Field label="Pattern" name="pattern" initial={pattern} example="/app/**" isOptional />
        </Filter>
        <Current live={live}>
          {({ keys, more }) => (
            <>
              {keys.length === 0 && <Empty>There are no such keys.</Empty>}
              <ul class="entries">
                {keys.map((key) => (
                  <li key={key}>
                    <a
                      class="key"
                      href={Address.href("gossip", { view: "values", pattern, key })}
                      aria-current={key === chosen ? "true" : undefined}
                    >
                      <Name text={key} />
                    </a>
                  </li>
                ))}
              </ul>
              {more && <p class="muted">These are the first {keys.length}. A pattern finds the others.</p>}
            </>
          )}
        </Current>
      </section>
      {chosen === undefined
        ? <Empty>Choose a key to see its value and its chain of grants.</Empty>
        : <SignedValue name={chosen} params={params} />}
    </div>
  )
}
