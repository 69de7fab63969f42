/** Finds runs and actors without the name of their workflow or type. It looks into each name, so its cost follows their number. */
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { textOf } from "@dkv/shards/storage/Layout"
import { folders } from "@dkv/shards/storage/Folders"
import type { Store } from "@dkv/shards/storage/Store"
import type { Failure } from "./Application.ts"
import * as RunQueries from "./runs/RunQueries.ts"
import * as ActorStates from "./ActorStates.ts"
import type { State, Workflow } from "./Views.ts"

export interface Found {
  readonly runs: ReadonlyArray<Workflow>
  readonly states: ReadonlyArray<State>
}

/** `id` is the whole key or execution id of a run, or the id of an actor. */
export const byId = (store: Store, id: string): Effect.Effect<Found, Failure> => {
  const inEach = Effect.fnUntraced(function*<A>(prefix: string, get: (name: string) => Effect.Effect<A, Failure>) {
    const found = yield* Effect.forEach(
      yield* folders(store, prefix),
      (name) => Effect.catchIf(get(textOf(name)), ({ reason }) => reason === "NotFound", () => Effect.undefined),
      { concurrency: Limits.readsMax }
    )
    return found.filter((one) => one !== undefined)
  })
  return Effect.all({
    runs: inEach(store.layout.requestsOfWorkflows, (name) => RunQueries.get(store, { name, id })),
    states: inEach(store.layout.states, (entityType) => ActorStates.get(store, { entityType, entityId: id }))
  })
}
