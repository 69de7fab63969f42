/**
 * Finds a message whose handler ends its process. After a crash, the first message of each actor is a _suspect_. It gets a mark in
 * the store while it runs, so the next owner knows how many processes have died with it. With each death it runs beside fewer
 * suspects, and in the end alone. Only deaths that it has had alone set it aside.
 */
import { Effect, Option, Semaphore } from "effect"
import { titleOf } from "../actor/Message.ts"
import * as Limits from "../Limits.ts"
import { persistently } from "../Retries.ts"
import type { Store } from "../store/Store.ts"
import type { Sent } from "./Job.ts"

export interface Suspects {
  /** Waits until a suspect may run, and sets its `leave`. Or it sets its `verdict`. */
  readonly admit: (job: Sent) => Effect.Effect<void>
}

/** How many suspects run together, by the deaths in their marks. */
const together = [4096, 32, 1, 1]
const permits = together[0]!

export const make = ({ client, layout }: Store, fork: (effect: Effect.Effect<unknown>) => void): Suspects => {
  const places = Semaphore.makeUnsafe(permits)
  const repeated = persistently("mark a message after a crash")
  const mark = (key: string, deaths: number): Effect.Effect<unknown> =>
    deaths === 0 ? repeated(client.delete(key)) : repeated(client.put(key, String(deaths), { ttl: Limits.markMillis }))

  const admit = Effect.fnUntraced(function*(job: Sent) {
    const { address, requestId } = job.entry.record.envelope
    const key = layout.suspect(requestId)
    const deaths = Number(Option.getOrUndefined(yield* repeated(client.getString(key)))) || 0
    const story = `${deaths + 1} runners have died while they handled ${titleOf(address, job.message)}`
    const weight = deaths < together.length ? permits / together[deaths]! : 0
    yield* Effect.uninterruptibleMask((restore) =>
      Effect.map(restore(places.take(weight)), () => {
        job.leave = (hasEnded) => {
          job.leave = undefined
          // The next suspect may end the process, so the mark goes first.
          fork(Effect.andThen(mark(key, hasEnded ? 0 : deaths), places.release(weight)))
        }
      })
    )
    if (weight === 0) {
      job.verdict = { defect: new Error(`${story}: its handler seems to end the process`) }
      return yield* Effect.logError(`${story}, so the message ${requestId} is set aside`)
    }
    if (weight === permits) yield* Effect.logWarning(`${story}, so it runs alone now`)
    yield* mark(key, deaths + 1)
  })
  return { admit }
}
