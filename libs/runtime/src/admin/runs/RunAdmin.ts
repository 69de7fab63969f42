/** Lets a program manage runs as an operator does. `Workflows` exports it. */
import type { ClientError } from "@dkv/client"
import { Effect } from "effect"
import { Actors } from "../../actors/ActorsService.ts"
import { AdminError } from "../AdminError.ts"
import * as RunHolds from "./RunHolds.ts"
import * as RunQueries from "./RunQueries.ts"
import type { Page, Paging } from "../Pages.ts"
import * as RunRepairs from "./RunRepairs.ts"
import type { Hold, Workflow } from "../Views.ts"
import { mistyped } from "@dkv/shards/base/OptionChecks"

export type { Hold, Status, Step, Workflow as Run } from "../Views.ts"
export type { Count, Details, Filter, ShowOptions } from "./RunQueries.ts"
export type { Action, Repaired } from "./RunRepairs.ts"

/** An `AdminError` has the `reason` `NotFound`, `Invalid`, or `Refused` if the state of the run does not allow the action. */
type Operation<A> = Effect.Effect<A, AdminError | ClientError, Actors>

/** A workflow, or its name. */
type Named = string | { readonly _tag: string }

/** Lists runs, the newest first. */
export const list = (options: RunQueries.Filter & Paging = {}): Operation<Page<Workflow>> =>
  Effect.andThen(checkFields(options), Actors.use(({ store }) => RunQueries.list(store, options, options)))

/** Counts runs by name and status. */
export const count = (filter: RunQueries.Filter = {}): Operation<Array<RunQueries.Count>> =>
  Effect.andThen(checkFields(filter), Actors.use(({ store }) => RunQueries.count(store, filter)))

/** A run with its steps, its waits, its parents and its children. `id` is its `idempotencyKey`, or its execution id. */
export const show = (
  workflow: Named,
  id: string,
  options: RunQueries.ShowOptions = {}
): Operation<RunQueries.Details> =>
  Actors.use(({ store }) => RunQueries.show(store, { name: nameOf(workflow), id, large: options.large }))

/** Stores an action for a run, such as `{ action: "restart", from: "ship" }`. It does not wait for the run. */
export const repair = (workflow: Named, id: string, action: RunRepairs.Action): Operation<void> =>
  Effect.flatMap(operator, (given) => RunRepairs.one(given, { name: nameOf(workflow), id }, action))

/** The same for all runs of a filter, which needs a name, a status or a label. A restart needs the status. */
export const repairAll = (filter: RunQueries.Filter, action: RunRepairs.Action): Operation<RunRepairs.Repaired> =>
  Effect.flatMap(Effect.andThen(checkFields(filter), operator), (given) => RunRepairs.many(given, filter, action))

/** Stops the runs of a workflow. They accept starts and events, and begin no step. A step that works may end. Returns all holds. */
export const hold = (workflow: Named): Operation<Array<Hold>> => withName(workflow, RunHolds.hold)

/** Ends that hold. An event that was sent meanwhile wins against a timeout that has become due. Returns the holds that are left. */
export const release = (workflow: Named): Operation<Array<Hold>> => withName(workflow, RunHolds.release)

/** Holds the runs of all workflows, and the timers of all actors. */
export const holdAll = (): Operation<Array<Hold>> => Actors.use(({ store }) => RunHolds.hold(store, undefined))

/** Ends the hold of `holdAll`, or that of a restore. The holds of single workflows stay. */
export const releaseAll = (): Operation<Array<Hold>> => Actors.use(({ store }) => RunHolds.release(store, undefined))

/** The holds that have not been released. */
export const holds = (): Operation<Array<Hold>> => Actors.use(({ store }) => RunHolds.list(store))

/** A missing argument must not stand for all workflows. */
const withName = (workflow: Named | undefined, change: typeof RunHolds.hold): Operation<Array<Hold>> => {
  const name: unknown = workflow && nameOf(workflow)
  return typeof name === "string"
    ? Actors.use(({ store }) => change(store, name))
    : Effect.fail(AdminError.of("Invalid", "give a workflow or its name. For all of them, use holdAll or releaseAll"))
}

const fields: Readonly<Record<keyof (RunQueries.Filter & Paging), true>> = {
  name: true,
  status: true,
  statuses: true,
  ids: true,
  labels: true,
  waitsFor: true,
  failing: true,
  sinceMillis: true,
  untilMillis: true,
  limit: true,
  after: true
}

const synonyms = {
  name: /^(?:workflow|type)$/,
  status: /^state$/,
  sinceMillis: /^(?:since|from)$/,
  untilMillis: /^(?:until|before|to)$/
}

/** A filter with a mistyped field would select more runs. */
const checkFields = (filter: object): Effect.Effect<void, AdminError> => {
  const mistake = mistyped("the filter", filter, Object.keys(fields), synonyms)
  return mistake === undefined ? Effect.void : Effect.fail(AdminError.of("Invalid", mistake))
}

const operator = Actors.useSync(({ sender, store }): RunRepairs.Operator => ({ ...store, nextId: sender.nextId }))

const nameOf = (workflow: Named): string => typeof workflow === "string" ? workflow : workflow._tag
