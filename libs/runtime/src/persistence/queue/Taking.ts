/** One `take`: from a claim to its element, and from the exit of the handler to the outcome. */
import type { ClientError } from "@dkv/client"
import { Cause, Clock, Duration, Effect, Exit, Option } from "effect"
import type { Scope } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Limits from "@dkv/shards/base/Limits"
import { untilAnswered } from "@dkv/shards/base/Retries"
import * as Claims from "./Claims.ts"
import * as Keys from "./Keys.ts"
import type { Restore, Worker } from "./Worker.ts"

type Take = PersistedQueue.PersistedQueueStore["Service"]["take"]
type Options = Parameters<Take>[0]
type Taken = Effect.Success<ReturnType<Take>>

export const take = (
  queue: Keys.Queue,
  worker: Worker,
  options: Options
): Effect.Effect<Taken, ClientError, Scope.Scope> =>
  Effect.uninterruptibleMask(Effect.fnUntraced(function*(restore: Restore) {
    const { keys } = queue
    while (true) {
      const claim = yield* worker.next(restore)
      const { place } = claim
      const element = yield* Effect.onError(restore(read(queue, place)), () => worker.release(claim))
      if (element === undefined) yield* worker.settle(claim, {})
      else if (place.attempts >= options.maxAttempts) {
        const at = yield* Clock.currentTimeMillis
        const failure = "no attempt is left: the last worker lost its lease, or maxAttempts was lowered"
        const end = { state: "failed", at, attempts: place.attempts, failure } as const
        yield* worker.settle(claim, Claims.ended(keys, place, element, end))
      } else {
        yield* Effect.addFinalizer((exit) =>
          outcomeOf(keys, place, element, options, exit).pipe(
            Effect.onError(() => worker.release(claim)),
            Effect.flatMap((outcome) => worker.settle(claim, outcome))
          )
        )
        return { id: element.id, attempts: place.attempts + 1, element: element.value }
      }
    }
  }))

/** Undefined if the element was deleted or overwritten by hand, or if another worker has ended it since the claim. */
const read = Effect.fnUntraced(function*({ client, keys }: Keys.Queue, { id }: Keys.Place) {
  const key = keys.element(id)
  const stored = yield* untilAnswered(client.get(key))
  if (Option.isNone(stored)) return undefined
  const element = yield* Effect.catch(
    Keys.decodeElement(key, stored.value.value),
    ({ message }) => Effect.as(Effect.logWarning(`an element is skipped: ${message}`), undefined)
  )
  return element?.end === undefined ? element : undefined
})

const outcomeOf = Effect.fnUntraced(function*(
  keys: Keys.Keys,
  place: Keys.Place,
  element: Keys.Element,
  { maxAttempts, retryDelay }: Options,
  exit: Exit.Exit<unknown, unknown>
): Effect.fn.Return<Claims.Outcome> {
  const [at, attempts] = [yield* Clock.currentTimeMillis, place.attempts + 1]
  if (Exit.isSuccess(exit)) return Claims.ended(keys, place, element, { state: "completed", at, attempts })
  if (Cause.hasInterruptsOnly(exit.cause)) return Claims.returned(keys, place)
  if (attempts < maxAttempts && !PersistedQueue.isDeadLetterCause(exit.cause)) {
    return Claims.returned(keys, { ...place, attempts, dueAt: at + Duration.toMillis(yield* retryDelay(attempts)) })
  }
  const failure = Cause.pretty(exit.cause).slice(0, Limits.queueFailureLengthMax)
  return Claims.ended(keys, place, element, { state: "failed", at, attempts, failure })
})
