/**
 * Changes a value depending on its present one, as one atomic step. Reads it, and writes only if the key has not
 * changed since. The key keeps its lease or its time to live.
 */
import { Effect, Option } from "effect"
import type { CallOptions } from "../arguments/CallOptions.ts"
import type { Client } from "../Client.ts"
import { ClientError } from "../ClientError.ts"
import * as Limits from "../Limits.ts"
import type { Bytes } from "../keys/Range.ts"
import * as Transaction from "../keys/Transaction.ts"

/** What a new value is made from. */
export interface Current {
  /** None if there is no such key. */
  readonly value: Option.Option<Uint8Array>
  readonly modRevision: number
}

/** A new value for the key, and the result for the caller after it is written. */
export interface Next<A> {
  readonly value: Bytes
  readonly result: A
}

/**
 * Writes the value that `change` returns, or nothing if that is undefined, and returns its result. `change` runs again
 * if others have changed the key, so it must have no effects that may not be repeated. Fails with `Busy` after
 * `Limits.updateAttemptsMax` attempts.
 */
export const update: <A, E, R>(
  client: Client["Service"],
  key: Bytes,
  change: (current: Current) => Effect.Effect<Next<A> | undefined, E, R>,
  options?: CallOptions
) => Effect.Effect<A | undefined, ClientError | E, R> = Effect.fnUntraced(function*(client, key, change, options) {
  for (let attempt = 0; attempt < Limits.updateAttemptsMax; attempt++) {
    const { lease = 0, modRevision = 0, value } = Option.getOrUndefined(yield* client.get(key, options)) ?? {}
    const next = yield* change({ value: Option.fromUndefinedOr(value), modRevision })
    if (next === undefined) return undefined
    // A store without leases may have no transactions either.
    const { succeeded } = lease === 0
      ? yield* client.compareAndSwap(key, modRevision, next.value, options)
      : yield* client.transact({
        if: [Transaction.modRevision(key, "=", modRevision)],
        then: { put: Transaction.put(key, next.value, { keepLease: true }) }
      }, options)
    if (succeeded) return next.result
  }
  return yield* new ClientError({
    reason: "Busy",
    message:
      `others changed the key during each of ${Limits.updateAttemptsMax} attempts; nothing was written, try again later`
  })
})
