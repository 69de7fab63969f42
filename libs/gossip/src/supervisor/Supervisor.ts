/** Runs a member again after each failure of its storage. Damaged data is set aside first. */
import { Monotonic } from "@dkv/base"
import type { Disk } from "@dkv/storage"
import { Cause, Clock, Context, Deferred, Effect, Layer } from "effect"
import type { Scope } from "effect"
import type * as Gossip from "../Gossip.ts"
import * as GossipDirectory from "../GossipDirectory.ts"
import type { Members } from "../members/Members.ts"
import { IsIncomplete } from "../sync/Completeness.ts"
import { Replica } from "../tree/Replica.ts"
import type { WireError } from "../wire/Wire.ts"
import { Current } from "./Current.ts"
import * as Failure from "./Failure.ts"
import * as Limits from "./Limits.ts"
import * as Refill from "./Refill.ts"

export interface Options {
  readonly directory: string
  /** It is built for each run. */
  readonly member: Layer.Layer<Gossip.Services | Members, Failure.RunError, Disk.Disk>
  /** Gets the reason why the member does not run, unless it is the same as before. */
  readonly onFailure: (message: string) => Effect.Effect<void>
}

/** Ends when the member runs, or has failed to start. Only an error of its addresses at this first start is passed on. */
export const start = Effect.fnUntraced(function*(
  { directory, member, onFailure }: Options
): Effect.fn.Return<Current, WireError, Disk.Disk | Scope.Scope> {
  const clock = yield* Clock.Clock
  const current = new Current()
  const started = yield* Deferred.make<void, WireError>()
  const incomplete =
    `the gossip data was damaged or lost. Damaged data is in ${GossipDirectory.quarantinePath(directory)}. ` +
    Refill.notice(directory)
  let reported: string | undefined
  let hasLoggedDamage = false

  const run = Effect.gen(function*() {
    let needsRefill = true
    const services = yield* Effect.provideService(Layer.build(member), IsIncomplete, () => needsRefill)
    needsRefill = yield* GossipDirectory.needsRefill(directory)
    if (needsRefill && !hasLoggedDamage) yield* Effect.logWarning(incomplete)
    reported = undefined
    yield* Effect.acquireRelease(
      current.start(services, needsRefill ? incomplete : undefined),
      () => Effect.sync(() => current.stop("the gossip member has stopped"))
    )
    yield* Deferred.succeed(started, undefined)
    const { stopped } = Context.get(services, Replica)
    if (!needsRefill) return yield* stopped
    yield* Effect.raceFirst(Effect.provideContext(Refill.run(directory), services), stopped)
    needsRefill = false
    current.serve()
    yield* Effect.logInfo("the refill of the gossip data has ended, and this member serves gossip clients again")
    return yield* stopped
  }).pipe(
    Effect.scoped,
    Effect.onError((cause) => Cause.hasDies(cause) ? Effect.logError("gossip has a defect", cause) : Effect.void)
  )

  const report = Effect.fnUntraced(function*(why: string) {
    const message = `the gossip data cannot be used, and gossip tries again by itself: ${why}`
    current.stop(message)
    // The numbers of RocksDB's files change with each attempt.
    const text = why.replaceAll(/\d+/g, "")
    if (text !== reported) yield* onFailure(message)
    reported = text
    yield* Deferred.succeed(started, undefined)
  })

  const setAside = (why: string) =>
    Effect.matchEffect(GossipDirectory.quarantine(directory), {
      onFailure: ({ message }) => report(`it is damaged (${why}), and cannot be moved away (${message})`),
      onSuccess: () => {
        hasLoggedDamage = true
        current.stop(incomplete)
        return Effect.logError(
          `the gossip data is damaged (${why}), and was moved to ${GossipDirectory.quarantinePath(directory)}. ` +
            Refill.notice(directory)
        )
      }
    })

  const supervise = Effect.gen(function*() {
    let pauseMillis = 0
    while (true) {
      const startMillis = Monotonic.millis(clock)
      const cause = yield* Effect.flip(Effect.sandbox(run))
      const error = cause.reasons.find(Cause.isFailReason)?.error
      if (error?._tag === "WireError" && (yield* Deferred.fail(started, error))) return
      const { isDamage, message } = Failure.of(cause)
      yield* isDamage ? setAside(message) : report(message)
      if (Monotonic.millis(clock) - startMillis > Limits.restartMillisMax) pauseMillis = 0
      if (pauseMillis > 0) yield* Deferred.succeed(started, undefined)
      yield* Effect.sleep(pauseMillis)
      pauseMillis = Math.min(Math.max(2 * pauseMillis, Limits.restartMillisMin), Limits.restartMillisMax)
    }
  })

  yield* Effect.forkScoped(supervise)
  yield* Deferred.await(started)
  return current
})
