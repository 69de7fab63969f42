/**
 * Actors with state. An actor handles one message at a time. Its new state, its reply, and the messages and timers that it has sent
 * are one commit, or nothing.
 *
 * **Example** (A counter)
 *
 * ```ts
 * import { Actor, Actors } from "dkv/actors"
 * import { Effect, Layer, Schema } from "effect"
 * import { Rpc } from "effect/rpc"
 *
 * const Counter = Actor.make("Counter", {
 *   state: Schema.Int,
 *   initial: 0,
 *   calls: [Rpc.make("Add", { payload: { amount: Schema.Int }, success: Schema.Int })]
 * })
 *
 * const CounterLive = Counter.toLayer((self) => ({
 *   Add: ({ amount }) => Effect.map(self.set(self.state + amount), () => self.state)
 * }))
 *
 * const program = Counter.call("visits").Add({ amount: 1 }).pipe(
 *   Effect.provide(Layer.provideMerge(CounterLive, Actors.layerMemory))
 * )
 * ```
 */
import type { ClientError } from "@dkv/client"
import { Cause, Deferred, Effect, ErrorReporter, Option, Stream } from "effect"
import type { Duration, Layer, Schema, Scope } from "effect"
import { Entity, type Sharding } from "effect/cluster"
import { type Rpc, RpcSchema } from "effect/rpc"
import * as Limits from "../Limits.ts"
import { repeatHeader } from "../network/Routing.ts"
import { Actors } from "../Runtime.ts"
import { Activation, type Handlers as AnyHandlers } from "./Activation.ts"
import type { ActorError } from "./ActorError.ts"
import * as Calling from "./Calling.ts"
import * as State from "./State.ts"
import * as Wire from "./Wire.ts"

export type { CallOptions, SendOptions } from "./Calling.ts"

export interface Definition<S extends Schema.Top, Calls extends Rpc.Any> {
  readonly state: S
  /** The state of an actor that has none stored. */
  readonly initial: NoInfer<S["Type"]>
  /** Their payloads, results and errors. Streams are not supported: use `changes`. */
  readonly calls: ReadonlyArray<Calls>
  /** Raise it when stored states do not fit the schema any more. Default 1. */
  readonly version?: number | undefined
  /** Makes a state from the JSON that an older version has stored. It is stored at the next change. */
  readonly migrate?: ((stored: unknown, version: number) => NoInfer<S["Type"]>) | undefined
  /** The shard group of Effect's `Sharding`. Default `default`. */
  readonly shardGroup?: string | undefined
}

export type Caller<Calls extends Rpc.Any> = {
  readonly [Call in Calls as Call["_tag"]]: (
    payload: Rpc.PayloadConstructor<Call>,
    options?: Calling.CallOptions
  ) => Effect.Effect<Rpc.Success<Call>, Rpc.Error<Call> | ActorError, Actors | Rpc.ServicesClient<Call>>
}

export type Sender<Calls extends Rpc.Any> = {
  readonly [Call in Calls as Call["_tag"]]: (
    payload: Rpc.PayloadConstructor<Call>,
    options?: Calling.SendOptions
  ) => Effect.Effect<void, ActorError, Actors | Rpc.ServicesClient<Call>>
}

/** An actor as its handlers see it. */
export interface Self<A, Calls extends Rpc.Any> {
  readonly id: string
  /** Read it in a handler. It has the changes of that handler. */
  readonly state: A
  readonly set: (state: A) => Effect.Effect<void>
  /** Deletes the stored state. The actor has its initial one again. */
  readonly clear: Effect.Effect<void>
  /** Durable timers: messages to this actor that arrive after a time. */
  readonly after: (delay: Duration.Input) => Sender<Calls>
}

/** An `ActorError` in a handler counts as a defect. */
export type Handlers<Calls extends Rpc.Any, R = unknown> = {
  readonly [Call in Calls as Call["_tag"]]: (
    payload: Rpc.Payload<Call>
  ) => Effect.Effect<Rpc.Success<Call>, Rpc.Error<Call> | ActorError, R>
}

/** A handler that only throws needs no services. */
type ServicesOf<H> = {
  [Name in keyof H]: H[Name] extends (payload: never) => never ? never
    : H[Name] extends (payload: never) => Effect.Effect<unknown, unknown, infer R> ? R
    : never
}[keyof H]

export interface LayerOptions {
  /** A message that was sent is set aside when its handler has died so often. Default 5. */
  readonly attempts?: number | undefined
  /** An idle actor leaves the memory after this time. Default 1 minute. */
  readonly maxIdleTime?: Duration.Input | undefined
}

export interface Actor<S extends Schema.Top, Calls extends Rpc.Any> {
  readonly name: string
  /** Calls an actor, and waits for its answer. The call takes effect once, also if its runner fails meanwhile. */
  readonly call: (id: string) => Caller<Calls>
  /** Stores a message for an actor, and does not wait for its handler. In a handler, it is part of the commit. */
  readonly send: (id: string) => Sender<Calls>
  /** The committed state, from the store. It starts no actor. */
  readonly state: (id: string) => Effect.Effect<S["Type"], ClientError, Actors | S["DecodingServices"]>
  /** The state now, and after each change. A slow reader gets only the newest. It starts no actor. */
  readonly changes: (id: string) => Stream.Stream<S["Type"], ClientError, Actors | S["DecodingServices"]>
  /** Runs these actors on this runner. `build` is called each time that one of them comes into memory. */
  readonly toLayer: <H extends Handlers<Calls>>(
    build: (self: Self<S["Type"], Calls>) => H,
    options?: LayerOptions
  ) => Layer.Layer<
    never,
    never,
    | Actors
    | Sharding.Sharding
    | Exclude<ServicesOf<H>, Scope.Scope>
    | Rpc.ServicesServer<Calls>
    | S["DecodingServices"]
    | S["EncodingServices"]
  >
}

/** `name` is part of the keys of its actors: with another name, they have no state. */
export const make = <S extends Schema.Top, const Calls extends Rpc.Any>(
  name: string,
  definition: Definition<S, Calls>
): Actor<S, Calls> => {
  const rpcs = definition.calls as unknown as ReadonlyArray<Rpc.AnyWithProps>
  const stream = rpcs.find(({ successSchema }) => RpcSchema.isStreamSchema(successSchema))
  if (stream !== undefined) throw new Error(`${stream._tag} of ${name} returns a stream: use changes, or an Entity`)
  const calls = new Map(rpcs.map((rpc) => [rpc._tag, Wire.codecsOf(rpc)]))
  const entity = Wire.entityOf(name, definition.shardGroup)
  const state = State.make<S["Type"]>(name, definition)

  /** The types of `Caller` and `Sender` are those of the schemas. */
  const methods = <Methods, Options>(
    id: string,
    run: (target: Calling.Target, payload: unknown, options?: Options) => unknown
  ) =>
    Object.fromEntries(Array.from(calls, ([tag, codecs]) => [
      tag,
      (payload: unknown, options?: Options) => run({ entity, id, codecs }, payload, options)
    ])) as Methods

  const selfOf = (id: string, activation: Activation<S["Type"]>): Self<S["Type"], Calls> => ({
    id,
    get state() {
      return activation.draft
    },
    set: (next) => Effect.sync(() => activation.set(next)),
    clear: Effect.sync(() => activation.clear()),
    after: (delay) =>
      methods(
        id,
        (target, payload, options?: Calling.SendOptions) => Calling.send(target, payload, { ...options, delay })
      )
  })

  const toLayer: Actor<S, Calls>["toLayer"] = (build, { attempts = Limits.attemptsMax, maxIdleTime } = {}) =>
    entity.toLayer(
      Effect.gen(function*() {
        const address = yield* Entity.CurrentAddress
        const behaviour = { state, initial: definition.initial, calls, attemptsMax: Math.max(1, attempts) }
        const activation = new Activation(yield* Actors, behaviour, address)
        activation.handlers = build(selfOf(address.entityId, activation)) as unknown as AnyHandlers
        return {
          call: ({ headers, payload }) =>
            withDefectAsReply(activation.call(payload, payload.id, repeatHeader in headers)),
          send: ({ payload, requestId }) =>
            withDefectAsReply(activation.send(payload, String(requestId), payload.isAwaited === true))
        }
      }),
      { maxIdleTime, defectRetryPolicy: Calling.repeats }
    )

  const keyOf = ({ store }: Actors["Service"], entityId: string): string =>
    store.layout.state({ entityType: name, entityId })

  return {
    name,
    call: (id) => methods(id, Calling.call),
    send: (id) => methods(id, Calling.send),
    state: (id) =>
      Actors.use((actors) =>
        Effect.flatMap(
          actors.store.client.get(keyOf(actors, id)),
          (found) => state.decode(Option.getOrUndefined(found))
        )
      ),
    changes: (id) =>
      Stream.unwrap(Actors.useSync((actors) => {
        const key = keyOf(actors, id)
        return Stream.mapEffect(actors.store.client.follow({ key }), (keys) => state.decode(keys.get(key)))
      })),
    toLayer
  }
}

/**
 * A defect ends only its own message: Effect restarts no entity for a deferred reply. The option `disableFatalDefects` would also
 * prevent the restart after a failed commit, which repeats the messages in their order.
 */
const withDefectAsReply = <A, E, R>(
  handler: Effect.Effect<A, E, R>
): Effect.Effect<A | Deferred.Deferred<A, E>, E, R> =>
  Effect.catchCauseIf(
    handler,
    (cause) => Cause.hasDies(cause) && !Cause.hasInterrupts(cause),
    Effect.fnUntraced(function*(cause) {
      // Effect neither reports nor traces the failure of a deferred reply.
      yield* ErrorReporter.report(cause)
      const reply = yield* Deferred.make<A, E>()
      yield* Deferred.complete(reply, Effect.withSpan(Effect.failCause(cause), "Actor.defect"))
      return reply
    })
  )
