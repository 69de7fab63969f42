/** Joins the cluster through a seed, and again whenever that seed is not a live member. */
import { Effect, Random, Result } from "effect"
import * as Names from "../wire/Names.ts"
import { WireError } from "../wire/Wire.ts"
import * as Limits from "./Limits.ts"
import type { Roster } from "./Roster.ts"

/** The seeds without blanks, repeats and the own address. */
export const parse = (seeds: ReadonlyArray<string>, own: string): Effect.Effect<ReadonlySet<string>, WireError> => {
  const others = new Set(seeds.map((seed) => seed.trim()).filter((seed) => seed !== "" && seed !== own))
  const wrong = [own, ...others].find((address) => Names.target(address) === undefined)
  return wrong === undefined
    ? Effect.succeed(others)
    : Effect.fail(new WireError({ message: Names.notAnAddress(wrong) }))
}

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
