/** The holds of an application, and the buttons that begin and end one. */
import type { JSX } from "preact"
import * as Rest from "../../../api/Rest.ts"
import type { Answer } from "../../../api/Types.ts"
import { Action } from "../../../ui/Action.tsx"
import { Moment, Name, Notice } from "../../../ui/Parts.tsx"

type Holds = Answer<"actors", "holds">["holds"]

interface Props {
  readonly prefix: string
  /** Without it, the hold is for all runs and timers. */
  readonly name?: string | undefined
}

const change = (verb: "hold" | "release", { name, prefix }: Props): Promise<unknown> =>
  Rest.change("POST", `actors/${verb}`, name === undefined ? { prefix, all: true } : { prefix, name })

const titleOf = (name: string | undefined): string => name === undefined ? "all runs and timers" : `the runs of ${name}`

export const Hold = (props: Props): JSX.Element => (
  <Action
    label={props.name === undefined ? "Hold all" : "Hold"}
    title={`Hold ${titleOf(props.name)}`}
    run={() => change("hold", props)}
  >
    <p>The runs accept starts and events, and begin no step until you release them. A step that works may end.</p>
  </Action>
)

/** For the dialog of an action on held runs. */
export const UntilRelease = (): JSX.Element => (
  <Notice tone="warning">A held run stores this, and acts on it only when you release the hold.</Notice>
)

export const HoldNotices = ({ holds, prefix }: { readonly holds: Holds; readonly prefix: string }): JSX.Element => (
  <>
    {holds.map(({ isRestore, name, sinceMillis }) => (
      <Notice key={name ?? ""} tone="warning">
        {name === undefined ? "All runs and timers" : (
          <>
            The runs of <Name text={name} />
          </>
        )} are held. {isRestore ? "A restore has begun the hold" : "The hold has begun"}{" "}
        <Moment millis={sinceMillis} />. A held run begins no step. Events, interrupts and kills wait for the release. A
        new run gets its labels only then, so a filter by label misses it.{" "}
        <Action label="Release" title={`Release ${titleOf(name)}`} run={() => change("release", { name, prefix })}>
          <p>Timeouts that have become due fire then. Send all missing events first, because those win against them.</p>
        </Action>
      </Notice>
    ))}
  </>
)
