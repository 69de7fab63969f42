/** What an operator can do with runs, and the buttons that do it with one. */
import type { JSX } from "preact"
import * as Address from "../../../api/Address.ts"
import * as Rest from "../../../api/Rest.ts"
import { Action } from "../../../ui/Action.tsx"
import { Choice, type Submission, type Values } from "../../../ui/Form.tsx"
import { payloadOf } from "../../../ui/Payload.tsx"
import type { ViewProps } from "../Listing.tsx"
import * as Events from "./Events.tsx"
import { UntilRelease } from "./Holds.tsx"
import { childOf, type Details, type Status, type Step } from "./Runs.tsx"
import * as Slices from "./Slices.ts"

export type Verb = "signal" | "resume" | "skip" | "restart" | "interrupt" | "kill" | "purge"

interface Kind {
  readonly label: string
  /** The start of the title, if that is not the label. */
  readonly phrase?: string
  /** It is offered for these. The member decides. */
  readonly statuses: ReadonlyArray<Status>
  readonly effect: string
  readonly isSafe?: true
}

const stopped = ["suspended", "paused", "blocked"] as const
const open = ["running", ...stopped] as const
const over = ["completed", "failed"] as const

export const kinds: Readonly<Record<Verb, Kind>> = {
  signal: {
    label: "Send event",
    phrase: "Send an event to",
    statuses: open,
    isSafe: true,
    effect: "A run takes repeated events in their order. Of a single event, it keeps the first."
  },
  resume: {
    label: "Resume",
    statuses: stopped,
    isSafe: true,
    effect:
      "A resumed run tries again now, also a step that waits for its next attempt. Finished steps keep their results."
  },
  skip: {
    label: "Skip step",
    phrase: "Skip a step of",
    statuses: ["blocked"],
    effect: "This passes a recorded step that the code no longer has."
  },
  restart: {
    label: "Restart",
    statuses: [...stopped, ...over],
    effect: "The step and all later ones run again. Nothing is undone first, so a payment is made again."
  },
  interrupt: {
    label: "Interrupt",
    statuses: open,
    effect: "An interrupted run stops, undoes its steps, and ends as failed."
  },
  kill: {
    label: "Kill",
    statuses: open,
    effect:
      "A killed run ends as failed, and does not undo its steps. Its children are interrupted and undo theirs, unless you kill them with it."
  },
  purge: {
    label: "Purge",
    statuses: over,
    effect: "A purged run is removed for good, with its steps. Its key can then start a new one."
  }
}

export const verbs = Object.keys(kinds) as ReadonlyArray<Verb>

export const titleOf = (verb: Verb, runs: string): string => `${kinds[verb].phrase ?? kinds[verb].label} ${runs}`

/** What a request takes from the form. */
export const fieldsOf = (verb: Verb, values: Values, idempotencyKey: string): object =>
  verb === "signal"
    ? Events.fieldsOf(values, idempotencyKey)
    : { from: values.from || undefined, step: values.step, mode: values.mode || undefined }

/** An event that has come, a marker, and the limit of a run are no steps of the code. */
export const isOwn = ({ kind }: Step): boolean => kind !== "deferred" && kind !== "marker" && kind !== "limit"

export interface RunProps extends ViewProps {
  readonly run: Details
}

/** With a step, the form begins with that step, or with its event. */
export const Repair = (
  { catalog, prefix, run, step, verb }: RunProps & { readonly verb: Verb; readonly step?: Step }
): JSX.Element | null => {
  const { effect, isSafe, label, statuses } = kinds[verb]
  if (!(verb === "resume" ? run.isResumable : statuses.includes(run.status))) return null
  const { id, key, name } = run
  const change = async (values: Values, { idempotencyKey }: Submission): Promise<void> => {
    const fields = fieldsOf(verb, values, idempotencyKey)
    const options = verb === "signal" ? { idempotencyKey } : {}
    await Events.requireRunners(prefix, values)
    // Only this route names the field that does not fit.
    return key && values.event && Events.exposersOf(values).length > 0
      ? Rest.change(
        "POST",
        Rest.path`actors/emit/${name}/${key}/${values.event}` + Rest.queryOf({ prefix }),
        payloadOf(values),
        options
      )
      : Rest.change("POST", `actors/workflow/${verb}`, { prefix, name, id, ...fields }, options)
  }
  const isFromStep = verb === "restart" && step !== undefined
  return (
    <Action
      label={label}
      title={isFromStep ? `Restart from ${nameOf(run, step)}` : titleOf(verb, "this run")}
      {...isFromStep && { symbol: "↻" }}
      isDangerous={!isSafe}
      isPrimary={verb === "signal"
        ? step !== undefined
        : verb === "resume" && (run.status === "paused" || run.status === "failed")}
      run={(...given) => change(...given).then(() => verb === "purge" && Address.go("workflows", { prefix, name }))}
    >
      <p>{effect}</p>
      {run.isHeld && <UntilRelease />}
      {verb === "interrupt" && <Mode />}
      {verb === "signal" && (
        <Events.Event
          catalog={catalog}
          filter={{ prefix, name, ...Slices.filterOf([run]) }}
          workflows={[name]}
          initial={step?.event ?? step?.name}
        />
      )}
      {isFromStep
        ? <input type="hidden" name="from" value={step.name} />
        : (verb === "restart" || verb === "skip") && <Steps run={run} verb={verb} />}
    </Action>
  )
}

export const Mode = (): JSX.Element => (
  <Choice
    label="Its catch and finally blocks"
    name="mode"
    options={[["", "As the workflow has chosen"], ["throw", "Run them, and then the undos"], ["undo", "Skip them"]]}
  />
)

const Steps = ({ run, verb }: { readonly run: Details; readonly verb: Verb }): JSX.Element => {
  const options = [...new Map(run.steps.filter(isOwn).map((step) => [step.name, nameOf(run, step)]))]
  return verb === "skip"
    ? <Choice label="Step" name="step" initial={blockingStepOf(run)?.name} options={options} />
    : <Choice label="From" name="from" options={[["", "The beginning"], ...run.hasUndone ? [] : options]} />
}

/** The error may also name the step that the code has in its place. */
const blockingStepOf = ({ error, steps }: Details): Step | undefined => {
  const named = steps.filter((step) => isOwn(step) && String(error).includes(`"${step.name}"`))
  return named.find(({ kind, name }) => String(error).includes(`recorded ${kind} "${name}"`)) ?? named[0]
}

const nameOf = (run: Details, step: Step): string => {
  const child = childOf(run, step)
  return child?.key === undefined ? step.name : `${child.name} · ${child.key}`
}
