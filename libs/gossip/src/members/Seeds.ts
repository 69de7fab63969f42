/** Joins the cluster through a seed, and again whenever that seed is not a live member. */
import { Effect, Random, Result } from "effect"
import type { WireError } from "../wire/Wire.ts"
import * as Limits from "./Limits.ts"
import type { Roster } from "./Roster.ts"

/** `join` exchanges lists with the seed, and returns its name. */
export const follow: (seed: string, join: Effect.Effect<string, WireError>, roster: Roster) => Effect.Effect<never> =
  Effect.fnUntraced(function*(seed, join, roster) {
    let pauseMillis = Limits.roundMillis
    let reported: string | undefined
    while (true) {
      const result = yield* Effect.result(join)
      const jitter = yield* Random.nextBetween(0.5, 1)
      if (Result.isSuccess(result)) {
        reported = undefined
        const isJoined = () => roster.count > 1 && roster.get(result.success)?.state === "alive"
        for (
          let waited = 0;
          waited < jitter * Limits.seedRefreshMillis && isJoined();
          waited += Limits.seedRetryMillisMax
        ) {
          yield* Effect.sleep(Limits.seedRetryMillisMax)
          pauseMillis = Limits.roundMillis
        }
      } else if (reported !== result.failure.message) {
        reported = result.failure.message
        yield* Effect.logWarning(`The gossip seed ${seed} will be tried again. ${reported}`)
      }
      yield* Effect.sleep(jitter * pauseMillis)
      pauseMillis = Math.min(2 * pauseMillis, Limits.seedRetryMillisMax)
    }
  })
