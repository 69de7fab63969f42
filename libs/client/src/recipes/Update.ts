/**
 * Changes a value depending on its present one, as one atomic step. Reads it, and writes only if the key has not
 * changed since.
 */
import { Effect, Option } from "effect"
import type { CallOptions } from "../arguments/CallOptions.ts"
import type { Client } from "../Client.ts"
import { ClientError } from "../ClientError.ts"
import * as Limits from "../Limits.ts"
import type { Bytes } from "../keys/Range.ts"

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
  const read = Effect.map(
    client.get(key, options),
    Option.match({
      onNone: (): Current => ({ value: Option.none(), modRevision: 0 }),
      onSome: ({ modRevision, value }): Current => ({ value: Option.some(value), modRevision })
    })
  )
  let current = yield* read
  for (let attempt = 0; attempt < Limits.updateAttemptsMax; attempt++) {
    const next = yield* change(current)
    if (next === undefined) return undefined
    const swap = yield* client.compareAndSwap(key, current.modRevision, next.value, options)
    if (swap.succeeded) return next.result
    const found = Option.getOrUndefined(swap.current)
    // the reply includes short values only
    if (found !== undefined && Option.isNone(found.value)) current = yield* read
    else current = { value: found?.value ?? Option.none(), modRevision: found?.modRevision ?? 0 }
  }
  return yield* new ClientError({
    reason: "Busy",
    message:
      `others changed the key during each of ${Limits.updateAttemptsMax} attempts; nothing was written, try again later`
  })
})
