/** Reads of the history for watches. They see no part of a revision, and no part of a snapshot. */
import { Effect } from "effect"
import type { Failure } from "../format/StoreFailure.ts"
import type { WatchedStore } from "./WatchedStore.ts"

/** Runs `read`, and again if a snapshot or a delete in slices has begun meanwhile. */
export const read: <A>(store: WatchedStore, read: Effect.Effect<A, Failure>) => Effect.Effect<A, Failure> = Effect
  .fnUntraced(function*(store, read) {
    const { watches } = store
    while (true) {
      while (store.replacing) yield* store.readable.await
      yield* store.check
      const { replacements } = store
      // The last slices of a delete may still wait for the storage.
      if (watches.storedReplacements !== replacements) yield* store.settled
      watches.storedReplacements = replacements
      const result = yield* read
      if (!store.replacing && store.replacements === replacements) return result
    }
  })
