/**
 * Loads the rows of keys into the cache while raft still replicates the command, or confirms the leader for the read,
 * that needs them. Otherwise a single caller would wait for one after the other.
 */
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import type { Scope } from "effect"
import { lacksInline } from "../format/CurrentRow.ts"
import * as Limits from "../Limits.ts"
import type { Store } from "./Store.ts"

/** A command needs the revisions of its keys, which the index has. A read also needs their values. */
export type Need = "rows" | "values"

/** Begins to load the rows of the keys, unless they are too many. */
export const make = (
  store: Store,
  scope: Scope.Scope,
  need: Need
): (keys: Iterable<string>) => Effect.Effect<void> => {
  let running = 0
  const begun = Effect.sync(() => void running++)
  const ended = Effect.sync(() => void running--)
  return (wanted) =>
    Effect.suspend(() => {
      if (need === "rows" && store.rows.index.isComplete) return Effect.void
      const keys = [...wanted]
      if (running >= Limits.prefetchLoadsMax || keys.length > Limits.prefetchKeysMax) return Effect.void
      const loading = load(store, keys.filter((key) => key.length <= Limits.keyBytesMax), need)
      if (loading === undefined) return Effect.void
      // A failure comes again when the rows are needed.
      const counted = Effect.acquireUseRelease(begun, () => Effect.ignore(loading), () => ended)
      return Effect.asVoid(Effect.forkIn(counted, scope, { startImmediately: true }))
    })
}

/** Completes when the rows are loaded. Undefined if all are in memory. */
const load = (
  store: Store,
  keys: ReadonlyArray<string>,
  need: Need
): Effect.Effect<void, StateMachine.StateMachineError> | undefined => {
  const { rows } = store
  const names = keys.filter((key) => {
    if (need === "rows" && rows.index.pageOf(key).isLoaded) return false
    const row = rows.find(key)
    return row === undefined || (need === "values" && lacksInline(row))
  })
  if (names.length === 0 || store.replacing || store.failure !== undefined) return undefined
  return store.reading(Effect.gen(function*() {
    const remember = rows.cacheSince(rows.behind.confirmed)
    for (const [at, row] of (yield* rows.stored(names)).entries()) remember(names[at]!, row)
  }))
}
