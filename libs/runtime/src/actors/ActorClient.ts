/** The client of actors: calls that wait for their answer, messages that do not, and timers. */
import type { ClientError } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Clock, Context, Data, Effect, Option, Schema, Stream, Tracer } from "effect"
import type { Duration } from "effect"
import { EntityId } from "effect/cluster"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import {
  type Answer,
  conflictOf,
  type Message,
  type Outcome,
  tag,
  type Timer,
  titleOf,
  type Trace
} from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import * as CallSites from "@dkv/shards/base/CallSites"
import { IdempotencyError } from "@dkv/shards/base/errors/IdempotencyError"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import * as Fingerprint from "./Fingerprint.ts"
import { payloadError } from "@dkv/shards/base/errors/PayloadError"
import { millisOf } from "@dkv/shards/base/time/Durations"
import { isFull, untilAnswered } from "@dkv/shards/base/Retries"
import * as NamedTimers from "@dkv/shards/delivery/outbox/NamedTimers"
import type { Outgoing } from "@dkv/shards/delivery/outbox/Sender"
import type { Lost } from "./calls/Channel.ts"
import * as DerivedKeys from "./DerivedKeys.ts"
import { resultKeysOf } from "./host/Job.ts"
import * as KeyedResults from "./host/KeyedResults.ts"
import { Actors, type Parts } from "./ActorsService.ts"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Address, type Entity, mailboxOf } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import { repeaterOf, Within } from "@dkv/workflows/body/Task"
import * as ActorSteps from "@dkv/workflows/steps/ActorSteps"
import * as OriginalPayload from "@dkv/workflows/steps/OriginalPayload"
import { CallingUser } from "@dkv/shards/base/CallingUser"
import * as Spans from "@dkv/shards/base/Spans"
import * as Dates from "@dkv/shards/base/time/Dates"

export interface CallOptions {
  /** Of all calls and sends to one actor with this key, only the first runs. A repeat gets its result, and another call or payload is refused. */
  readonly idempotencyKey?: string | undefined
  /**
   * Within a step or a handler that is tried again: whether the call runs in each attempt, or takes effect once. Without it, the call
   * takes effect once, but a retry pauses after two different calls that have changed one actor.
   */
  readonly onRetry?: "repeat" | "skip" | undefined
  /** Default 30 seconds. */
  readonly timeout?: Duration.Input | undefined
}

export interface SendOptions extends Pick<CallOptions, "idempotencyKey" | "onRetry"> {
  /** The message is delivered after this time. It waits in the store, and takes no memory. A negative time counts as 0. */
  readonly delay?: Duration.Input | undefined
}

export interface Target {
  readonly entityType: string
  readonly entityId: string
  readonly group: string
  readonly codecs: Codecs.CallCodecs
  /** The fingerprint of a message with a key. By default it is that of the payload. With null it has none. */
  readonly fingerprint?: string | null | undefined
  /** A delayed message is a timer of the actor. */
  readonly isTimer?: true
}

/** The idempotency key has the result of a message with another fingerprint. */
export class KeyIsUsed extends Data.TaggedError("KeyIsUsed")<{ readonly message: string }> {}

/** For a program, that is a defect: no repeat can mend it. */
export const dieOfUsedKey = <A, E, R>(effect: Effect.Effect<A, E | KeyIsUsed, R>): Effect.Effect<A, E, R> =>
  Effect.catch(effect, (error) =>
    error instanceof KeyIsUsed
      ? Effect.withFiber((fiber) => {
        const line = CallSites.lineOf(fiber.getRef(Fingerprint.Written)?.place ?? {})
        return Effect.die(new IdempotencyError(line === undefined ? error.message : `${line}: ${error.message}`))
      })
      : Effect.fail(error))

export const call = (
  target: Target,
  payload: unknown,
  options: CallOptions = {}
): Effect.Effect<unknown, unknown, Actors> =>
  ActorSteps.match(
    () => traced(target, "call", (trace) => callTraced(target, payload, options, trace)),
    (body, fiber) =>
      ActorSteps.call(
        body,
        outgoingOf(target, OriginalPayload.digest(fiber, payload)),
        target.codecs.rpc,
        options.timeout !== undefined,
        // The journal compares the payload of a step, so its key needs no fingerprint.
        (key) =>
          options.idempotencyKey === undefined
            ? call({ ...target, fingerprint: null }, payload, { timeout: options.timeout, idempotencyKey: key })
            : dieOfUsedKey(call(target, payload, options))
      )
  )

const outgoingOf = (
  { codecs: { rpc }, entityId, entityType }: Target,
  digest: string | undefined
): ActorSteps.Outgoing => ({
  name: `${entityType}/${entityId}/${rpc._tag}`,

  digest
})

const callTraced = Effect.fnUntraced(function*(target: Target, payload: unknown, options: CallOptions, trace?: Trace) {
  const parts = yield* Actors
  const timeoutMillis = options.timeout === undefined ? Limits.callMillis : yield* millis("timeout", options.timeout)
  const deadline = (yield* Monotonic.now) + timeoutMillis
  const attempt = options.idempotencyKey === undefined ? yield* DerivedKeys.current : undefined
  const message = yield* messageOf(target, payload, options, attempt)
  const changes = yield* Changes.current
  const handler = changes?.handler
  const isOwn = handler?.address.entityId === target.entityId && handler.address.entityType === target.entityType
  // Another fiber of the handler may outlast it, and then gets its answer.
  if (isOwn && handler.fiber === (yield* Effect.fiber)) {
    return yield* Effect.die(new Error(`${titleOf(target, message)} cannot run: ${ownCall}`))
  }
  const late = (why: string): ActorError => {
    const outage = parts.session.trouble()
    const cause = outage !== undefined
      ? `the cluster has no majority, or this process cannot reach it: ${outage}`
      : isOwn && changes!.isOpen
      ? ownCall
      : why
    return failure(target, new Error(`it has no result after ${timeoutMillis} ms: ${cause}`))
  }
  handler?.onCall()
  // The call must not show a state that may still be rolled back.
  if (handler !== undefined) yield* handler.settled
  if (changes === undefined && parts.sentTo.size > 0 && !(yield* afterSends(parts, target, timeoutMillis))) {
    return yield* late(
      "a message that this process has sent to the actor before is not handled yet: see dkvctl actors blocked, and slow"
    )
  }
  const address = addressOf(parts, target)
  const ask = (message: Message) => parts.router.call({ address, message, trace, deadline })
  const answer = yield* attempt === undefined
    ? ask(message)
    : attempt.withKey(target, message, choiceOf(parts, options), ask, hasCommitted)
  if ("wait" in answer) return yield* late(answer.wait)
  if ("refused" in answer) {
    return yield* new ActorError({ message: `${titleOf(target, message)} was refused: ${answer.refused}` })
  }
  if ("lost" in answer) return yield* failure(target, new Error(answer.lost))
  if ("defect" in answer) {
    const defect = Codecs.decodeDefect(answer.defect)
    return yield* Effect.die(answer.isMistake === true ? asMistake(defect as Error) : defect)
  }
  const conflict = conflictOf(target, message, answer)
  if (conflict !== undefined) return yield* new KeyIsUsed({ message: conflict })
  const value = yield* Effect.orDie(target.codecs[answer.isError === true ? "error" : "success"].decode(answer.output))
  return answer.isError === true ? yield* Effect.fail(value) : value
})

/** An error loses its class on the way. */
const asMistake = ({ message, name, stack = "" }: Error): Mistake =>
  Object.assign(name === "IdempotencyError" ? new IdempotencyError(message) : new Mistake(message), { stack })

/** An answer without `of` is that of a call that has changed nothing. */
const hasCommitted = (answer: Answer | Lost, { fingerprint }: Message): boolean | undefined =>
  "lost" in answer ? undefined : "of" in answer && answer.of?.fingerprint === fingerprint

const choiceOf = ({ sender: { nextId } }: Parts, { onRetry }: CallOptions) => ({ nextId, onRetry })

export const ownCall = "a handler calls its own actor, which handles one message at a time: use send, or a function"

/** Waits until the last message of this process has left the inbox of the actor, or that is paused. Returns false at the timeout. */
const afterSends = (parts: Parts, target: Target, timeoutMillis: number): Effect.Effect<boolean, ActorError> => {
  const { sentTo, store: { client } } = parts
  const name = nameOf(target)
  const last = sentTo.get(name)
  if (last === undefined) return Effect.succeed(true)
  return Stream.runDrain(Stream.takeUntil(client.follow({ key: last.key }), ({ size }) => size === 0)).pipe(
    Effect.map(() => sentTo.get(name) === last && sentTo.delete(name)),
    Effect.raceFirst(untilPaused(parts.store, mailboxOf(last.key), Limits.attemptPauseMillis)),
    untilAnswered,
    Effect.mapError((cause) => failure(target, cause)),
    Effect.timeoutOption(timeoutMillis),
    Effect.map(Option.isSome)
  )
}

/** A message has usually left its inbox before the first look. */
const untilPaused = (store: Store, mailbox: string, millis: number): Effect.Effect<void, ClientError> =>
  Effect.flatMap(
    Effect.delay(store.client.page({ prefix: mailbox, sortBy: "createRevision", limit: 1 }), millis),
    ({ kvs: [first] }) =>
      first !== undefined && Records.decodePending(first)?.paused !== undefined
        ? Effect.void
        : untilPaused(store, mailbox, Limits.tickMillis)
  )

/** Whether the actor has no message waiting, at this revision or a later one. It needs no leader if its member has that revision. */
export const hasEmptyInbox = (
  parts: Parts,
  target: Omit<Target, "codecs">,
  revision: number
): Effect.Effect<boolean, ClientError> => {
  const { client, layout } = parts.store
  const range = { prefix: layout.mailbox(addressOf(parts, target)), limit: 1, keysOnly: true }
  return client.page({ ...range, consistency: "stale" }).pipe(
    Effect.flatMap((page) => page.revision >= revision ? Effect.succeed(page) : client.page(range)),
    Effect.map(({ kvs }) => kvs.length === 0)
  )
}

export const send = (
  target: Target,
  payload: unknown,
  options: SendOptions = {}
): Effect.Effect<void, ActorError | KeyIsUsed, Actors> =>
  ActorSteps.match(
    () => traced(target, "send", (trace) => sendTraced(target, payload, options, trace)),
    (body, fiber) =>
      ActorSteps.send(body, outgoingOf(target, OriginalPayload.digest(fiber, payload)), send(target, payload, options))
  )

const sendTraced = Effect.fnUntraced(function*(target: Target, payload: unknown, options: SendOptions, trace?: Trace) {
  const parts = yield* Actors
  const delayMillis = options.delay === undefined ? 0 : yield* delayOf(options.delay)
  const deliverAt = delayMillis === 0 ? undefined : Math.ceil((yield* Clock.currentTimeMillis) + delayMillis)
  const transaction = yield* Changes.current
  // A message that is part of a commit is sent once without a key.
  const attempt = options.idempotencyKey === undefined && transaction === undefined
    ? yield* DerivedKeys.current
    : undefined
  const given = yield* messageOf(target, payload, options, attempt)
  const message: Message = target.isTimer === true && deliverAt !== undefined ? { ...given, isTimer: true } : given
  const outgoing = { address: addressOf(parts, target), message, trace, deliverAt }
  if (transaction === undefined) {
    const store = (message: Message) => sendAlone(parts, target, { ...outgoing, message })
    return yield* attempt === undefined
      ? store(message)
      : attempt.withKey(target, message, choiceOf(parts, options), store, () => true)
  }
  if (transaction.handler !== undefined) transaction.handler.hasSent = true
  if ((yield* Within)?.step.request.kind === "send") return writeInOrder(parts, transaction, outgoing)
  const { requestId } = parts.sender.write(transaction, outgoing)
  transaction.handler?.timersSinceClear?.add(parts.store.layout.request({ requestId, address: outgoing.address, tag }))
})

/** Adds a message to a commit, and notes it for `afterSends`. */
const writeInOrder = ({ sender, sentTo }: Parts, changes: Changes.Changes, outgoing: Outgoing): void => {
  const { key } = sender.write(changes, outgoing)
  changes.onCommit.push((revision) => {
    const name = nameOf(outgoing.address)
    if (outgoing.deliverAt !== undefined || revision < (sentTo.get(name)?.revision ?? 0)) return
    sentTo.delete(name)
    sentTo.set(name, { key, revision })
    if (sentTo.size > Limits.sentActorsMax) sentTo.delete(sentTo.keys().next().value!)
  })
}

/**
 * Stores a message in a commit of its own. The first use of a key costs no read. A conflict with a message that still waits shows only
 * at the actor, which lists the later one as failed.
 */
const sendAlone = Effect.fnUntraced(function*(parts: Parts, target: Target, outgoing: Outgoing) {
  const { commits, sender: { reserve }, store: { client, layout } } = parts
  const { address, message } = outgoing
  const own = new Changes.Changes()
  writeInOrder(parts, own, outgoing)
  if (!(yield* reserve.forNewWork(own.size.bytes))) {
    return yield* new ActorError({ message: `${titleOf(target, message)} was not stored: ${yield* reserve.explain}` })
  }
  const orFailure = Effect.mapError((cause: Error) => failure(target, cause))
  const commitWithout = (keys: ReadonlyArray<string>) =>
    orFailure(commits.attempt((changes) => {
      for (const key of keys) changes.expected.set(key, 0)
      own.moveTo(changes)
    }))
  const resultKeys = resultKeysOf(layout, address, outgoing)
  if (yield* commitWithout(resultKeys)) return
  const result = KeyedResults.resultOf(
    message,
    (yield* orFailure(client.getMany(resultKeys))).kvs.map(Option.getOrUndefined)
  )
  const conflict = result && conflictOf(address, message, JSON.parse(result) as Outcome)
  if (conflict !== undefined) return yield* new KeyIsUsed({ message: conflict })
  yield* commitWithout([])
})

/** When a timer is due first, and how it repeats. */
export type Plan = (now: number) => Effect.Effect<{ readonly timer: Timer; readonly deliverAt: number }>

export const setTimer = Effect.fnUntraced(function*(target: Target, payload: unknown, plan: Plan) {
  const parts = yield* Actors
  const { deliverAt, timer } = yield* plan(yield* Clock.currentTimeMillis)
  const message = { ...yield* messageOf(target, payload, {}), timer }
  yield* NamedTimers.set(parts.sender, yield* inHandler, {
    address: addressOf(parts, target),
    message,
    deliverAt: Math.ceil(deliverAt)
  })
})

export const cancelTimer = Effect.fnUntraced(function*(address: Address, name: string) {
  yield* NamedTimers.cancel((yield* Actors).sender, yield* inHandler, address, name)
})

const inHandler: Effect.Effect<Changes.Changes> = Effect.flatMap(
  Changes.current,
  (changes) =>
    changes === undefined
      ? Effect.die(new Error("a timer is part of a commit: set or cancel it before the handler ends"))
      : Effect.succeed(changes)
)

export const delayOf = (input: Duration.Input): Effect.Effect<number> =>
  Effect.flatMap(millis("delay", input, -Infinity), (delay) =>
    delay > Limits.delayMillisMax
      ? Effect.die(new Error(`the delay is ${delay} ms, and the limit is ${Limits.delayMillisMax}`))
      : Effect.flatMap(Clock.currentTimeMillis, (now) =>
        typeof input === "number" && Dates.isTimestamp(input, now)
          ? Effect.die(new Error(`the delay ${input} is a date, and would last for decades: subtract the present time`))
          : Effect.succeed(Math.max(0, delay))))

export const dateOf = (name: string, input: unknown): Effect.Effect<number> =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.orDie(Effect.fromResult(Dates.millisOf(name, input, now))))

export const millis = (name: string, input: Duration.Input, least?: number): Effect.Effect<number> =>
  Effect.orDie(Effect.fromResult(millisOf(name, input, least)))

/** Without a tracer and a parent, nothing could see the span. */
const traced = <A, E, R>(
  { entityType }: Target,
  way: string,
  run: (trace?: Trace) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) =>
    fiber.getRef(Tracer.Tracer) === Tracer.nativeTracer &&
      Context.getOrUndefined(fiber.context, Tracer.ParentSpan) === undefined
      ? run()
      : Effect.useSpan(
        `${entityType}/${way}`,
        { kind: "client" },
        (span) => run(Context.get(span.annotations, Tracer.DisablePropagation) ? undefined : Spans.traceOf(span))
      )
  )

const nameOf = ({ entityId, entityType }: Entity): string => `${entityType.length}:${entityType}${entityId}`

const addressOf = ({ sharding }: Parts, { entityId, entityType, group }: Omit<Target, "codecs">): Address => ({
  shardId: { group, id: sharding.getShardId(EntityId.make(entityId), group).id },
  entityType,
  entityId
})

/** Within an `attempt`, it has a fingerprint, from which its key is derived. */
const messageOf = (
  target: Target,
  payload: unknown,
  { idempotencyKey: key, onRetry }: CallOptions,
  attempt?: DerivedKeys.Attempt
): Effect.Effect<Message> => {
  const { codecs, codecs: { rpc: { _tag: name, payloadSchema } }, entityId } = target
  if (typeof entityId !== "string" || (key !== undefined && typeof key !== "string")) {
    return Effect.die(
      new Error("the id of an actor and an idempotencyKey must be texts: convert a number with String()")
    )
  }
  if (onRetry !== undefined && onRetry !== "skip" && (onRetry !== "repeat" || key !== undefined)) {
    return Effect.die(new Mistake(`onRetry of ${name} must be "skip", or "repeat" without an idempotencyKey`))
  }
  if (key === "") {
    return Effect.die(new Error("the idempotencyKey is empty: give each message a key of its own, or leave it out"))
  }
  const checking = Effect.catch(
    payloadSchema.makeEffect(payload),
    (issue) => Effect.die(payloadError(name, issue, new Schema.SchemaError(issue).message))
  )
  return Effect.flatMap(
    checking,
    (checked) =>
      Effect.flatMap(codecs.payload.encode(checked), (input) =>
        Effect.withFiber((fiber) => {
          const caller = fiber.getRef(CallingUser)
          const message: Message = caller === undefined ? { name, input } : { name, input, caller }
          if (key === undefined && attempt === undefined) return Effect.succeed(message)
          const step = repeaterOf(fiber)
          const keyed: Message = key === undefined ? message : { ...message, key, ...step && { step } }
          if (target.fingerprint === null) return Effect.succeed(keyed)
          const known = target.fingerprint ?? fiber.getRef(Fingerprint.Written)?.fingerprint
          if (known !== undefined) return Effect.succeed({ ...keyed, fingerprint: known })
          return Effect.map(
            OriginalPayload.of(payload, checked, (given) => payloadSchema.makeEffect(given)),
            (original) => ({ ...keyed, fingerprint: Fingerprint.of(name, original) ?? Fingerprint.of(name, input)! })
          )
        }))
  )
}

const failure = (target: Target, cause: Error): ActorError =>
  new ActorError({
    message: `${titleOf(target, { name: target.codecs.rpc._tag })} ${
      isFull(cause.cause) ? "was not stored" : "may or may not have taken effect"
    }: ${cause.message || cause.name}`,
    cause
  })
