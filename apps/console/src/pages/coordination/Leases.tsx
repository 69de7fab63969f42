/** Leases with their keys, and the time that they have left. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { isId, isTimeToLive } from "../../api/Leases.ts"
import { useLive, useRest } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Bytes from "../../text/Bytes.ts"
import * as Format from "../../text/Format.ts"
import { Action } from "../../ui/Action.tsx"
import { Current } from "../../ui/Current.tsx"
import { Field, Filter } from "../../ui/Form.tsx"
import { Card, Empty, Facts, Name, Pager } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"

type Details = Answer<"leases", "get">

const idOf = ({ id, wideId }: Details): string => wideId ?? String(id)

const href = (params: Address.Params): string => Address.href("coordination", { view: "leases", ...params })

export const LeaseLink = ({ id }: { readonly id: string }): JSX.Element => (
  <a href={href({ lease: id })}>
    <Name text={id} />
  </a>
)

/** The keys of a lease that a row of the table shows. */
const keysInRow = 3

export const Leases = ({ after }: { readonly after: string | undefined }): JSX.Element => {
  const live = useRest<Answer<"leases", "list">>("leases", { all: true, details: true, after })
  return (
    <section class="card" aria-label="Leases">
      <Filter page="coordination" keep={{ view: "leases" }} label="Find">
        <Field label="Id of a lease, in decimal" name="lease" isOptional />
      </Filter>
      <Current live={live}>
        {({ allIds = [], leases = [], more }) => (
          <>
            <Table
              rows={leases}
              keyOf={idOf}
              empty="There are no leases to show. A lease deletes its keys when its client stops renewing it."
              columns={{
                Lease: (lease) => <LeaseLink id={idOf(lease)} />,
                "Time left": (lease) => <TimeLeft lease={lease} />,
                Keys: (lease) => (
                  <>
                    <KeyList keys={lease.keys.slice(0, keysInRow)} />
                    {(lease.more || lease.keys.length > keysInRow) && (
                      <a href={href({ lease: idOf(lease) })}>All its keys</a>
                    )}
                  </>
                )
              }}
            />
            <Pager first={after && href({})} next={more ? href({ after: allIds.at(-1) }) : undefined} />
          </>
        )}
      </Current>
    </section>
  )
}

export const Lease = (
  { after, id: typed }: { readonly id: string; readonly after: string | undefined }
): JSX.Element => {
  const id = typed.trim()
  const live = useLive(
    `lease ${id} ${after}`,
    async () => isId(id) ? Rest.ifFound(Rest.get<Details>(Rest.path`leases/${id}`, { after })) : undefined
  )
  const revoke = live.reading?.data && !isTimeToLive(live.reading.data.id) && (
    <Action
      label="Revoke"
      title="Revoke this lease"
      isDangerous
      run={() => Rest.change("DELETE", Rest.path`leases/${id}`)}
    >
      <p>
        Its keys are deleted, and its locks go to the next in their queues. Its client may still run, and believe that
        it holds them.
      </p>
    </Action>
  )
  return (
    <Card
      title={
        <>
          Lease <Name text={id} />
        </>
      }
      actions={revoke}
    >
      <Current live={live}>
        {(lease) =>
          !isId(id) ?
            <Empty>This is no id of a lease. An id is a decimal number, but etcdctl prints it in hex.</Empty> :
            lease === undefined ?
            <Empty>There is no such lease. It may have ended.</Empty> :
            isTimeToLive(lease.id) ?
            <Empty>This is no lease: it stands for a time to live. The page of a key shows when it expires.</Empty> :
            (
              <>
                <Facts
                  facts={{
                    "Time left": <TimeLeft lease={lease} />,
                    "Id in hex": <Name text={BigInt(idOf(lease)).toString(16)} />
                  }}
                />
                <h3>Keys</h3>
                <KeyList keys={lease.keys} />
                <Pager
                  first={after && href({ lease: id })}
                  next={lease.more ? href({ lease: id, after: Bytes.read(lease.keys.at(-1)!, "key") }) : undefined}
                />
              </>
            )}
      </Current>
    </Card>
  )
}

const TimeLeft = ({ lease: { leftMillis, ttlMillis } }: { readonly lease: Details }): JSX.Element => (
  <span class="gauge">
    <progress value={leftMillis} max={ttlMillis} aria-hidden="true" />
    {Format.span(leftMillis)} <span class="muted whole">of {Format.span(ttlMillis)}</span>
  </span>
)

const KeyList = ({ keys }: Pick<Details, "keys">): JSX.Element =>
  keys.length === 0 ? <span class="muted">None</span> : (
    <ul>
      {keys.map((each) => Bytes.read(each, "key")).map((key) => (
        <li key={key}>
          <a href={Address.href("keys", { key })}>
            <Name text={key} />
          </a>
        </li>
      ))}
    </ul>
  )
