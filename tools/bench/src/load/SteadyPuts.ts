/** The rate of puts of many callers, for rows that compare it with and without something else. */
import type { Client, ClientError } from "@dkv/client"
import { Clock, Effect } from "effect"
import { warmupCallers, warmupMillis } from "../Limits.ts"
import { keyOf, value } from "./Workload.ts"

/** The first seconds after a rest are slower, so the count begins after a warm-up. */
export const perSecond: (
  client: Client.Client["Service"],
  seconds: number,
  warmupTimeMillis?: number
) => Effect.Effect<number, ClientError> = Effect.fnUntraced(
  function*(client, seconds, warmupTimeMillis = warmupMillis.get) {
    const clock = yield* Clock.Clock
    const begin = clock.currentTimeMillisUnsafe() + warmupTimeMillis
    const end = begin + seconds * 1000
    let puts = 0
    let counted = 0
    const caller = Effect.whileLoop({
      while: () => clock.currentTimeMillisUnsafe() < end,
      body: () => client.put(keyOf(puts++), value),
      step: () => {
        if (clock.currentTimeMillisUnsafe() >= begin) counted++
      }
    })
    yield* Effect.replicateEffect(caller, warmupCallers, { concurrency: "unbounded", discard: true })
    return counted / seconds
  }
)
