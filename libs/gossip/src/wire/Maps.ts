/** Entries of maps that go away again. */
import { Effect } from "effect"
import type { Scope } from "effect"

/** Sets a key as the newest, and forgets the oldest if there are more than `sizeMax`. */
export const remember = <K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void => {
  map.delete(key)
  if (map.set(key, value).size > sizeMax) map.delete(map.keys().next().value!)
}

/** Sets a handler until the scope closes. A second one for the same key is a defect. */
export const register = <K, H>(
  handlers: Map<K, H>,
  key: K,
  handle: NoInfer<H>
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      if (handlers.has(key)) throw new Error(`"${String(key)}" has a handler already`)
      handlers.set(key, handle)
    }),
    () => Effect.sync(() => handlers.delete(key))
  )
