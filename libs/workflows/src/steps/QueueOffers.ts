/**
 * Makes a step of each offer to a `DurableQueue`.
 *
 * `DurableQueue` offers its job at each replay, with an id that an earlier run with the same key has used too. So the offer is a step,
 * and the queue takes an id again whose job has ended. That job may be the run's own, though:
 *
 *     A runner offers a job, and ends before it records that. The next one loads the journal, the worker answers, and the replay offers.
 *
 * A worker stores its answer before it ends its job. So a read after that end shows whose job it was. For the same reason, an
 * open job may have given its answer to the round before. The step then waits for an answer, and looks again at growing intervals.
 */
import { Clock, Context, Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { Store } from "@dkv/shards/storage/Store"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import { Current } from "../body/Body.ts"
import { Within } from "../body/Task.ts"
import { jobPrefix } from "../journal/Format.ts"
import { Later, once } from "./ActorSteps.ts"

/** Each body has it. The queue may be in another cluster. */
export class StoreOfRun extends Context.Service<StoreOfRun, Store>()("@dkv/actors/StoreOfRun") {}

export const offer = <E extends { readonly message: string }>(
  queue: string,
  id: string,
  add: (reopens?: Effect.Effect<boolean>) => Effect.Effect<"open" | void, E>
): Effect.Effect<void, E> =>
  Effect.withFiber((fiber) => {
    const body = fiber.getRef(Current)
    if (body === undefined || !queue.startsWith(jobPrefix)) {
      return Effect.asVoid(add())
    }
    const { context } = fiber
    const { events, start } = body.state.journal
    const name = `${queue}/${id}`
    const unlessAnswered = Effect.suspend(() => {
      if (events.has(name)) return Effect.void
      const answer = StoredRequests.request(
        Context.getUnsafe(context, StoreOfRun),
        start!.envelope.address,
        "deferred",
        name
      )
      return add(Effect.map(persistently("read the answer to a job")(answer), Option.isNone))
    })
    const offered = Effect.gen(function*() {
      if ((yield* persistently("offer to a queue")(unlessAnswered)) !== "open") return undefined
      const now = yield* Clock.currentTimeMillis
      return new Later(now + Math.max(now - (yield* Within)!.step.entry.startedAt, Limits.attemptPauseMillis))
    })
    return once(body, { name, topic: name }, offered, "plain")
  })
