/**
 * Keeps a reserve of space, because a store that a backlog has filled refuses all other puts. So new messages and runs are refused a little
 * earlier, and the runs that have begun wait a little later (`Thresholds.ts`).
 */
import { Monotonic } from "@dkv/protocol"
import { SpaceLimit } from "@dkv/protocol/internal"
import { Data, Effect, Fiber, FiberSet } from "effect"
import type { Scope } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as Warnings from "../../base/Warnings.ts"
import { InWorker } from "./Overdraft.ts"
import { queueHandlerParts, reserveLeft } from "./Thresholds.ts"
import type { Store } from "../Store.ts"
import * as Usage from "./Usage.ts"
import { type Admit, leaving, type Quota, upTo } from "./Quota.ts"

export const refusal = "the store is full, but for the room that actors need to handle their messages: " +
  "wait for them, shorten a retention, run dkvctl workflows purge, or raise the limit with dkvctl cluster-settings --space-limit. " +
  "dkvctl actors space shows the size of each type"

/** New work was refused, and nothing was stored. */
export class NoRoom extends Data.TaggedError("NoRoom")<{ readonly message: string }> {}

export interface Reserve {
  /** The handler of a queue waits for space instead, because refusals would use up the attempts of its element. */
  readonly forNewWork: Admit
  /** For a handler that sends more than its own message frees. */
  readonly forBacklog: Admit
  /** For the commits of runs. */
  readonly forRuns: Quota
  /** For one run of a runner at a time. */
  readonly forFirstRun: Quota
  /** For the results of the steps that were working when their runner began to stop. */
  readonly forStop: Quota
  /** `refusal`, with the types that take the most space. */
  readonly explain: Effect.Effect<string>
}

export const make = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Reserve, never, Scope.Scope> {
  const ofNewWork = yield* leaving(store, reserveLeft.newWork)
  const forRuns = yield* leaving(store, reserveLeft.begunWork)
  const forFirstRun = yield* leaving(store, reserveLeft.firstRun)
  const forStop = yield* leaving(store, reserveLeft.stop)
  const ofWorkers = yield* upTo(store, (bytesMax) => SpaceLimit.withOverdraft(bytesMax, queueHandlerParts))
  const now = yield* Monotonic.reader
  const fork = yield* FiberSet.makeRuntime<never>()
  const measure = Effect.match(Usage.byType(store), {
    onSuccess: (all) => all.length === 0 ? refusal : `${refusal}. The most room goes to ${Usage.textOfLargest(all)}`,
    onFailure: ({ message }) => `${refusal}. The sizes of the types are unknown: ${message}`
  })
  let measured: { readonly at: number; readonly text: Fiber.Fiber<string> } | undefined
  // A large store takes a while to count, and a refusal must be quick.
  const explain = Effect.suspend(() => {
    if (measured === undefined || now() - measured.at > Limits.usageMillis) {
      measured = { at: now(), text: fork(measure) }
    }
    const duration = Math.max(0, measured.at + Limits.retryMillis - now())
    return measured.text.pollUnsafe() ??
      Effect.timeoutOrElse(Fiber.join(measured.text), { duration, orElse: () => Effect.succeed(refusal) })
  })
  const pause = Effect.andThen(
    Effect.flatMap(explain, (text) => Warnings.warn("no room for queues", `queues wait: ${text}`)),
    Effect.sleep(Limits.fullRetryMillis)
  )
  const forWorker: Admit = (bytes) =>
    Effect.filterOrElse(ofWorkers.admit(bytes), Boolean, () => Effect.andThen(pause, forWorker(bytes)))
  const forNewWork: Admit = (bytes) =>
    Effect.withFiber((fiber) => fiber.getRef(InWorker) ? forWorker(bytes) : ofNewWork.admit(bytes))
  return { forNewWork, forBacklog: forRuns.admit, forRuns, forFirstRun, forStop, explain }
})
