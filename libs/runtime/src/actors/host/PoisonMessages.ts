/**
 * Finds a message whose handler ends its process. After a crash, the first message of each actor is a _suspect_. It has a mark in
 * the store while it runs, so the next owner knows how many processes have died with it. With each death it runs beside fewer
 * suspects, and in the end alone. After two deaths alone it gets no further attempt.
 *
 * A suspect that works for long gives up its turn, and keeps its mark. A later death may be that of another, so it counts less.
 *
 * A bug ends the process with each message of its handler. Each that has died alone is a _conviction_ of that
 * handler. After a few, its suspects get no further attempt, once a runner has died with their marks.
 *
 * A run that was working is a suspect too, until its next step ends or it waits. It holds back only other suspects.
 */
import { Deferred, Effect, Fiber, Option, Semaphore } from "effect"
import { titleOf } from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import type { Store } from "@dkv/shards/storage/Store"
import type { Job, Sent } from "./Job.ts"

/** While a message runs alone after crashes, no other handler starts for this time. */
const aloneMillis = 5000

/** A suspect with one more death begins so much earlier. So the search goes deep first, and needs fewer crashes. */
const headStartMillis = 1000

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
  /** It names the handler or the workflow, and then an id in quotes. */
  readonly title: string
  /** Completed after the attempt, with whether it has committed. */
  readonly left: Deferred.Deferred<boolean>
}

export interface Surroundings<Actor> {
  readonly fork: (effect: Effect.Effect<unknown>) => Fiber.Fiber<unknown>
  readonly now: () => number
  readonly wake: (actor: Actor) => void
}

/** How many suspects run together, by the deaths in their marks, and how long each keeps the next ones waiting. */
const permits = 16_384
const ofMessages = { levels: [permits, 32, 1, 1], turnMillis: 60_000 }
const ofRuns = { levels: [permits, 512, 16, 1, 1], turnMillis: 10_000 }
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
  /** The suspects that have died before, and wait for those with more deaths. */
  let aboutToBegin = 0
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
      const handler = title.split(` "`)[0]!
      const convictions = layout.convictions(handler)
      const deaths = Number(Option.getOrUndefined(yield* repeated(client.getString(key)))) || 0
      const mark = (count: number): Effect.Effect<unknown> =>
        count === 0
          ? repeated(client.delete(key))
          : repeated(client.put(key, String(count), { ttl: Limits.markMillis }))
      const unmark = Effect.flatMap(left, (hasCommitted) => mark(hasCommitted ? 0 : deaths))
      const leavesWithin = (millis: number) => Effect.map(Effect.timeoutOption(left, millis), Option.isSome)
      const { levels, turnMillis } = job === undefined ? ofRuns : ofMessages
      const level = Math.floor(deaths)
      const others = levels[level]
      const letOthersBegin = RuntimeClock.unskipped(Effect.sleep((levels.length - level) * headStartMillis))
      if (levels[level - 1] === 1) {
        yield* repeated(client.put(convictions + suspect.requestId, "", { ttl: Limits.convictionMillis }))
      }
      if (others === undefined) {
        const why = `runners have died again and again while they handled ${title}, also when it ran alone`
        return yield* Effect.andThen(Deferred.succeed(verdict, why), unmark)
      }
      /** Returns whether the mark is gone. */
      const run = Effect.gen(function*() {
        if (Deferred.isDoneUnsafe(suspect.left)) return true
        if (level > 0 && (yield* repeated(client.count({ prefix: convictions }))) >= Limits.convictionsMax) {
          const why = `a runner has died while it handled ${title}, and ${handler} has ended several runners before`
          return yield* Effect.as(Deferred.succeed(verdict, why), false)
        }
        if (others === 1) {
          alone = job
          yield* Effect.logWarning(`several runners have died while they handled ${title}, so it runs alone now`)
        }
        yield* mark(deaths + 1)
        // A handler that ends the process at once would leave most of its messages without a mark, crash after crash.
        if (level === 0 && aboutToBegin > 0) yield* letOthersBegin
        yield* Deferred.succeed(verdict, undefined)
        const isAlone = job !== undefined && others === 1
        const hasLeft = yield* leavesWithin(isAlone ? aloneMillis : turnMillis)
        // The next suspect may end the process, so the mark changes before the place is free.
        yield* hasLeft ? unmark : mark(deaths + lateDeath)
        letOthersRun(job)
        return hasLeft || (isAlone && (yield* leavesWithin(turnMillis)) && (yield* Effect.as(unmark, true)))
      })
      if (level > 0) {
        aboutToBegin++
        yield* letOthersBegin
        aboutToBegin--
      }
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
