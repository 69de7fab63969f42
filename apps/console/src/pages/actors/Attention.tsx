/** The work of an application that has failed, or does not go on. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { useRest } from "../../api/Live.ts"
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Format from "../../text/Format.ts"
import { Current } from "../../ui/Current.tsx"
import { Badge, Card, Name, type Tone } from "../../ui/Parts.tsx"

export type Totals = Answer<"actors", "totals">

export const openRunsOf = ({ runs }: Totals): number => runs.running + runs.suspended + runs.paused + runs.blocked

/** An application on the first page. */
export const Application = ({ prefix }: { readonly prefix: string }): JSX.Element => {
  const live = useRest<Totals>("actors/totals", { prefix }, Limits.attentionPollMillis)
  const totals = live.reading?.data
  return (
    <Card
      title={
        <a href={Address.href("actors", { prefix })}>
          Application <Name text={prefix} />
        </a>
      }
      actions={totals && (
        <span class="muted">
          {Format.count(totals.runners, "runner")}, {Format.count(totals.states, "actor")},{" "}
          {Format.count(openRunsOf(totals), "open run")}
        </span>
      )}
    >
      <Current live={live}>{(totals) => <Attention prefix={prefix} totals={totals} />}</Current>
    </Card>
  )
}

interface Props {
  readonly prefix: string
  readonly totals: Totals
}

export const Attention = (props: Props): JSX.Element => (
  <>
    {tilesOf(props).length > 0 ? <Tiles {...props} /> : (
      <p>
        <Badge tone="good">All clear</Badge> No work has failed or is blocked.
      </p>
    )}
    {!props.totals.hasAllRuns && props.totals.runners > 0 && (
      <small>Some runs may be missing here while the runners start or are upgraded.</small>
    )}
  </>
)

export const Tiles = (props: Props): JSX.Element | false => {
  const tiles = tilesOf(props)
  return tiles.length > 0 && <div class="tiles">{tiles}</div>
}

const tilesOf = ({ prefix, totals }: Props): ReadonlyArray<JSX.Element | false> => {
  const { blocked, failed, failingRuns = 0, holds = [], runners, runs, slow } = totals
  const tile = (title: string, tone: Tone, advice: string, view: string, filter: Address.Params = {}): JSX.Element => (
    <a key={title} class={`tile ${tone}`} href={Address.href("actors", { prefix, view, ...filter })}>
      <strong>{title}</strong> <small>{advice}</small>
    </a>
  )
  const { count } = Format
  return [
    runners === 0 && tile("No runner", "bad", "All work waits", "runners"),
    ...holds.map(({ name }) =>
      tile(
        `${name === undefined ? "All runs are" : `${name} is`} held`,
        "bad",
        "Waiting for you to release",
        "workflows"
      )
    ),
    runs.blocked > 0 &&
    tile(count(runs.blocked, "blocked run"), "bad", "Waiting for code that fits", "workflows", { status: "blocked" }),
    runs.paused > 0 &&
    tile(count(runs.paused, "paused run"), "bad", "Waiting for you to resume", "workflows", { status: "paused" }),
    blocked > 0 && tile(count(blocked, "blocked actor"), "bad", "Waiting for you, or for code that fits", "blocked"),
    failed > 0 && tile(count(failed, "failed message"), "bad", "Waiting for you to retry", "failed"),
    failingRuns > 0 &&
    tile(count(failingRuns, "failing run"), "warning", "A step keeps failing", "workflows", { failing: "true" }),
    slow > 0 && tile(count(slow, "slow actor"), "warning", "Running for long, or retrying", "slow"),
    runs.failed > 0 &&
    tile(count(runs.failed, "failed run"), "warning", "Ended without success", "workflows", { status: "failed" })
  ].filter(Boolean)
}
