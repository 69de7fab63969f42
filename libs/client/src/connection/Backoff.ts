/** Waits between attempts. Each wait has a random part, so that many clients do not all retry at the same moment. */
import { Effect, Random } from "effect"
import * as Limits from "../Limits.ts"

/** Sleeps between half of `millis` and all of it. */
export const jittered = (millis: number): Effect.Effect<void> =>
  Effect.flatMap(Random.next, (random) => Effect.sleep(Math.ceil(millis * (0.5 + 0.5 * random))))

/** Exponential backoff: the wait begins with `Limits.backoffMinMillis`, and doubles up to `maxMillis`. */
export const exponential = (doublings: number, maxMillis: number = Limits.backoffMaxMillis): Effect.Effect<void> =>
  jittered(Math.min(Limits.backoffMinMillis * 2 ** doublings, maxMillis))
