/** Finds runs and actors without the name of their workflow or type. It looks into each name, so its cost follows their number. */
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { textOf, workflowTypes } from "@dkv/shards/storage/Layout"
import { folders } from "@dkv/shards/storage/Folders"
import type { Store } from "@dkv/shards/storage/Store"
import type { Failure } from "./Application.ts"
import * as RunQueries from "./runs/RunQueries.ts"
import * as AdminKeys from "./AdminKeys.ts"
import * as ActorStates from "./ActorStates.ts"
import type { State, Workflow } from "./Views.ts"

export interface Found {
  readonly runs: ReadonlyArray<Workflow>
  readonly states: ReadonlyArray<State>
  /** The actors that have no state, but a message, a timer or a call in trouble. */
  readonly stateless?: ReadonlyArray<{ readonly type: string; readonly id: string }>
}

/** `id` is the whole key or execution id of a run, or the id of an actor. */
export const byId = Effect.fnUntraced(function*(store: Store, id: string): Effect.fn.Return<Found, Failure> {
  const { client, layout } = store
  const inEach = Effect.fnUntraced(function*<A>(prefix: string, get: (name: string) => Effect.Effect<A, Failure>) {
    const found = yield* Effect.forEach(
      yield* folders(store, prefix),
      (name) => Effect.catchIf(get(textOf(name)), ({ reason }) => reason === "NotFound", () => Effect.undefined),
      { concurrency: Limits.readsMax }
    )
    return found.filter((one) => one !== undefined)
  })
  const typesBelow = (prefix: string) =>
    inEach(prefix, (entityType) =>
      Effect.map(
        client.page({ prefix: prefix + AdminKeys.startOf({ entityType, entityId: id }), limit: 1, keysOnly: true }),
        ({ kvs }) => kvs.length === 0 || entityType.startsWith(workflowTypes) ? undefined : entityType
      ))
  const runs = yield* inEach(layout.requestsOfWorkflows, (name) => RunQueries.get(store, { name, id }))
  const states = yield* inEach(layout.states, (entityType) => ActorStates.get(store, { entityType, entityId: id }))
  const types = yield* Effect.forEach(
    [layout.allRequests, layout.notices("blocked"), layout.notices("slow")],
    typesBelow
  )
  const stateless = [...new Set(types.flat())].filter((type) => !states.some((state) => state.type === type))
  return { runs, states, ...stateless.length > 0 && { stateless: stateless.map((type) => ({ type, id })) } }
})
