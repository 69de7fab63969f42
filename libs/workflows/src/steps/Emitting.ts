/** Sends an event to a run. In a body, that is a step. */
import * as Exits from "../journal/Exits.ts"
import * as Uploads from "../large/Uploads.ts"
import { Clock, Effect } from "effect"
import type { ClusterError } from "effect/cluster"
import { hash } from "node:crypto"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull, persistently } from "@dkv/shards/base/Retries"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Reserve } from "@dkv/shards/storage/space/Reserve"
import * as Changes from "@dkv/shards/storage/Changes"
import type { Address } from "@dkv/shards/storage/Layout"
import type { StepOfRun } from "@dkv/shards/storage/Records"
import { type Body } from "../body/Body.ts"
import { Around, type Job, repeaterOf, Within } from "../body/Task.ts"
import * as Format from "../journal/Format.ts"
import * as EventQueue from "../requests/EventQueue.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import { Later, match, once } from "./ActorSteps.ts"
import * as OriginalPayload from "./OriginalPayload.ts"
import * as WaitSteps from "./WaitSteps.ts"
import * as SingleEvents from "../requests/SingleEvents.ts"
import * as Undelivered from "../requests/Undelivered.ts"

export interface Parts extends RunRequests.Access {
  readonly reserve: Reserve
  /** Limits the warnings of a caller's fiber. */
  readonly withWarnings: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>
}

/** Effect's engine has no option for an idempotency key, so `Workflows.emit` adds it to the definition. */
export interface Definition extends WaitSteps.Event {
  readonly idempotencyKey?: string | undefined
  readonly runKey?: string
}

/** An event that repeats may die with `ActorError`. A send that is interrupted by a close may still have been stored. */
export const send = Effect.fnUntraced(
  function*(parts: Parts, address: Address, definition: Definition, { exit, name }: Format.Event) {
    const { executionId, workflowName } = Format.referenceOf(address)
    const repeats = WaitSteps.repeats(definition)
    const kind = repeats ? "repeated" : "idempotencyKey" in definition ? "single" : "deferred"
    const sent: Effect.Effect<Later | boolean | void> = kind === "deferred" && Undelivered.isOfEngine(name)
      ? persistently("send an event to a workflow")(RunRequests.signal(parts, address, { name, exit }, address))
      : deliver(parts, { address, kind, name, exit }, definition)
    yield* match(() => parts.withWarnings(Effect.asVoid(sent)), (body, fiber) => {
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
        once(body, { name, isAlwaysWanted: true }, sent, "plain"),
        isRace ? Effect.asVoid(WaitSteps.event(body, { ...definition, name }, { isOwn: true })) : Effect.void
      )
    })
  }
)

const errorOf = (cause: EventQueue.Refused): ActorError =>
  new ActorError({ message: cause.message, reason: cause.reason, cause })

/** If no run can take the event, a caller gets that refusal. Any other sender continues, and the event is listed as failed. */
const deliver = Effect.fnUntraced(
  function*(parts: Parts, given: Undelivered.Event, definition: Definition): Effect.fn.Return<Later | void> {
    const [fiber, transaction] = [yield* Effect.fiber, yield* Changes.current]
    const job = transaction === undefined ? fiber.getRef(Within) ?? fiber.getRef(Around) : undefined
    const key = definition.idempotencyKey ?? (job && derivedKey(job, given))
    const event = { ...given, exit: Exits.packed(given.exit), idempotencyKey: key }
    const { address, exit, idempotencyKey, kind, name } = event
    const step = repeaterOf(fiber)
    const refuse = (refused: EventQueue.Refused): Effect.Effect<void> => {
      // Effect's `DurableDeferred.done` cannot fail. Nor may a handler or a step, which would be tried again in vain.
      if (kind !== "deferred" && (transaction ?? job) === undefined) return Effect.die(errorOf(refused))
      const { key, value } = Undelivered.messageOf(parts, address, definition.runKey, {
        name: "emit",
        input: { ...event, refusal: refused.message },
        key: `${name}/${idempotencyKey ?? parts.nextId()}`,
        step
      })
      const fill = ({ writes }: Changes.Changes): void => void writes.set(key, value)
      const listed = Uploads.before(parts, address, [exit.large], RunRequests.joinOrAttempt(parts, fill))
      return Effect.asVoid(persistently("list an event as failed")(listed))
    }
    if (kind === "repeated") {
      const sent = { name, exit, idempotencyKey, step }
      return yield* store(parts, `the event "${name}"`, given, () =>
        Effect.catchIf(
          EventQueue.send(parts, address, sent),
          (error): error is EventQueue.Refused => error._tag === "Refused" && error.reason === "Ended",
          refuse
        ))
    }
    const refused = yield* SingleEvents.send(parts, { ...event, step }, definition.runKey)
    if (refused !== undefined) yield* refuse(refused)
  }
)

/** How often each attempt has sent each event. */
const counts = new WeakMap<Job, Map<string, number>>()

/** The next attempt of a step gives the same event the same key. So that is neither stored twice, nor refused as its own duplicate. */
const derivedKey = (job: Job, { address, exit, name }: Undelivered.Event): string => {
  const id = hash("sha256", JSON.stringify([job.key, address.entityType, address.entityId, name, exit]), "base64url")
  const own = counts.get(job) ?? new Map<string, number>()
  counts.set(job, own.set(id, (own.get(id) ?? 0) + 1))
  return `dkv:${id.slice(0, 22)}.${own.get(id)}`
}

/** Runs a write that may be refused. In a body, it returns `Later` for a receiver that is behind. */
export const store = Effect.fnUntraced(function*(
  parts: Parts,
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
      return Effect.die(errorOf(cause))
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
