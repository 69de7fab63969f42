/** Sends an event to a run. In a body, that is a step. */
import { Clock, Effect } from "effect"
import type { ClusterError } from "effect/cluster"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull, persistently } from "@dkv/shards/base/Retries"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Reserve } from "@dkv/shards/storage/space/Reserve"
import * as Changes from "@dkv/shards/storage/Changes"
import type { Address } from "@dkv/shards/storage/Layout"
import type { StepOfRun } from "@dkv/shards/storage/Records"
import { type Body } from "../body/Body.ts"
import { type Job, repeaterOf, Within } from "../body/Task.ts"
import * as Format from "../journal/Format.ts"
import * as EventQueue from "../journal/EventQueue.ts"
import * as RunRequests from "../journal/RunRequests.ts"
import { Later, match, once } from "./ActorSteps.ts"
import * as OriginalPayload from "./OriginalPayload.ts"
import * as WaitSteps from "./WaitSteps.ts"
import * as SingleEvents from "../journal/SingleEvents.ts"

export interface Parts extends RunRequests.Access {
  readonly reserve: Reserve
  /** Limits the warnings of a caller's fiber. */
  readonly withWarnings: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>
}

/** Effect's engine has no option for an idempotency key, so `Workflows.emit` adds it to the definition. */
export interface Definition extends WaitSteps.Event {
  readonly idempotencyKey?: string | undefined
}

/** An event that repeats may die with `ActorError`. A send that is interrupted by a close may still have been stored. */
export const send = Effect.fnUntraced(
  function*(parts: Parts, address: Address, definition: Definition, { exit, name }: Format.Event) {
    const { executionId, workflowName } = Format.referenceOf(address)
    const { idempotencyKey } = definition
    const repeats = WaitSteps.repeats(definition)
    const signal = (warns: boolean) =>
      persistently("send an event to a workflow")(
        Effect.withFiber((fiber) =>
          RunRequests.signal(
            parts,
            address,
            { name, exit, idempotencyKey, step: repeaterOf(fiber) },
            address,
            warns
          )
        )
      )
    // Effect's `DurableDeferred.done` cannot fail. Nor may a handler or a step, which would be tried again in vain.
    const mayRefuse = "idempotencyKey" in definition && (yield* Changes.current) === undefined &&
      repeaterOf(yield* Effect.fiber) === undefined
    const single = Effect.flatMap(
      SingleEvents.send(parts, address, { name, exit, idempotencyKey }),
      (refused) => refused === undefined ? Effect.void : Effect.die(errorOf(refused))
    )
    const sent = repeats ? queue(parts, address, { name, exit, idempotencyKey }) : Effect.asVoid(signal(true))
    yield* match(() => mayRefuse && !repeats ? single : parts.withWarnings(Effect.asVoid(sent)), (body, fiber) => {
      if (repeats || body.instance.executionId !== executionId || body.instance.workflow._tag !== workflowName) {
        const step = emitNameOf(body, `${workflowName}/${executionId}/${name}`)
        return once(
          body,
          { name: step, digest: OriginalPayload.digest(fiber, exit) },
          sent,
          "transactional"
        )
      }
      const isRace = Format.isRace(name)
      return Effect.andThen(
        once(body, { name, isAlwaysWanted: true }, isRace ? signal(false) : sent, "plain"),
        isRace ? Effect.asVoid(WaitSteps.event(body, { ...definition, name }, { isOwn: true })) : Effect.void
      )
    })
  }
)

const errorOf = (cause: EventQueue.Refused): ActorError =>
  new ActorError({ message: cause.message, reason: cause.reason, cause })

const queue = (parts: Parts, address: Address, sent: EventQueue.Sent): Effect.Effect<Later | void> =>
  store(parts, address, `the event "${sent.name}"`, sent, (step) => EventQueue.send(parts, address, { ...sent, step }))

/** Runs a write that may be refused. In a body, it returns `Later` for a receiver that is behind. */
export const store = Effect.fnUntraced(function*(
  parts: Parts,
  address: Address,
  title: string,
  value: unknown,
  write: (step: StepOfRun | undefined) => Effect.Effect<void, EventQueue.Refused | ClusterError.PersistenceError>
): Effect.fn.Return<Later | void> {
  const job = yield* Within
  const transaction = yield* Changes.current
  const refuse = (message: string, cause?: Error): Effect.Effect<never> =>
    Effect.die(new ActorError({ message, cause }))
  const isOfBody = job?.step.request.kind === "send"
  if (transaction === undefined && !isOfBody && !(yield* parts.reserve.forNewWork(2 * JSON.stringify(value).length))) {
    return yield* refuse(`${title} was not stored: ${yield* parts.reserve.explain}`)
  }
  return yield* Effect.catchTags(write(repeaterOf(yield* Effect.fiber)), {
    Refused: (cause): Effect.Effect<Later | void> => {
      if (cause.reason === "Full" && isOfBody) return later(job, cause.message)
      // A handler or a step would be tried again in vain.
      return cause.reason === "Ended" && (transaction ?? job) !== undefined
        ? Effect.logWarning(`${cause.message}. Its execution id is ${address.entityId}`)
        : Effect.die(errorOf(cause))
    },
    PersistenceError: (cause) =>
      refuse(`${title} ${isFull(cause.cause) ? "was not" : "may or may not be"} stored: ${cause.message}`, cause)
  })
})

/** A body waits for a receiver that is behind. It looks again after as long as it has waited, up to a minute. */
const later = Effect.fnUntraced(function*({ state, step }: Job, why: string): Effect.fn.Return<Later> {
  const now = yield* Clock.currentTimeMillis
  const millis = Math.min(Math.max(now - step.entry.startedAt, Limits.attemptPauseMillis), Limits.stepPauseMillisMax)
  yield* Warnings.warn(why, `${Format.titleOf(state.journal.start!)} waits, because ${why}`)
  return new Later(now + millis)
})

/** Each event to another run is a step of its own. Released journals have the first one with a name under that name alone. */
const emitNameOf = (body: Body, plain: string): string => {
  const { isUndoing, journal } = body.state
  const numbered = body.numbered("send", plain)
  const entry = journal.entries.get(`send/${plain}`)
  const isFirst = numbered.endsWith(plain) || numbered.endsWith(`${plain}#1`)
  return isFirst && entry !== undefined && (entry.isUndo === true) === isUndoing ? plain : numbered
}
