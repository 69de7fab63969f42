/**
 * Finds a message whose handler ends its process. After a crash, the first message of each actor is a _suspect_. It has a mark in
 * the store while it runs, so the next owner knows how many processes have died with it. With each death it runs beside fewer
 * suspects, and in the end alone. After two deaths alone it gets no further attempt.
 *
 * Other handlers can be held back only for a few seconds. A later death may be theirs, so it counts less.
 *
 * A workflow that was running is a suspect too, until its next step ends. Steps are often slow, so it is also cleared after a short
 * time. It holds back only other suspects.
 */
import { Deferred, Effect, Fiber, Option, Semaphore } from "effect"
import { titleOf } from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { Store } from "@dkv/shards/storage/Store"
import type { Job, Sent } from "./Job.ts"

/** A workflow that has run this long after a crash does not count as its cause. */
const suspectRunMillis = 2000

/** While a message runs alone after crashes, no other handler starts for the first time, and no other suspect for the second. */
const aloneMillis = 5000
const suspectMillis = 60_000

export interface PoisonMessages<Actor> {
  /** Waits until a suspect may run, and sets its `leave`. Or it sets its `verdict`. */
  readonly admit: (job: Sent) => Effect.Effect<void>
  /** Waits until a suspected workflow may run. Returns the reason if it must not. */
  readonly admitRun: (suspect: Suspect) => Effect.Effect<string | undefined>
  /** Whether another message runs alone. The actor is then woken later. */
  readonly holdsBack: (job: Job, actor: Actor) => boolean
  /** A message that calls another actor cannot stay alone. */
  readonly letOthersRun: (job: Job) => void
}

export interface Suspect {
  readonly requestId: string
  readonly title: string
  /** Completed after the attempt, with whether it has committed. */
  readonly left: Deferred.Deferred<boolean>
}

export interface Surroundings<Actor> {
  readonly fork: (effect: Effect.Effect<unknown>) => Fiber.Fiber<unknown>
  readonly now: () => number
  readonly wake: (actor: Actor) => void
}

/** How many suspects run together, by the deaths in their marks. */
const together = [16_384, 32, 1, 1]
const runsTogether = [16_384, 512, 16, 1, 1]
const permits = together[0]!
const lateDeath = 0.25

export const make = <Actor>(
  { client, layout }: Store,
  { fork, now, wake }: Surroundings<Actor>
): PoisonMessages<Actor> => {
  const places = Semaphore.makeUnsafe(permits)
  const held = new Set<Actor>()
  /** By message. A further attempt waits until the mark of the last one is gone, or it would count that as a death. */
  const guards = new Map<string, Fiber.Fiber<unknown>>()
  let alone: Job | undefined
  const repeated = persistently("mark a message after a crash")
  const letOthersRun = (job: Job | undefined): void => {
    if (alone !== job) return
    alone = undefined
    held.forEach(wake)
    held.clear()
  }

  /** Keeps the mark of a suspect until it has `left`. One fiber does all its writes, so they stay in order. */
  const guard = Effect.fnUntraced(
    function*(suspect: Suspect, verdict: Deferred.Deferred<string | undefined>, job?: Sent) {
      const [{ title }, key, left] = [suspect, layout.suspect(suspect.requestId), Deferred.await(suspect.left)]
      const deaths = Number(Option.getOrUndefined(yield* repeated(client.getString(key)))) || 0
      const mark = (count: number): Effect.Effect<unknown> =>
        count === 0
          ? repeated(client.delete(key))
          : repeated(client.put(key, String(count), { ttl: Limits.markMillis }))
      const unmark = Effect.flatMap(left, (hasCommitted) => mark(hasCommitted ? 0 : deaths))
      const leavesWithin = (millis: number) => Effect.map(Effect.timeoutOption(left, millis), Option.isSome)
      const others = (job === undefined ? runsTogether : together)[Math.floor(deaths)]
      if (others === undefined) {
        const why = `runners have died again and again while they handled ${title}, also when it ran alone`
        return yield* Effect.andThen(Deferred.succeed(verdict, why), unmark)
      }
      const run = Effect.gen(function*() {
        if (Deferred.isDoneUnsafe(suspect.left)) return true
        if (others === 1) alone = job
        if (others === 1) {
          yield* Effect.logWarning(`several runners have died while they handled ${title}, so it runs alone now`)
        }
        yield* Effect.andThen(mark(deaths + 1), Deferred.succeed(verdict, undefined))
        if (job === undefined) {
          yield* Effect.andThen(leavesWithin(suspectRunMillis), Deferred.succeed(suspect.left, true))
        } else if (others === 1) {
          yield* Effect.andThen(
            (yield* leavesWithin(aloneMillis)) ? unmark : mark(deaths + lateDeath),
            Effect.sync(() => letOthersRun(job))
          )
        }
        // The next suspect may end the process, so the mark goes before the place.
        return (yield* leavesWithin(suspectMillis)) && (yield* Effect.as(unmark, true))
      })
      if (!(yield* places.withPermits(permits / others)(run))) yield* unmark
    }
  )

  const enter = (suspect: Suspect, job?: Sent): Effect.Effect<string | undefined> => Effect.suspend(() => {
    const [{ requestId }, verdict] = [suspect, Deferred.makeUnsafe<string | undefined>()]
    const earlier = guards.has(requestId) ? Fiber.await(guards.get(requestId)!) : Effect.void
    const fiber = fork(Effect.andThen(earlier, guard(suspect, verdict, job)))
    guards.set(requestId, fiber)
    fiber.addObserver(() => guards.get(requestId) === fiber && guards.delete(requestId))
    return Deferred.await(verdict)
  })

  const admit = (job: Sent): Effect.Effect<void> =>
    Effect.suspend(() => {
      const [{ address, requestId }, left] = [job.entry.record.envelope, Deferred.makeUnsafe<boolean>()]
      const { stall } = job
      job.stall ??= { status: "retrying", reason: "its runner has died, so it waits for its turn", since: now() }
      job.leave = (hasCommitted) => {
        job.leave = undefined
        Deferred.doneUnsafe(left, Effect.succeed(hasCommitted))
      }
      return Effect.flatMap(enter({ requestId, title: titleOf(address, job.message), left }, job), (why) => {
        job.stall = stall
        if (why === undefined) return Effect.void
        job.verdict = { defect: new Error(`${why}: its handler seems to end the process`) }
        return Effect.logError(`${why}, so the message ${requestId} gets no further attempt`)
      })
    })

  return {
    admit,
    admitRun: enter,
    letOthersRun,
    holdsBack: (job, actor) => alone !== undefined && alone !== job && held.add(actor).size > 0
  }
}
