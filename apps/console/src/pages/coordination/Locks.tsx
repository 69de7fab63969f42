/** Locks and elections, each with its holder and its queue. An election is a lock whose value names the candidate. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { useLive } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Bytes from "../../text/Bytes.ts"
import { Current } from "../../ui/Current.tsx"
import { Field, Filter } from "../../ui/Form.tsx"
import { Badge, Card, Empty, Name, Pager } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"
import { LeaseLink } from "./Leases.tsx"

type List = Answer<"locks", "list">

/** The page Keys shows the lock `deploy` as the folder `deploy/`. That is a valid name of another lock, so it is tried first. */
const load = async (name: string | undefined, after: string | undefined): Promise<List> => {
  const found = await Rest.get<List>("locks", { name, after })
  const bare = name?.trim().replace(/\/$/, "")
  return found.locks.length > 0 || bare === name || bare === "" ? found : Rest.get("locks", { name: bare })
}

export const Locks = ({ after, name }: Record<"name" | "after", string | undefined>): JSX.Element => {
  const live = useLive(
    `locks ${Rest.queryOf({ name, after })}`,
    () => load(name, after),
    name === undefined ? Limits.slowPollMillis : Limits.pollMillis
  )
  return (
    <>
      <Filter page="coordination" label="Find">
        <Field label="Whole name of a lock" name="name" initial={name} isOptional />
      </Filter>
      <Current live={live}>
        {({ locks, next }) => (
          <>
            {locks.length === 0 && (
              <Empty>
                {name !== undefined
                  ? "No lock with exactly this name is held."
                  : (next ?? after) === undefined
                  ? "There are no locks to show."
                  : "The leases of this page hold no lock."}
              </Empty>
            )}
            {locks.map((lock) => <Lock key={Bytes.read(lock, "name")} lock={lock} />)}
            <Pager
              first={after && Address.href("coordination")}
              next={next && Address.href("coordination", { after: next })}
            />
          </>
        )}
      </Current>
    </>
  )
}

const Lock = ({ lock }: { readonly lock: List["locks"][number] }): JSX.Element => {
  const { more, queue } = lock
  const name = Bytes.read(lock, "name")
  return (
    <Card
      title={
        <a href={Address.href("coordination", { name })}>
          <Name text={name} />
        </a>
      }
      actions={<span class="muted">{queue.length - 1}{more && " or more"} waiting</span>}
    >
      <div class="even">
        <Table
          rows={queue}
          keyOf={(place) => Bytes.read(place, "key")}
          empty="Its queue is empty."
          columns={{
            Place: (place) =>
              place === queue[0] ? <Badge tone="accent">Holder</Badge> : <Badge>Waiting {queue.indexOf(place)}</Badge>,
            Who: (place) =>
              place.value === "" ? <span class="muted">Not named</span> : <Name text={Bytes.read(place, "value")} />,
            Lease: ({ lease, wideLease }) => <LeaseLink id={wideLease ?? String(lease)} />,
            "Fencing token": ({ token }) => token
          }}
        />
      </div>
    </Card>
  )
}
