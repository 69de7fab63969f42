/** What a program exposes, with a JSON Schema (draft 2020-12) for each value. Runners publish it below `exposed/`. */
import { Schema } from "effect"

const { Array: List, Boolean, Finite, optionalKey, String, Struct, Unknown } = Schema

const Described = Schema.Record(String, Unknown)

const Call = Struct({ name: String, payload: Described, success: Described, error: Described })

const streams = optionalKey(List(Struct({ name: String, value: Described })))

const Actor = Struct({
  name: String,
  calls: List(Call),
  streams,
  state: optionalKey(Struct({ schema: Described, version: Finite, initial: optionalKey(Unknown) }))
})

const Workflow = Struct({
  ...Call.fields,
  events: List(Struct({ name: String, payload: Described, repeats: optionalKey(Boolean) })),
  /** What a start may do with a run that has its key. */
  ifExists: optionalKey(List(String)),
  streams
})

export const Catalog = Struct({ actors: List(Actor), workflows: List(Workflow) })

export type Described = typeof Described.Type
export type Call = typeof Call.Type
export type Actor = typeof Actor.Type
export type Workflow = typeof Workflow.Type
export type Catalog = typeof Catalog.Type

/** All names of these catalogs. Each has the schemas of the first catalog that has it. */
export const merge = (all: ReadonlyArray<Catalog>): Catalog => ({
  actors: byName(all.flatMap(({ actors }) => actors)).map((same) => ({
    ...same.find(({ state }) => state !== undefined) ?? same[0]!,
    calls: firsts(same.flatMap(({ calls }) => calls)),
    ...streamsOf(same)
  })),
  workflows: byName(all.flatMap(({ workflows }) => workflows)).map((same) => ({
    ...same[0]!,
    events: firsts(same.flatMap(({ events }) => events)),
    ...streamsOf(same)
  }))
})

/** A part of a catalog. `name` is that of a call, an event or a stream. */
export interface Wanted {
  readonly kind: "call" | "send" | "state" | "start" | "emit" | "check" | "stream"
  readonly type: string
  readonly name?: string | undefined
  /** The options of a start. */
  readonly ifExists?: string | undefined
  readonly event?: { readonly name: string } | undefined
}

export const isOfWorkflow = ({ kind }: Wanted): boolean => ["start", "emit", "check"].includes(kind)

/** Undefined if the catalog has it. Otherwise a message with the names that it has. */
export const lackOf = ({ actors, workflows }: Catalog, wanted: Wanted): string | undefined => {
  const { kind, name = "", type } = wanted
  if (kind === "stream") {
    const all = [...actors, ...workflows]
    return lacks("actor or workflow", all, type) ??
      lacks("stream", streamsOf(all.filter((one) => one.name === type)).streams ?? [], name, `streams of ${type}`)
  }
  if (isOfWorkflow({ kind, type })) {
    return lacks("workflow", workflows, type) ??
      (kind === "start"
        ? lackOfStart(named(workflows, type)!, wanted)
        : lacks("event", named(workflows, type)!.events, name))
  }
  const actor = named(actors, type)
  if (actor === undefined) return lacks("actor", actors, type)
  if (kind !== "state") return lacks("call", actor.calls, name)
  return actor.state === undefined ? `the state of ${type} is not exposed` : undefined
}

/** A start with an event may begin a run anew too. */
const lackOfStart = (
  { events, ifExists: allowed = [] }: Workflow,
  { event, ifExists, type }: Wanted
): string | undefined => {
  const other = [ifExists, event && "rerun"].find((one) => one !== undefined && !allowed.includes(one))
  if (other !== undefined) {
    return `a start may not ${other} a run of ${type}: expose it as { workflow, ifExists: ["${other}"] }`
  }
  return event && lacks("event that repeats", events.filter(({ repeats }) => repeats), event.name)
}

export const repeats = ({ workflows }: Catalog, { name = "", type }: Pick<Wanted, "name" | "type">): boolean =>
  named(named(workflows, type)?.events ?? [], name)?.repeats === true

const streamsOf = (all: ReadonlyArray<Pick<Actor, "streams">>): Pick<Actor, "streams"> => {
  const streams = firsts(all.flatMap(({ streams = [] }) => streams))
  return streams.length === 0 ? {} : { streams }
}

interface Named {
  readonly name: string
}

export const named = <A extends Named>(all: ReadonlyArray<A>, name: string): A | undefined =>
  all.find((one) => one.name === name)

const lacks = (what: string, all: ReadonlyArray<Named>, name: string, option = "expose"): string | undefined =>
  named(all, name) !== undefined ?
    undefined :
    `no ${what} "${name}" is exposed: ${
      all.length === 0 ? `add it to ${option} in the program` : `give one of ${all.map((one) => one.name).join(", ")}`
    }`

const byName = <A extends Named>(all: ReadonlyArray<A>): Array<Array<A>> => [
  ...Map.groupBy(all, ({ name }) => name).values()
]

const firsts = <A extends Named>(all: ReadonlyArray<A>): Array<A> => byName(all).map((same) => same[0]!)
