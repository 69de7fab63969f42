/**
 * Keeps retention going on a full store. Retention is a singleton, which needs a lease and the lock of a shard. A store without
 * an overdraft refuses both, but still takes deletes. So each runner whose write is refused removes what is due, also while it starts.
 */
import type { ClientError } from "@dkv/client"
import { Effect, FiberHandle, Latch } from "effect"
import type { Scope } from "effect"
import * as Limits from "../../base/Limits.ts"
import { clockOf, type Store } from "../Store.ts"
import * as Warnings from "../../base/Warnings.ts"

export interface Relief {
  /** The same store. A transaction that it refuses for lack of space starts a removal in the background. */
  readonly store: Store
  /** Waits for the end of a removal that has begun. */
  readonly idle: Effect.Effect<void>
}

/** A process that only calls has no `removeDue`, and removes nothing. */
export const relieve = Effect.fnUntraced(function*(
  store: Store,
  removeDue: ((now: number) => Effect.Effect<number, Error>) | undefined
): Effect.fn.Return<Relief, never, Scope.Scope> {
  if (removeDue === undefined) return { store, idle: Effect.void }
  const idle = Latch.makeUnsafe(true)
  // The removal must not have the fence or the transaction of the handler whose write was refused.
  const fork = yield* FiberHandle.makeRuntime<never>()
  const removal = (now: number) =>
    removeDue(now).pipe(
      Effect.flatMap((count) =>
        count === 0 ? Effect.void : Effect.logInfo(
          `the store is full, so this runner has removed ${count} finished messages and workflows. ` +
            "Their space is free after the next compaction"
        )
      ),
      // The next refusal starts another attempt.
      Effect.catch(({ message }) =>
        Warnings.warn(
          "a removal in a full store",
          `the store is full, and finished messages could not be removed: ${message}`
        )
      ),
      Effect.ensuring(idle.open)
    )
  const round = Effect.sync((yield* clockOf(store)).forRemovals).pipe(
    Effect.tap(idle.close),
    Effect.flatMap(removal),
    Effect.andThen(Effect.sleep(Limits.fullSweepMillis))
  )
  const onFailure = ({ detail }: ClientError): Effect.Effect<void> =>
    Effect.sync(() => void (detail === "NoSpace" && fork(round, { onlyIfMissing: true })))
  const { client } = store
  const transact: typeof client.transact = (transaction, options) =>
    Effect.tapError(client.transact(transaction, options), onFailure)
  return { store: { ...store, client: { ...client, transact } }, idle: idle.await }
})
