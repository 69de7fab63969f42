/**
 * Finds a message whose handler ends its process. After a crash, the first message of each actor is a _suspect_. It has a mark in
 * the store while it runs, so the next owner knows how many processes have died with it. With each death it runs beside fewer
 * suspects, and in the end alone. Two deaths alone set it aside.
 *
 * Other handlers can be held back only for a few seconds. A later death may be theirs, so it counts less.
 */
import { Deferred, Effect, Fiber, Option, Semaphore } from "effect"
import { titleOf } from "../encoding/Message.ts"
import * as Limits from "../Limits.ts"
import { persistently } from "../Retries.ts"
import type { Store } from "../store/Store.ts"
import type { Job, Sent } from "./Job.ts"

export interface Suspects<Actor> {
  /** Waits until a suspect may run, and sets its `leave`. Or it sets its `verdict`. */
  readonly admit: (job: Sent) => Effect.Effect<void>
  /** Whether another message runs alone. The actor is then woken later. */
  readonly holdsBack: (job: Job, actor: Actor) => boolean
  /** A message that calls another actor cannot stay alone. */
  readonly letOthersRun: (job: Job) => void
}

export interface Surroundings<Actor> {
  readonly fork: (effect: Effect.Effect<unknown>) => Fiber.Fiber<unknown>
  readonly now: () => number
  readonly wake: (actor: Actor) => void
}

/** How many suspects run together, by the deaths in their marks. */
const together = [16_384, 32, 1, 1]
const permits = together[0]!
const lateDeath = 0.25

export const make = <Actor>({ client, layout }: Store, { fork, now, wake }: Surroundings<Actor>): Suspects<Actor> => {
  const places = Semaphore.makeUnsafe(permits)
  const held = new Set<Actor>()
  /** By message. A further attempt waits until the mark of the last one is gone, or it would count that as a death. */
  const guards = new Map<string, Fiber.Fiber<unknown>>()
  let alone: Job | undefined
  const repeated = persistently("mark a message after a crash")
  const letOthersRun = (job: Job): void => {
    if (alone !== job) return
    alone = undefined
    held.forEach(wake)
    held.clear()
  }

  /** Keeps the mark of a suspect until it has `left`. One fiber does all its writes, so they stay in order. */
  const guard = Effect.fnUntraced(function*(job: Sent, admitted: Effect.Effect<unknown>, left: Effect.Effect<boolean>) {
    const { address, requestId } = job.entry.record.envelope
    const [key, title] = [layout.suspect(requestId), titleOf(address, job.message)]
    const deaths = Number(Option.getOrUndefined(yield* repeated(client.getString(key)))) || 0
    const mark = (count: number): Effect.Effect<unknown> =>
      count === 0 ? repeated(client.delete(key)) : repeated(client.put(key, String(count), { ttl: Limits.markMillis }))
    const unmark = Effect.flatMap(left, (hasCommitted) => mark(hasCommitted ? 0 : deaths))
    const leavesWithin = (millis: number) => Effect.map(Effect.timeoutOption(left, millis), Option.isSome)
    const others = together[Math.floor(deaths)]
    if (others === undefined) {
      const why = `runners have died again and again while they handled ${title}, also when it ran alone`
      job.verdict = { defect: new Error(`${why}: its handler seems to end the process`) }
      return yield* Effect.all([Effect.logError(`${why}, so the message ${requestId} is set aside`), admitted, unmark])
    }
    const run = Effect.gen(function*() {
      if (job.leave === undefined) return true
      if (others === 1) alone = job
      if (others === 1) {
        yield* Effect.logWarning(`several runners have died while they handled ${title}, so it runs alone now`)
      }
      yield* Effect.andThen(mark(deaths + 1), admitted)
      if (others === 1) {
        yield* Effect.andThen(
          (yield* leavesWithin(Limits.aloneMillis)) ? unmark : mark(deaths + lateDeath),
          Effect.sync(() => letOthersRun(job))
        )
      }
      // The next suspect may end the process, so the mark goes before the place.
      return (yield* leavesWithin(Limits.suspectMillis)) && (yield* Effect.as(unmark, true))
    })
    if (!(yield* places.withPermits(permits / others)(run))) yield* unmark
  })

  const admit = (job: Sent): Effect.Effect<void> =>
    Effect.suspend(() => {
      const [admitted, left] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<boolean>()]
      const { trouble } = job
      job.trouble ??= { status: "retrying", reason: "its runner has died, so it waits for its turn", since: now() }
      job.leave = (hasCommitted) => {
        job.leave = undefined
        Deferred.doneUnsafe(left, Effect.succeed(hasCommitted))
      }
      const { key } = job.entry
      const earlier = guards.has(key) ? Fiber.await(guards.get(key)!) : Effect.void
      const fiber = fork(
        Effect.andThen(earlier, guard(job, Deferred.succeed(admitted, undefined), Deferred.await(left)))
      )
      guards.set(key, fiber)
      fiber.addObserver(() => guards.get(key) === fiber && guards.delete(key))
      return Effect.map(Deferred.await(admitted), () => void (job.trouble = trouble))
    })

  return {
    admit,
    letOthersRun,
    holdsBack: (job, actor) => alone !== undefined && alone !== job && held.add(actor).size > 0
  }
}
