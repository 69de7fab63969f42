/** Says on every page that the member is lost, or that it cannot serve. */
import type { JSX } from "preact"
import type { Live } from "../api/Live.ts"
import { RestError } from "../api/Rest.ts"
import type { Answer, Status } from "../api/Types.ts"
import * as Format from "../text/Format.ts"
import { Failure, Notice, sentence } from "../ui/Parts.tsx"

interface Props {
  readonly status: Live<Status>
  readonly members: Answer<"cluster", "members">["members"]
}

export const OutageBanner = ({ members, status: { error, reading } }: Props): JSX.Element | null => {
  const status = reading?.data
  if (error instanceof RestError && error.status === 0) {
    const others = members.filter(({ clientAddress, id, role }) =>
      id !== status?.id && clientAddress !== "" && role !== "witness"
    )
    return (
      <Notice tone="bad">
        <strong>
          No connection to {status?.name ?? "the member"}
          {reading && ` since ${Format.clock(reading.millis)}`}.
        </strong>{" "}
        The console keeps trying.
        {others.length > 0 && " Other members:"}
        {others.map(({ clientAddress, id, name }) => (
          <a key={id} class="spaced" href={`${location.protocol}//${clientAddress}/ui/${location.hash}`}>{name}</a>
        ))}
      </Notice>
    )
  }
  if (error instanceof RestError && error.status === 503) {
    return (
      <Notice tone="bad">
        <strong>The cluster has no leader,</strong>{" "}
        or this member cannot check a login. The page of the cluster can still show the members.
      </Notice>
    )
  }
  if (error !== undefined) return error instanceof RestError && error.status === 401 ? null : <Failure error={error} />
  const trouble = status && troubleOf(status)
  return trouble === undefined ?
    null :
    (
      <Notice tone={status?.role === "Witness" && status.leader !== null ? "warning" : "bad"}>
        <strong>{trouble[0]}</strong> {trouble[1]}
      </Notice>
    )
}

const troubleOf = ({ fenced, leader, name, role, waiting }: Status): readonly [string, string] | undefined => {
  if (waiting !== undefined) return [`${name} is in no cluster yet.`, sentence(waiting)]
  if (fenced !== null) return [`${name} does not serve.`, sentence(fenced)]
  if (leader === null) {
    return ["The cluster has no leader,", `or ${name} cannot reach it. Reads and changes fail until that is over.`]
  }
  return role === "Witness"
    ? [`${name} is a witness, and has no data.`, "Open the console of another member for keys."]
    : undefined
}
