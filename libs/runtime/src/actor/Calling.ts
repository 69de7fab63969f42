/** The side of the caller: calls that wait for their answer, and messages that do not. */
import { Cause, Clock, Effect, Schedule, Schema } from "effect"
import type { Duration } from "effect"
import * as Limits from "../Limits.ts"
import { repeatHeader } from "../network/Routing.ts"
import { millisOf } from "../Options.ts"
import { Actors } from "../Runtime.ts"
import * as Changes from "../store/Changes.ts"
import { ActorError } from "./ActorError.ts"
import * as Wire from "./Wire.ts"

export interface CallOptions {
  /** Of all calls and sends to one actor with this key, only the first runs. The others get its result. */
  readonly idempotencyKey?: string | undefined
  /** Default 30 seconds. */
  readonly timeout?: Duration.Input | undefined
}

export interface SendOptions extends Pick<CallOptions, "idempotencyKey"> {
  /** The message is delivered after this time. It waits in the store, and takes no memory. A negative time counts as 0. */
  readonly delay?: Duration.Input | undefined
}

export interface Target {
  readonly entity: Wire.ActorEntity
  readonly id: string
  readonly codecs: Wire.CallCodecs
}

export const repeats: Schedule.Schedule<unknown> = Schedule.min([
  Schedule.exponential(Limits.repeatMillis),
  Schedule.spaced(Limits.repeatMillisMax)
]).pipe(Schedule.jittered)

const asRepeat = { headers: { [repeatHeader]: "true" } }

export const call = Effect.fnUntraced(function*(target: Target, payload: unknown, options: CallOptions = {}) {
  const { sentTo, session, sharding } = yield* Actors
  const timeoutMillis = yield* millis("timeout", options.timeout ?? Limits.callMillis)
  const client = (yield* sharding.makeClient(target.entity))(target.id)
  const message = yield* messageOf(target, payload, options)
  const name = nameOf(target)
  const lastSend = (yield* Changes.current) === undefined ? sentTo.get(name) : undefined
  const id = String(yield* sharding.getSnowflake)
  let trouble: string | undefined
  // After a send, the call takes the same way, so that it does not overtake.
  const answered: Effect.Effect<Wire.Outcome, ActorError> = lastSend !== undefined
    ? Effect.mapError(client.send({ ...message, isAwaited: true }), (cause) => failure(target, cause))
    : Effect.suspend(() => client.call({ ...message, id }, trouble === undefined ? undefined : asRepeat)).pipe(
      // A runner that stops interrupts its handlers.
      Effect.catchCauseIf(Cause.hasInterruptsOnly, () => new Wire.Repeat({ message: "the actor has moved" })),
      Effect.tapError((error) => Effect.sync(() => trouble = error.message || error._tag)),
      Effect.retry(repeats),
      Effect.mapError((cause) => failure(target, cause))
    )
  const { isError, output } = yield* Effect.timeoutOrElse(answered, {
    duration: timeoutMillis,
    orElse: () => Effect.fail(failure(target, late(timeoutMillis, trouble, session.trouble())))
  })
  if (lastSend !== undefined && sentTo.get(name) === lastSend) sentTo.delete(name)
  const { error, success } = target.codecs
  return yield* isError === true ? Effect.flatMap(error.decode(output), Effect.fail) : success.decode(output)
})

export const send = Effect.fnUntraced(function*(target: Target, payload: unknown, options: SendOptions = {}) {
  const { sentTo, sharding } = yield* Actors
  const delayMillis = Math.max(0, yield* millis("delay", options.delay ?? 0, -Infinity))
  if (delayMillis > Limits.delayMillisMax) {
    return yield* Effect.die(new Error(`the delay is ${delayMillis} ms, and the limit is ${Limits.delayMillisMax}`))
  }
  const at = delayMillis === 0 ? {} : { at: Math.ceil((yield* Clock.currentTimeMillis) + delayMillis) }
  const client = (yield* sharding.makeClient(target.entity))(target.id)
  const message = { ...yield* messageOf(target, payload, options), ...at }
  yield* Effect.mapError(client.send(message, { discard: true }), (cause) => failure(target, cause))
  if (delayMillis > 0 || (yield* Changes.current) !== undefined) return
  const name = nameOf(target)
  sentTo.delete(name)
  sentTo.set(name, {})
  if (sentTo.size > Limits.sentActorsMax) sentTo.delete(sentTo.keys().next().value!)
})

const late = (timeoutMillis: number, ofRunner: string | undefined, ofCluster: string | undefined): Error => {
  const why = ofCluster === undefined
    ? ofRunner ?? "no runner has answered"
    : `the cluster has no majority, or this process cannot reach it: ${ofCluster}`
  return new Error(`it has no result after ${timeoutMillis} ms: ${why}`)
}

const millis = (name: string, input: Duration.Input, least?: number): Effect.Effect<number> =>
  Effect.orDie(Effect.fromResult(millisOf(name, input, least)))

const nameOf = ({ entity, id }: Target): string => `${entity.type.length}:${entity.type}${id}`

const messageOf = (
  { codecs }: Target,
  payload: unknown,
  { idempotencyKey: key }: CallOptions
): Effect.Effect<Wire.Message> =>
  key === ""
    ? Effect.die(new Error("the idempotencyKey is empty: give each message a key of its own, or leave it out"))
    : codecs.rpc.payloadSchema.makeEffect(payload).pipe(
      Effect.catch((issue) =>
        Effect.die(
          new Error(
            `the payload of ${codecs.rpc._tag} does not fit its schema: ${new Schema.SchemaError(issue).message}`
          )
        )
      ),
      Effect.flatMap(codecs.payload.encode),
      Effect.map((input) => ({ name: codecs.rpc._tag, input, ...key !== undefined && { key } }))
    )

const failure = ({ codecs, entity, id }: Target, cause: Error): ActorError =>
  new ActorError({
    message: `${codecs.rpc._tag} of ${entity.type} ${JSON.stringify(id)} may or may not have taken effect: ${
      cause.message || cause.name
    }`,
    cause
  })
