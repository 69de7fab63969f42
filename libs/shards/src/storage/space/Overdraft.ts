/**
 * Lets a write go beyond the limit of a full store, as far as its rank allows (`Thresholds.ts`). Freeing space takes writes too:
 *
 *     Offers have filled the store. A worker must claim an element before it can remove it, and an operator must store a kill.
 */
import { Overdraft } from "@dkv/client/internal"
import { Context } from "effect"
import type { Store } from "../Store.ts"

/** True in the handler of a queue. Actors, entities and workflows have an address instead. */
export const InWorker: Context.Reference<boolean> = Context.Reference<boolean>("@dkv/actors/InWorker", {
  defaultValue: () => false
})

export const withRank = <A extends Pick<Store, "client">>(store: A, rank: number): A => ({
  ...store,
  client: Overdraft.allow(store.client, rank)
})
