/**
 * Loads the rows of keys into the cache while raft still replicates the command, or confirms the leader for the read,
 * that needs them. Otherwise a single caller would wait for one after the other.
 */
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import type { Scope } from "effect"
import * as Limits from "../Limits.ts"
import type { Store } from "./Store.ts"

/** Begins to load the rows of the keys, unless they are too many. */
export const make = (store: Store, scope: Scope.Scope): (keys: ReadonlyArray<string>) => Effect.Effect<void> => {
  let running = 0
  const begun = Effect.sync(() => void running++)
  const ended = Effect.sync(() => void running--)
  return (keys) =>
    Effect.suspend(() => {
      if (store.rows.index.isComplete) return Effect.void
      if (running >= Limits.prefetchLoadsMax || keys.length > Limits.prefetchKeysMax) return Effect.void
      const loading = load(store, keys.filter((key) => key.length <= Limits.keyBytesMax))
      if (loading === undefined) return Effect.void
      // A failure comes again when the rows are needed.
      const counted = Effect.acquireUseRelease(begun, () => Effect.ignore(loading), () => ended)
      return Effect.asVoid(Effect.forkIn(counted, scope, { startImmediately: true }))
    })
}

/** Completes when the rows are loaded. Undefined if all are in memory. */
const load = (
  store: Store,
  keys: ReadonlyArray<string>
): Effect.Effect<void, StateMachine.StateMachineError> | undefined => {
  const { rows } = store
  const names = keys.filter((key) => !rows.index.pageOf(key).isLoaded && rows.find(key) === undefined)
  if (names.length === 0 || store.replacing || store.failure !== undefined) return undefined
  return store.reading(Effect.gen(function*() {
    const remember = rows.cacheSince(rows.behind.confirmed)
    for (const [at, row] of (yield* rows.stored(names)).entries()) remember(names[at]!, row)
  }))
}
