/** The steps of a run in time, with their attempts and outcomes. */
import type { JSX } from "preact"
import { useState } from "preact/hooks"
import * as Limits from "../../../Limits.ts"
import * as Format from "../../../text/Format.ts"
import { Badge, Card, type Children, Empty, Name, type Tone } from "../../../ui/Parts.tsx"
import { Summary, ErrorSummary } from "../../../ui/Value.tsx"
import { hrefOfActor } from "../Listing.tsx"
import { LimitLink } from "./Labels.tsx"
import { isOwn, Repair, type RunProps } from "./Repairs.tsx"
import { childOf, type Details, endOf, RunLink, statuses, type Step } from "./Runs.tsx"

/** An event has two steps with the same name. */
const kinds: Readonly<Record<string, string>> = {
  event: "wait for event",
  deferred: "received event",
  limit: "wait for limit"
}

/** The engine stores a request to a run as an event with such a name. */
const requests: ReadonlyMap<string, string> = new Map([
  ["Workflow/InterruptSignal", "Interrupt"],
  ["dkv/InterruptNow", "Interrupt without waiting for steps"],
  ["dkv/Throw", "Run the catch and finally blocks"],
  ["dkv/Undo", "Skip the catch and finally blocks"],
  ["dkv/Kill", "Kill"],
  ["dkv/Restart", "Restart"],
  ["dkv/Skip", "Skip a step"],
  ["dkv/Compensating", "Undo the steps"]
])

/** Its value is for the engine. It shows only that the request has come, because a held run has not acted on it. */
const readable = (step: Step): Step => {
  const name = step.kind === "deferred" ? requests.get(step.name) : undefined
  return name === undefined ? step : { ...step, kind: "request", name, result: null }
}

interface Props extends RunProps, Children {
  readonly title?: string
  /** These are the steps of an earlier round, from which no restart can begin. */
  readonly isPast?: boolean
}

export const Timeline = ({ children, isPast = false, title = "Timeline", ...props }: Props): JSX.Element => {
  const { run } = props
  const [rows, setRows] = useState(Limits.rowsMax)
  const steps = run.steps.slice(-rows).map(readable)
  const earlier = run.steps.length - steps.length
  // After a `continueWith`, the run may be much older than its steps.
  const start = Math.min(...steps.map(({ startedMillis }) => startedMillis))
  const stopOf = (step: Step): number => Math.max(step.startedMillis, Math.min(endOf(step), endOf(run)))
  // A wait that has been open for days would leave no room for the steps before it.
  const recorded = Math.max(1, ...steps.map((step) => (step.stoppedMillis ?? step.startedMillis) - start))
  const length = Math.max(recorded, Math.min(endOf(run) - start, Math.max(1000, 1.5 * recorded)))
  const percent = (millis: number): string => `${Math.max(0, 100 * millis / length)}%`
  return (
    <Card
      title={title}
      actions={earlier > 0
        ? (
          <button type="button" onClick={() => setRows(4 * rows)}>
            Show more of {Format.count(earlier, "earlier step")}
          </button>
        )
        : run.hasMoreSteps && <small>These are only its last {Format.count(steps.length, "step")}.</small>}
    >
      {children}
      {steps.length === 0 ? <Empty>It has no steps.</Empty> : (
        <ol class="timeline">
          <li class="scale" aria-hidden="true">
            <div>
              {[0, 0.5, 1].map((share) => (
                <small key={share}>{share === 0 ? Format.clock(start) : `+${Format.span(share * length)}`}</small>
              ))}
            </div>
          </li>
          {steps.map((step) => {
            const [state, tone] = stateOf(run, step)
            return (
              <li key={`${step.kind} ${step.name} ${step.startedMillis}`}>
                <div>
                  <StepName {...props} step={step} /> <small class="whole">{kinds[step.kind] ?? step.kind}</small>
                </div>
                <div class="track" aria-hidden="true" title={`From ${Format.moment(step.startedMillis)}`}>
                  <i
                    class={step.status === "running" ? `${tone} open` : tone}
                    style={{
                      left: percent(step.startedMillis - start),
                      width: percent(Math.min(stopOf(step), start + length) - step.startedMillis)
                    }}
                  />
                </div>
                <div class="state">
                  <span class="muted whole">
                    {hasDuration(step) && Format.span(stopOf(step) - step.startedMillis)}
                  </span>
                  <Badge tone={tone}>{state}</Badge>
                  {!isPast && isOwn(step) && step.kind !== "request" && !run.hasUndone && step.status !== "running" && (
                    <Repair {...props} verb="restart" step={step} />
                  )}
                </div>
                <StepOutcome {...props} step={step} />
              </li>
            )
          })}
        </ol>
      )}
    </Card>
  )
}

/** The end of a step that has lost a race is not recorded. */
const hasDuration = ({ kind, status, stoppedMillis }: Step): boolean =>
  kind !== "deferred" && kind !== "request" && (status === "running" || stoppedMillis !== undefined)

const stateOf = (run: Details, step: Step): readonly [title: string, tone: Tone] => {
  const { failedAttempts, kind, result, status } = step
  if (kind === "request") return ["Received", "plain"]
  if (kind === "event" && result === "timed out") return ["Timed out", "warning"]
  if (step.error === "interrupted") return ["Stopped", "plain"]
  if (status !== "running") return statuses[status]
  if (step.isWorking) return ["Working", "accent"]
  if (failedAttempts !== undefined) return run.status === "paused" ? statuses.paused : ["Retrying", "warning"]
  const child = childOf(run, step)?.status
  if (child === "paused" || child === "blocked") return statuses[child]
  return run.status !== "running" || kind === "event" || kind === "sleep" ? ["Waiting", "accent"] : statuses.running
}

interface StepProps {
  readonly run: Details
  readonly step: Step
}

const StepOutcome = ({ prefix, run, step }: RunProps & StepProps): JSX.Element => {
  const { error, failedAttempts, kind, lastFailure, limit, stack } = step
  const hasOwnError = error !== undefined && error !== lastFailure && error !== "interrupted"
  const result = kind === "event" ? step.value : step.result
  return (
    <div class="outcome">
      {failedAttempts !== undefined && (
        <div class="attempts">
          <Badge tone="warning">{Format.count(failedAttempts, "failed attempt")}</Badge>
          <ErrorSummary json={lastFailure} stack={hasOwnError ? undefined : stack} />
        </div>
      )}
      {hasOwnError && <ErrorSummary json={error} stack={stack} />}
      {(result ?? null) !== null && (
        <div class="result">
          <Summary json={result} />
        </div>
      )}
      {limit !== undefined && kind !== "limit" && (
        <small>
          In the limit <LimitLink within={{ prefix }} limit={limit} />
        </small>
      )}
      <Due run={run} step={step} />
    </div>
  )
}

export const Due = ({ run, step: { dueMillis, isWorking, kind, status } }: StepProps): JSX.Element | false =>
  dueMillis !== undefined && status === "running" && !isWorking && run.status !== "paused" && (
    <span class="muted" title={Format.moment(dueMillis)}>
      {kind === "sleep"
        ? "It ends"
        : kind === "event"
        ? "It times out"
        : kind === "limit"
        ? "Its turn is"
        : "The next attempt is"}{" "}
      {dueMillis > Date.now() ? `in ${Format.span(dueMillis - Date.now())}` : run.isHeld ? "at the release" : "now"}.
    </span>
  )

/** A link, if the step is a child or a limit, or has reached an actor. */
export const StepName = ({ prefix, run, step }: RunProps & StepProps): JSX.Element => {
  if (step.kind === "limit" && step.limit !== undefined) return <LimitLink within={{ prefix }} limit={step.limit} />
  const child = childOf(run, step)
  if (child !== undefined) return <RunLink prefix={prefix} run={child} />
  const [, type, id] = /^(?:call|send) (?:undo: )?([^/]+)\/(.+)\/[^/]+$/s.exec(`${step.kind} ${step.name}`) ?? []
  return type && id
    ? (
      <a href={hrefOfActor({ prefix, type, id })}>
        <Name text={step.name} />
      </a>
    )
    : <Name text={step.name} />
}
