/** The stored states of actors. To read them starts no actor. */
import { Client } from "@dkv/client"
import { Effect, Option } from "effect"
import type { Stored } from "@dkv/shards/storage/encoding/State"
import { type Entity, textOf } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"
import { AdminError } from "./AdminError.ts"
import { decodeOption, type Failure } from "./Application.ts"
import * as AdminKeys from "./AdminKeys.ts"
import * as Pages from "./Pages.ts"
import type { State } from "./Views.ts"

/** The actors that have a state, by type and id. */
export const list = (
  store: Store,
  entityType: string | undefined,
  paging: Pages.Paging
): Effect.Effect<Pages.Page<State>, Failure> => {
  const all = store.layout.states
  return Pages.list(Pages.range(store, all + AdminKeys.startOf({ entityType })), paging, (key) => {
    const [type = "", id = ""] = key.slice(all.length).split("/").map(textOf)
    return Effect.map(Pages.read(store, key), (stored) => stored && viewOf({ entityType: type, entityId: id }, stored))
  })
}

export const get = Effect.fnUntraced(function*(store: Store, entity: Entity): Effect.fn.Return<State, Failure> {
  const stored = yield* Pages.read(store, store.layout.state(entity))
  if (stored !== undefined) return viewOf(entity, stored)
  return yield* AdminError.of("NotFound", `${entity.entityType} "${entity.entityId}" has no stored state`)
})

const viewOf = ({ entityId: id, entityType: type }: Entity, stored: Client.KeyValue): State => {
  const found = Option.getOrUndefined(decodeOption<Stored | null>(stored))
  const { at, state, version } = typeof found?.version === "number"
    ? found
    : { at: undefined, version: null, state: Client.text(stored.value) }
  return { type, id, revision: stored.modRevision, ...typeof at === "number" && { changedMillis: at }, version, state }
}
