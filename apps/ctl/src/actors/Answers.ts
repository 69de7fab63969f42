/** What the commands about actors and workflows print. */
import { Phrases } from "@dkv/protocol/internal"
import type { RunQueries, Page, Purging, RunRepairs, StreamQueries, Usage, Views } from "@dkv/runtime/internal/admin"
import type { Answer } from "../Answer.ts"
import * as Table from "../terminal/Table.ts"
import * as Cells from "./Cells.ts"
import * as Notes from "./Notes.ts"
import type { Shown } from "./Printing.ts"

type Columns<A> = Readonly<Record<string, (item: A) => string>>

/** Scripts rely on the order of `columns`. */
const paged = <A>(field: string, columns: Columns<A>, forPeople = columns) => ({ items, next }: Page<A>): Shown => ({
  ...Cells.table(items, columns),
  forPeople: Cells.table(items, forPeople),
  json: { [field]: items, next }
})

export const runners = (items: ReadonlyArray<Views.Runner>): Shown =>
  paged<Views.Runner>("runners", {
    address: ({ address }) => Cells.text(address),
    shards: ({ shards }) => String(shards),
    health: ({ isHealthy, isWaiting }) => isWaiting ? "waiting" : isHealthy ? "healthy" : "unhealthy",
    weight: ({ weight }) => Cells.json(weight),
    groups: ({ groups }) => Cells.text(groups.join(","))
  })({ items })

export const shards = (items: ReadonlyArray<Views.Shard>): Shown =>
  paged<Views.Shard>("shards", {
    shard: ({ name }) => Cells.text(name),
    owner: ({ owner }) => Cells.text(owner ?? "none")
  })({ items })

export const space = (items: ReadonlyArray<Usage.Use>): Shown =>
  paged<Usage.Use>("types", {
    kind: ({ kind }) => kind,
    name: ({ name }) => Cells.text(name),
    size: ({ bytes }) => Phrases.size(bytes)
  })({ items })

const ofActor: Columns<Pick<Views.State, "type" | "id">> = {
  type: ({ type }) => Cells.text(type),
  id: ({ id }) => Cells.text(id)
}

const ofState: Columns<Views.State> = {
  ...ofActor,
  revision: ({ revision }) => String(revision),
  version: ({ version }) => String(version ?? "")
}

const shortState = ({ state }: Views.State): string => Cells.shortJson(state)

export const states = paged<Views.State>(
  "actors",
  { ...ofState, state: shortState },
  { ...ofActor, changed: ({ changedMillis }) => Cells.time(changedMillis), state: shortState }
)

/** The simple format has only the state, as JSON. */
export const state = (view: Views.State): Answer => ({
  ...Cells.table([view], { ...ofState, state: ({ state }) => Cells.json(state) }),
  simple: `${Cells.json(view.state)}\n`,
  json: view
})

const ofMessage: Columns<Views.Message | Views.Stuck> = {
  ...ofActor,
  message: ({ message }) => message,
  name: ({ name }) => Cells.text(name)
}

const payload = (view: { readonly payload: unknown }): string => Cells.shortJson(view.payload)

export const inbox = paged<Views.Message>("messages", {
  ...ofMessage,
  sent: ({ sentMillis }) => Cells.time(sentMillis),
  payload
})

export const timers = paged<Views.Message>("timers", {
  ...ofMessage,
  due: ({ dueMillis }) => Cells.time(dueMillis),
  payload,
  timer: ({ timer = "" }) => Cells.text(timer),
  repeats: ({ cron, everyMillis, timeZone }) =>
    Cells.text(
      cron !== undefined ? `${cron} ${timeZone}` : everyMillis !== undefined ? `every ${everyMillis / 1000}s` : ""
    )
})

export const failed = (page: Page<Views.Failed>): Shown => ({ ...ofFailed(page), notes: Notes.ofFailed(page.items) })

const ofFailed = paged<Views.Failed>("messages", {
  ...ofMessage,
  failed: ({ failedMillis }) => Cells.time(failedMillis),
  payload,
  defect: ({ defect, ticks }) => `${ticks === undefined ? "" : `${ticks} ticks: `}${Cells.shortError(defect)}`
})

export const stuck = (page: Page<Views.Stuck>): Shown => ({ ...ofStuck(page), notes: Notes.ofStuck(page.items) })

const ofStuck = paged<Views.Stuck>("messages", {
  ...ofMessage,
  status: ({ status }) => Cells.text(status),
  age: ({ sinceMillis }) => `${Math.max(0, Math.round((Date.now() - sinceMillis) / 1000))}s`,
  reason: ({ reason }) => Cells.text(reason)
})

const outcome = ({ error, result }: Views.Progress): string =>
  error !== undefined ? Cells.shortError(error) : (result ?? undefined) === undefined ? "" : Cells.shortJson(result)

const ofRun = {
  name: ({ name }) => Cells.text(name),
  id: ({ id }) => Cells.text(id),
  status: ({ status }) => status,
  started: ({ startedMillis }) => Cells.time(startedMillis),
  payload,
  outcome: (run) => outcome(run) || failingStep(run) || awaitedLimit(run),
  key: ({ key = "" }) => Cells.text(key)
} satisfies Columns<Views.Workflow>

/** The key names a run in all commands, so people need no execution id. */
const ofRunForPeople: Columns<Views.Workflow> = {
  name: ofRun.name,
  key: ({ id, key = id }) => Cells.text(key),
  status: ({ failing, isHeld, status }) => [status, failing && "failing", isHeld && "held"].filter(Boolean).join(", "),
  started: ofRun.started,
  payload,
  outcome: ofRun.outcome
}

const failingStep = ({ failing }: Views.Workflow): string =>
  failing === undefined
    ? ""
    : `${Cells.text(failing.step)} has failed ${failing.attempts} times: ${Cells.shortError(failing.error)}`

const awaitedLimit = ({ waitsFor }: Views.Workflow): string =>
  waitsFor === undefined ? "" : `waits for limit ${Cells.text(waitsFor)}`

const labels = (run: Views.Workflow): string =>
  Object.entries(run.labels ?? {}).map(([name, value]) => Cells.text(`${name}=${value}`)).join(", ")

/** Without labels, the key stays the last column, where scripts expect it. */
export const workflows = (page: Page<Views.Workflow>): Shown => {
  const more = page.items.some((run) => run.labels !== undefined) && { labels }
  const shown = paged<Views.Workflow>("workflows", { ...ofRun, ...more }, { ...ofRunForPeople, ...more })(page)
  return { ...shown, notes: Notes.ofHeld(page.items) }
}

export const holds = (items: ReadonlyArray<Views.Hold>): Shown =>
  paged<Views.Hold>("holds", {
    name: ({ name }) => name === undefined ? "--all" : Cells.text(name),
    since: ({ sinceMillis }) => Cells.time(sinceMillis),
    by: ({ isRestore }) => isRestore ? "restore" : "hold"
  })({ items })

export const streams = (items: ReadonlyArray<StreamQueries.Kept>): Shown =>
  paged<StreamQueries.Kept>("streams", {
    name: ({ name }) => Cells.text(name),
    entries: ({ entries }) => String(entries)
  })({ items })

export const counts = (items: ReadonlyArray<RunQueries.Count>): Shown => ({
  notes: [...Notes.ofCounts(items), ...Notes.ofHeld(items)],
  ...paged<RunQueries.Count>("counts", {
    name: ({ name }) => Cells.text(name),
    status: ({ status }) => status,
    count: ({ count }) => String(count)
  })({ items })
})

/** The workflow is the first row, and its steps follow. */
export const workflow = (details: RunQueries.Details): Shown => {
  const notes = (step: Views.Step): string => joined(step.kind === "workflow" ? notesOfRun(details) : notesOfStep(step))
  const table = Cells.table<Views.Step>([{ ...details, kind: "workflow" }, ...details.steps], { ...ofStep, notes })
  const rounds = details.earlierRounds?.flatMap(linesOfRound) ?? []
  return {
    ...table,
    forPeople: table,
    json: details,
    notes: [...rounds, ...Notes.ofRun(details), ...Notes.ofHeld([details])]
  }
}

const ofStep: Columns<Views.Step> = {
  kind: ({ kind }) => Cells.text(kind),
  name: ({ name }) => Cells.text(name),
  status: ({ status }) => status,
  started: ({ startedMillis }) => Cells.time(startedMillis),
  stopped: ({ stoppedMillis }) => Cells.time(stoppedMillis),
  // The reason for a stop names its remedy, so it is not shortened.
  outcome: (step) =>
    isDue(step)
      ? `due ${Cells.time(step.dueMillis)}`
      : step.status === "blocked" || step.status === "paused"
      ? Cells.error(step.error)
      : outcome(step)
}

const linesOfRound = (round: NonNullable<RunQueries.Details["earlierRounds"]>[number]): Array<string> => {
  const { head, rows } = Cells.table(round.steps, { ...ofStep, notes: (step) => joined(notesOfStep(step)) })
  const title = `round ${round.number}${round.isAbridged === true ? " (abridged)" : ""}`
  return [
    "",
    `${title} had the payload ${payload(round)}, and has ended at ${Cells.time(round.stoppedMillis)}:`,
    ...Table.columns(head, rows).map((line) => `  ${line}`)
  ]
}

const joined = (notes: ReadonlyArray<unknown>): string => notes.filter(Boolean).join("; ")

const isDue = ({ dueMillis, status }: Views.Step): boolean => status === "running" && dueMillis !== undefined

const notesOfRun = ({ key, parents, round, streams = [], unread, waits, ...run }: RunQueries.Details) => [
  key !== undefined && `key ${Cells.text(key)}`,
  round &&
  `round ${round.number}${
    round.startedMillis === undefined ? "" : `, first step at ${Cells.time(round.startedMillis)}`
  }`,
  run.isHeld && "held",
  failingStep(run),
  run.labels && `labels ${labels(run)}`,
  firstOf(waits.filter(({ isWorking }) => isWorking), ({ kind, name }) => `works on ${kind} ${name}`),
  firstOf(
    waits.filter(({ isWorking, kind }) => !isWorking && kind !== "limit"),
    ({ kind, name, startedMillis }) => `waits for ${kind} ${name} since ${Cells.time(startedMillis)}`
  ),
  awaitedLimit(run),
  unread && `${unread.count} unread: ${Cells.text([...new Set(unread.first.map(({ name }) => name))].join(", "))}`,
  ...streams.map(({ entries, name }) => `stream ${Cells.text(name)} (${entries})`),
  firstOf(parents, ({ id, name }) => `parent ${name}/${id}`)
]

const notesOfStep = (step: Views.Step) => [
  step.isWorking && "working",
  (step.value ?? null) !== null && `value ${Cells.shortJson(step.value)}`,
  step.failedAttempts && `${step.failedAttempts} failed attempt${step.failedAttempts === 1 ? "" : "s"}`,
  isDue(step) && outcome(step),
  step.limit !== undefined && `limit ${Cells.text(step.limit)}`
]

const firstOf = <A>([first, ...others]: ReadonlyArray<A>, textOf: (item: A) => string): string =>
  first === undefined ? "" : Cells.text(textOf(first)) + (others.length > 0 ? `, and ${others.length} more` : "")

export const repaired = (json: RunRepairs.Repaired): Answer => ({
  simple: `${json.runs}\n`,
  json,
  head: ["runs", "refused"],
  rows: [[String(json.runs), String(json.refused)]]
})

export const done = (): Answer => ({ simple: "OK\n", json: { done: true }, head: ["result"], rows: [["OK"]] })

export const count = (messages: number): Answer => ({
  ...Cells.table([messages], { messages: String }),
  json: { messages }
})

export const purged = (json: Purging.Purged): Answer => ({
  simple: "OK\n",
  json,
  head: ["had state", "messages", "results"],
  rows: [[json.hadState ? "yes" : "no", String(json.messages), String(json.results)]]
})
