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
import * as ActorSteps from "@dkv/workflows/steps/ActorSteps"
import { Client, type ClientError } from "@dkv/client"
import { DateTime, Effect, Layer, Option, Schedule, Stream } from "effect"
import type { Duration, Schema, Scope } from "effect"
import type { Sharding } from "effect/cluster"
import { type Rpc, RpcSchema } from "effect/rpc"
import type { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as State from "@dkv/shards/storage/encoding/State"
import type { Handlers as AnyHandlers, Instance } from "./host/Instance.ts"
import { afterDefects } from "@dkv/shards/base/Retries"
import * as NamedTimers from "@dkv/shards/delivery/outbox/NamedTimers"
import { Actors } from "./ActorsService.ts"
import * as Changes from "@dkv/shards/storage/Changes"
import { isHashed, textOf } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { timeoutMillisOf } from "@dkv/shards/base/time/Durations"
import * as ActorClient from "./ActorClient.ts"
import * as MisplacedOptions from "./MisplacedOptions.ts"
import * as ActorDefinitions from "./ActorDefinitions.ts"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"
import * as CronExpressions from "@dkv/shards/base/time/CronExpressions"

export type { CallOptions, SendOptions } from "./ActorClient.ts"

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
    options?: ActorClient.CallOptions
  ) => Effect.Effect<Rpc.Success<Call>, Rpc.Error<Call> | ActorError, Actors | Rpc.ServicesClient<Call>>
}

export type Sender<Calls extends Rpc.Any> = {
  readonly [Call in Calls as Call["_tag"]]: (
    payload: Rpc.PayloadConstructor<Call>,
    options?: ActorClient.SendOptions
  ) => Effect.Effect<void, ActorError, Actors | Rpc.ServicesClient<Call>>
}

/** An actor as its handlers see it. */
export interface Self<A, Calls extends Rpc.Any> {
  readonly id: string
  /** Read it in a handler. It has the changes of that handler. */
  readonly state: A
  readonly set: (state: A) => Effect.Effect<void>
  /** Deletes the stored state and the earlier entries of its streams, and cancels its timers. The actor has its initial state again. */
  readonly clear: Effect.Effect<void>
  /** Durable timers: messages to this actor that arrive after a time. */
  readonly after: (delay: Duration.Input) => Sender<Calls>
}

/** Handlers get this together with `Self`. */
export interface Timers<Calls extends Rpc.Any> {
  /** An actor has one timer of each name. Setting it replaces the earlier one, even if that is due, unless it repeats and is unchanged. */
  readonly timer: (name: string) => Timer<Calls>
  /** When the timer or the delayed message of this handler was due. After an outage, that may be long ago. */
  readonly due: Effect.Effect<Option.Option<DateTime.Utc>>
}

export interface Timer<Calls extends Rpc.Any> {
  readonly after: (delay: Duration.Input) => TimerCalls<Calls>
  readonly at: (time: DateTime.DateTime.Input) => TimerCalls<Calls>
  /** Repeats until it is cancelled, first after one interval. Times that were missed are skipped. */
  readonly every: (interval: Duration.Input) => TimerCalls<Calls>
  /** The same by a cron expression, such as `0 9 * * *`. The default time zone is UTC. */
  readonly cron: (expression: string, timeZone?: string) => TimerCalls<Calls>
  readonly cancel: Effect.Effect<void, never, Actors>
}

type TimerCalls<Calls extends Rpc.Any> = {
  readonly [Call in Calls as Call["_tag"]]: (
    payload: Rpc.PayloadConstructor<Call>
  ) => Effect.Effect<void, never, Actors | Rpc.ServicesClient<Call>>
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
  /** A message that was sent pauses its inbox when its handler has died so often. By default it is tried for a day. */
  readonly attempts?: number | undefined
  /** The pauses between these attempts. Its input is the defect. The inbox pauses when it ends. */
  readonly retry?: Schedule.Schedule<unknown> | undefined
  /** After its last attempt, a message is listed as failed, and later ones overtake it. The inbox does not pause. Default false. */
  readonly deadLetters?: boolean | undefined
  /** A handler that takes longer is interrupted, which counts as a defect. Default: none. */
  readonly timeout?: Duration.Input | undefined
  /**
   * The next handler starts before the last one has committed, so one busy actor is much faster. A handler may then see a state that is
   * rolled back. Replies, messages and calls never show it, but an outside effect such as a `fetch` can. Default false.
   */
  readonly runAhead?: boolean | undefined
  /** An idle actor leaves the memory after this time, or earlier if space is needed. Default 1 minute. */
  readonly maxIdleTime?: Duration.Input | undefined
}

/** `More` is what its handlers get besides `Self`. */
export interface Actor<S extends Schema.Top, Calls extends Rpc.Any, More = unknown> {
  readonly name: string
  /** Calls an actor, and waits for its answer. The call takes effect once, even if its runner fails meanwhile. */
  readonly call: (id: string) => Caller<Calls>
  /** Stores a message for an actor, and does not wait for its handler. In a handler, it is part of the commit. */
  readonly send: (id: string) => Sender<Calls>
  /** The committed state, from the store. It starts no actor. */
  readonly state: (id: string) => Effect.Effect<S["Type"], ClientError, Actors | S["DecodingServices"]>
  /**
   * The state now, and after each change. A slow reader gets only the newest. It starts no actor. It is interrupted when the layer of
   * `Actors` closes.
   */
  readonly changes: (id: string) => Stream.Stream<S["Type"], ClientError, Actors | S["DecodingServices"]>
  /** Runs these actors on this runner. `build` is called each time that one of them comes into memory. */
  readonly toLayer: <H extends Handlers<Calls>>(
    build: (self: Self<S["Type"], Calls> & More) => H,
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

export interface Listing<S extends Schema.Top> {
  /** The actors that have a stored state. `prefix` is the start of their ids. It starts no actor. */
  readonly list: (
    options?: { readonly prefix?: string | undefined }
  ) => Stream.Stream<{ readonly id: string; readonly state: S["Type"] }, ClientError, Actors | S["DecodingServices"]>
}

/** `name` is part of the keys of its actors: with another name, they have no state. */
export const make = <S extends Schema.Top, const Calls extends Rpc.Any>(
  name: string,
  definition: Definition<S, Calls>
): Actor<S, Calls, Timers<Calls>> & Listing<S> => {
  if (definition.version !== undefined && !Number.isFinite(definition.version)) {
    throw new Error(`version of ${name} is ${ValueText.shown(definition.version)}: write a number, such as 2`)
  }
  const rpcs = definition.calls as unknown as ReadonlyArray<Rpc.AnyWithProps>
  const stream = rpcs.find(({ successSchema }) => RpcSchema.isStreamSchema(successSchema))
  if (stream !== undefined) throw new Error(`${stream._tag} of ${name} returns a stream: use changes, or an Entity`)
  const calls = new Map(rpcs.map((rpc) => [rpc._tag, Codecs.ofCall(rpc)]))
  const group = definition.shardGroup ?? "default"
  const state = State.make<S["Type"]>(name, definition)

  /** The types of `Caller` and `Sender` are those of the schemas. */
  const methods = <Methods, Options>(
    id: string,
    run: (target: ActorClient.Target, payload: unknown, options?: Options) => unknown
  ) =>
    Object.fromEntries(Array.from(calls, ([tag, codecs]) => [
      tag,
      (payload: unknown, options?: Options) => run({ entityType: name, entityId: id, group, codecs }, payload, options)
    ])) as Methods

  const timerOf = ({ address }: Instance, name: string): Timer<Calls> => {
    if (typeof name !== "string") throw new Error(`the name of a timer must be a string, and is ${String(name)}`)
    const by = (plan: ActorClient.Plan): TimerCalls<Calls> =>
      methods(address.entityId, (target, payload) => ActorClient.setTimer(target, payload, plan))
    const repeating = (timer: Parameters<typeof NamedTimers.next>[0], now: number) => ({
      timer,
      deliverAt: NamedTimers.next(timer, now, now)!
    })
    return {
      after: (delay) =>
        by((now) => Effect.map(ActorClient.delayOf(delay), (millis) => ({ timer: { name }, deliverAt: now + millis }))),
      at: (time) =>
        by(() =>
          Effect.map(ActorClient.dateOf(`the date of the timer "${name}"`, time), (deliverAt) => ({
            timer: { name },
            deliverAt
          }))
        ),
      every: (interval) =>
        by((now) =>
          Effect.map(
            Effect.flatMap(ActorClient.millis("the interval", interval, 1), ActorClient.delayOf),
            (everyMillis) => repeating({ name, everyMillis }, now)
          )
        ),
      cron: (expression, timeZone = "UTC") =>
        by((now) => Effect.succeed(repeating({ name, cron: CronExpressions.read(expression, timeZone, now) }, now))),
      cancel: ActorClient.cancelTimer(address, name)
    }
  }

  const selfOf = (instance: Instance): Self<S["Type"], Calls> & Timers<Calls> => ({
    id: instance.address.entityId,
    get state() {
      return instance.draft
    },
    set: (next) => unlessFailed(Effect.sync(() => instance.set(next))),
    clear: unlessFailed(Effect.andThen(instance.clear(), forgetTimers)),
    after: (delay) =>
      methods(
        instance.address.entityId,
        (target, payload, options?: ActorClient.SendOptions) =>
          send({ ...target, isTimer: true }, payload, { ...options, delay })
      ),
    timer: (name) => timerOf(instance, name),
    due
  })

  const toLayer: Actor<S, Calls, Timers<Calls>>["toLayer"] = (
    build,
    { attempts, deadLetters, maxIdleTime, retry, runAhead, timeout } = {}
  ) =>
    Layer.effectDiscard(Effect.gen(function*() {
      if (retry !== undefined && !Schedule.isSchedule(retry)) {
        return yield* Effect.die(
          new Error(`retry of ${name} is no Schedule: give one, such as Schedule.spaced("1 second"), or use attempts`)
        )
      }
      if (!(Number(attempts ?? 1) >= 0)) {
        return yield* Effect.die(
          new Error(`attempts of ${name} is ${ValueText.shown(attempts)}: write a number from 1, or Infinity`)
        )
      }
      yield* (yield* Actors).register({
        name,
        state,
        calls,
        build: (instance) => build(selfOf(instance)) as unknown as AnyHandlers,
        context: yield* Effect.context(),
        retry: afterDefects(retry, attempts),
        hasDeadLetters: OptionChecks.isOn(`deadLetters of ${name}`, deadLetters),
        timeoutMillis: yield* Effect.orDie(
          Effect.fromResult(timeoutMillisOf(`timeout of ${name}`, timeout ?? Infinity, 1))
        ),
        idleMillis: maxIdleTime === undefined
          ? undefined
          : yield* ActorClient.millis(`maxIdleTime of ${name}`, maxIdleTime, -Infinity),
        runsAhead: OptionChecks.isOn(`runAhead of ${name}`, runAhead)
      })
    }))

  const list: Listing<S>["list"] = (options = {}) =>
    Stream.unwrap(Actors.useSync((actors) => {
      const mistake = OptionChecks.mistyped("the last argument of list", options, ["prefix"])
      if (mistake !== undefined) throw new Error(mistake)
      const { prefix = "" } = options
      const all = keyOf(actors, "")
      // A long id has a hash in its key, and stands in its value.
      const ranges = prefix === "" ? [all] : [...isHashed(prefix) ? [] : [keyOf(actors, prefix)], `${all}%%`]
      return Stream.flatMap(Stream.fromIterable(ranges), (prefix) => actors.store.client.stream({ prefix })).pipe(
        Stream.map((stored) => {
          const part = Client.keyText(stored.key).slice(all.length)
          return { stored, id: part.startsWith("%%") ? Records.decode<State.Stored>(stored).id ?? part : textOf(part) }
        }),
        Stream.filter(({ id }) => id.startsWith(prefix)),
        Stream.mapEffect(({ id, stored }) => Effect.map(state.decode(stored), (state) => ({ id, state })))
      )
    }))

  const keyOf = ({ store }: Actors["Service"], entityId: string): string =>
    store.layout.state({ entityType: name, entityId })

  return ActorDefinitions.remember(
    { calls, group, definition },
    {
      name,
      call: (id) => methods(id, call),
      send: (id) => methods(id, send),
      state: (id) =>
        Actors.use((actors) =>
          ActorSteps.read(
            `${name}/${id}`,
            Effect.map(actors.store.client.getString(keyOf(actors, id)), Option.getOrNull),
            (text) => state.decode(text === null ? undefined : { value: Buffer.from(text) })
          )
        ),
      changes: (id) =>
        Stream.unwrap(Actors.useSync((actors) => {
          const key = keyOf(actors, id)
          const followed = Stream.transformPull(
            actors.store.client.follow({ key }),
            (pull) => Effect.succeed(Effect.raceFirst(actors.closed, pull))
          )
          return Stream.mapEffect(followed, (keys) => state.decode(keys.get(key)))
        })),
      list,
      toLayer
    }
  )
}

const call = (target: ActorClient.Target, payload: unknown, options?: ActorClient.CallOptions) =>
  MisplacedOptions.unless(
    target,
    payload,
    options,
    ActorClient.dieOfUsedKey(ActorClient.call(target, payload, options))
  )

const send = (target: ActorClient.Target, payload: unknown, options?: ActorClient.SendOptions) =>
  MisplacedOptions.unless(
    target,
    payload,
    options,
    ActorClient.dieOfUsedKey(ActorClient.send(target, payload, options))
  )

const due: Timers<never>["due"] = Effect.map(
  Effect.service(Changes.Current),
  (changes) => Option.map(Option.fromUndefinedOr(changes?.handler?.dueMillis), DateTime.makeUnsafe)
)

/** The commit cancels all timers but those that the handler sets from now on. */
const forgetTimers: Effect.Effect<void> = Effect.map(Changes.current, (changes) => {
  if (changes?.handler !== undefined) changes.handler.timersSinceClear = new Set()
})

/** A fiber may outlast its handler, and the state then belongs to the next one. */
const unlessFailed = (change: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.withFiber((fiber) =>
    fiber.getRef(Changes.Current)?.handler?.hasFailed === true
      ? Effect.die(new Error("a fiber of a handler that has failed cannot change the state"))
      : change
  )
