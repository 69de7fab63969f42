/** Writes many keys through a client, with many calls in progress. */
import type { Client } from "@dkv/client"
import { Effect } from "effect"
import { BenchError } from "../../BenchError.ts"
import { fillCallers } from "../../Limits.ts"

/** Key number `number`, for any number of keys. */
export const keyOf = (number: number): string => `key/${String(number).padStart(12, "0")}`

interface Fill {
  readonly keys: number
  readonly puts: number
  readonly value: Uint8Array
  /** The distance from one key to the next. */
  readonly step?: number
  /** Puts at the same time. */
  readonly callers?: number
}

/** Puts the value under the keys from 0 to `keys`, again and again until there were `puts` puts. */
export const fill = (
  client: Client.Client["Service"],
  { callers = fillCallers, keys, puts, step = 1, value }: Fill
): Effect.Effect<void, BenchError> =>
  Effect.suspend(() => {
    let next = 0
    const caller = Effect.whileLoop({
      while: () => next < puts,
      body: () => client.put(keyOf(next++ * step % keys), value, { timeout: "1 minute" }),
      step: () => {}
    })
    return Effect.all(Array.from({ length: callers }, () => caller), { concurrency: "unbounded", discard: true })
  }).pipe(Effect.mapError((cause) => new BenchError({ message: `a put failed: ${cause.message}`, cause })))
