/** The part of a form that takes an event. It offers those that the runs wait for, and those that the program exposes. */
import type { JSX } from "preact"
import { useState } from "preact/hooks"
import { useLive } from "../../../api/Live.ts"
import * as Rest from "../../../api/Rest.ts"
import type { Answer, Catalog } from "../../../api/Types.ts"
import * as Limits from "../../../Limits.ts"
import * as Format from "../../../text/Format.ts"
import { Current } from "../../../ui/Current.tsx"
import { Choice, Field, type Values } from "../../../ui/Form.tsx"
import { Notice } from "../../../ui/Parts.tsx"
import { Payload, payloadOf } from "../../../ui/Payload.tsx"

/** The newest runs of a filter. With `next`, there may be more. */
type Survey = Answer<"actors", "workflowEvents">

interface Props {
  readonly catalog: Catalog | undefined
  /** Selects the runs that will get the event. */
  readonly filter: Rest.Query
  /** The names of their workflows. */
  readonly workflows: ReadonlyArray<string>
  readonly initial?: string | undefined
}

/** What a request takes from the form. With a key and without `repeats`, a member would take each event for a repeated one. */
export const fieldsOf = (values: Values, idempotencyKey: string): object => {
  const event = values.event || values.other
  if (event === undefined) throw new Error("the form has not loaded the events yet: wait, and choose one")
  return { event, value: payloadOf(values), repeats: values.repeats === "yes", idempotencyKey }
}

/** The workflows whose runners must check the value. */
export const exposersOf = ({ exposers = "[]" }: Values): ReadonlyArray<string> => JSON.parse(exposers)

/** While the runners are down, a member knows no schema, and would store any value. */
export const requireRunners = async (prefix: string, values: Values): Promise<void> => {
  const exposers = exposersOf(values)
  if (exposers.length === 0) return
  const catalog = await Rest.get<Catalog>("actors/schemas", { prefix })
  const missing = exposers.find((name) => !catalog.workflows.some((workflow) => workflow.name === name))
  if (missing !== undefined) {
    throw new Error(`no runner can check the event for ${missing}: try again when the application is up`)
  }
}

const survey = async (filter: Rest.Query): Promise<Survey> => {
  let all: Survey = { items: [] }
  do {
    const query = { ...filter, after: all.next, limit: Limits.sliceRuns }
    const page = await Rest.get<Survey>("actors/workflow-events", query)
    all = { ...page, items: [...all.items, ...page.items] }
  } while (all.next !== undefined && all.items.length < Limits.surveyedRuns)
  return all
}

/** It reads the runs once, because that is costly. */
export const Event = (props: Props): JSX.Element => (
  <Current live={useLive("events", async (known: Survey | undefined) => known ?? survey(props.filter))}>
    {(runs) => <Fields {...props} runs={runs} />}
  </Current>
)

const Fields = ({ catalog, initial, runs, workflows }: Props & { readonly runs: Survey }): JSX.Element => {
  const exposed = (catalog?.workflows ?? []).filter(({ name }) => workflows.includes(name))
    .flatMap(({ events, name }) => events.map((event) => ({ ...event, workflow: name })))
  const waitingFor = (event: string): number => runs.items.filter(({ awaited }) => awaited.includes(event)).length
  const names = [
    ...new Set([
      ...runs.items.flatMap(({ awaited, repeated }) => [...awaited, ...repeated]),
      ...exposed.map(({ name }) => name)
    ])
  ].sort((one, other) => waitingFor(other) - waitingFor(one))
  const [chosen, choose] = useState(initial !== undefined && names.includes(initial) ? initial : names[0] ?? "")
  const [typed, type] = useState("")
  const event = chosen || typed
  const own = exposed.filter(({ name }) => name === event)
  const isRepeated = own[0] === undefined ? runs.items.some(({ repeated }) => repeated.includes(event)) : own[0].repeats
  const isOneSchema = new Set(own.map(({ payload }) => JSON.stringify(payload))).size === 1
  const unchecked = workflows.filter((name) => !own.some(({ workflow }) => workflow === name))
  return (
    <>
      {names.length > 0 && (
        <Choice
          label="Event"
          name="event"
          initial={chosen}
          options={[...names.map((name) => [name, name] as const), ["", "Another one"]]}
          onChoice={choose}
        />
      )}
      {chosen === "" && <Field label="Name of the event" name="other" onText={type} />}
      {event !== "" && <Waiting count={waitingFor(event)} runs={runs} />}
      {chosen === "" && !isRepeated
        ? <Choice label="It repeats" name="repeats" options={[["", "No"], ["yes", "Yes"]]} />
        : <input type="hidden" name="repeats" value={isRepeated ? "yes" : ""} />}
      <input type="hidden" name="exposers" value={JSON.stringify(own.map(({ workflow }) => workflow))} />
      <Payload key={chosen} label="Value" schema={isOneSchema ? own[0]!.payload : undefined} />
      {unchecked.length > 0 && (
        <small>
          This event is not exposed for{" "}
          {Format.list(unchecked)}, so its value is not checked. One that does not fit blocks the run.
        </small>
      )}
    </>
  )
}

const Waiting = (
  { count, runs: { items, next } }: { readonly count: number; readonly runs: Survey }
): JSX.Element => {
  const all = `${next === undefined ? "" : "the newest "}${Format.count(items.length, "run")}`
  const subject = items.length === 1 && next === undefined
    ? `The run ${count === 0 ? "does not wait" : "waits"}`
    : `${count.toLocaleString("en")} of ${all} ${count === 1 ? "waits" : "wait"}`
  return (
    <Notice tone={count === 0 ? "warning" : "plain"}>
      {subject} for this event. {count < items.length && "A run that does not wait for it keeps it, and does not move."}
    </Notice>
  )
}
