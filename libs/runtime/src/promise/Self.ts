/** What an async handler gets, and how its state is stored. */
// @effect-diagnostics globalDate:off
import { Clock, Context, type Duration, Effect, Predicate } from "effect"
import type * as Actor from "../actors/Actor.ts"
import { ownCall } from "../actors/ActorClient.ts"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Bridge from "./Bridge.ts"
import * as Caller from "./Caller.ts"
import type { Failure } from "./Failure.ts"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as Json from "@dkv/shards/base/Json"
import * as Schemas from "./Schemas.ts"
import { type Append, appendWith } from "./Stream.ts"
import * as Changes from "@dkv/shards/storage/Changes"
import type { Instant } from "@dkv/shards/base/time/Dates"
import { asOneValue } from "@dkv/shards/base/time/Durations"
import { refuseArgument } from "@dkv/shards/base/OptionChecks"
import { removals } from "@dkv/shards/storage/encoding/State"

/** The basic part of an `ActorSelf`. Programs implement it in mocks, so it gets no further members. */
export interface Self<State> extends Omit<Caller.Caller, "execute" | "state"> {
  readonly id: string
  /** Change it or replace it. It is stored when the handler returns. */
  state: State
  /** Deletes the stored state and the earlier entries of its streams, and cancels its timers. The actor has its initial state again. */
  readonly clear: () => void
  /** Aborted when the handler is interrupted, or has ended. */
  readonly signal: AbortSignal
  readonly now: () => Date
  /** A timer of this actor. The first argument is its own definition, which gives the calls their types. */
  readonly timer: <D extends Caller.ActorType>(actor: D, name: string) => Timer<Caller.Methods<D, "send">>
}

/** The first argument of a handler. Later versions add members, so give a mock a `Pick` of it. */
export interface ActorSelf<State> extends Self<State> {
  /** The user who has called. The name comes from `authorize`, from `app.as`, or from the login at a member. */
  readonly caller: string | undefined
  /** When the timer or the delayed message of this handler was due. After an outage, that may be long ago. */
  readonly due: Date | undefined
  /** Appends to a stream of this actor, in the commit of the handler. */
  readonly append: Append
  readonly timer: <D extends Caller.ActorType>(actor: D, name: string) => TextTimer<Caller.Methods<D, "send">>
}

/** Choose a time, and then a call. It replaces the earlier timer of this name, unless that repeats and is unchanged. */
interface Timer<Calls> {
  readonly after: (delay: Duration.Input) => Calls
  readonly at: (time: Date | number | string) => Calls
  readonly every: (interval: Duration.Input) => Calls
  readonly cron: (expression: string, timeZone?: string) => Calls
  readonly cancel: () => Promise<void>
}

interface TextTimer<Calls> extends Timer<Calls> {
  readonly after: (delay: Duration.Input | string) => Calls
  readonly at: (time: Date | Instant | number | string) => Calls
  readonly every: (interval: Duration.Input | string) => Calls
}

type Own = Omit<Actor.Self<unknown, never>, "after"> & Actor.Timers<never>

interface Type {
  readonly effect: Caller.AnyActor
  readonly initial: unknown
}

/** The handler works on a copy of the state, and the actor keeps its JSON. So a handler that goes on after its end changes nothing. */
export const handle = Effect.fnUntraced(
  function*(type: Type, own: Own, handler: (self: ActorSelf<unknown>) => unknown): Effect.fn.Return<unknown, Failure> {
    const clock = yield* Clock.Clock
    let self!: Turn
    const result = yield* Bridge.run(
      { name: type.effect.name, id: own.id },
      (bridge) => handler(self = new Turn(type, own, bridge, clock))
    )
    yield* self.store()
    return result
  }
)

/** Mutable. Its functions work without `this`, so a handler may destructure it. */
class Turn implements ActorSelf<unknown> {
  readonly id: string
  state: unknown
  readonly call: ActorSelf<unknown>["call"]
  readonly send: ActorSelf<unknown>["send"]
  readonly start: Caller.Caller["start"]
  readonly emit: Caller.Caller["emit"]
  readonly now: () => Date
  readonly append: Append
  readonly #type: Type
  readonly #own: Own
  readonly #bridge: Bridge.Bridge
  /** The state that the handler has got. */
  readonly #given: unknown
  #before: unknown

  constructor(type: Type, own: Own, bridge: Bridge.Bridge, clock: Clock.Clock) {
    const caller = Caller.make(bridge.perform)
    this.#type = type
    this.#own = own
    this.#bridge = bridge
    this.id = own.id
    this.state = this.#given = ErrorValues.decode(this.#before = Schemas.jsonOf(own.state))
    this.send = caller.send
    this.start = caller.start
    this.emit = caller.emit
    this.append = appendWith(bridge.perform)
    const now = (): Date => new Date(clock.currentTimeMillisUnsafe())
    const call = (actor: Caller.Either<Caller.AnyActor>, id: string): never => {
      if (id === own.id && Caller.inner<Caller.AnyActor>(actor).name === type.effect.name) throw new Error(ownCall)
      return caller.call(actor, id) as never
    }
    this.now = now
    this.call = call
  }

  get caller(): string | undefined {
    return Context.get(this.#bridge.context(), Changes.Current)?.handler?.caller
  }

  get due(): Date | undefined {
    const millis = Context.get(this.#bridge.context(), Changes.Current)?.handler?.dueMillis
    return millis === undefined ? undefined : new Date(millis)
  }

  get signal(): AbortSignal {
    return this.#bridge.signal
  }

  readonly clear = (): void => {
    // At once, because the timers that the handler sets after it must stay.
    if (!this.#bridge.isOver) Effect.runSyncWith(this.#bridge.context())(this.#own.clear)
    this.state = ErrorValues.decode(this.#before = this.#type.initial)
  }

  readonly timer: ActorSelf<unknown>["timer"] = (actor, name) => {
    const [{ effect }, { perform }] = [this.#type, this.#bridge]
    if (actor.effect?.name !== effect.name) {
      throw new Error(`a timer belongs to its own actor: write timer(${effect.name}, name)`)
    }
    const timer = this.#own.timer(name)
    const calls = (methods: object): never => Caller.methodsOf(perform, effect, methods, "message")
    return {
      after: (delay, surplus?: unknown) => {
        refuseArgument("timer.after", surplus, asOneValue)
        return calls(timer.after(delay as Duration.Input))
      },
      at: (time, surplus?: unknown) => {
        refuseArgument("timer.at", surplus, `give the date with its offset, such as "2030-03-01T09:00+01:00"`)
        return calls(timer.at(time))
      },
      every: (interval, surplus?: unknown) => {
        refuseArgument("timer.every", surplus, asOneValue)
        return calls(timer.every(interval as Duration.Input))
      },
      cron: (expression, timeZone) => calls(timer.cron(expression, timeZone)),
      cancel: () => perform(timer.cancel, "message")
    }
  }

  store(): Effect.Effect<void> {
    return Effect.flatMap(
      Exits.codecOf(Schemas.any).encode(this.state),
      (after) => Json.isSame(after, this.#before) ? Effect.void : this.#set(after)
    )
  }

  /** `self.state = { count }` may only lack a field of another release. `delete self.state.note` has named it. */
  #set(after: unknown): Effect.Effect<void> {
    const { state } = this
    const next = new Schemas.Encoded(after)
    if (Predicate.isObject(after) && Predicate.isObject(state) && Predicate.isObject(this.#before)) {
      const isRemoved = (name: string): boolean =>
        !Object.hasOwn(after, name) && (Object(this.#given)[name] === undefined || Object.hasOwn(state, name))
      const names = Object.keys(this.#before).filter(isRemoved)
      if (names.length > 0) removals.set(next, names)
    }
    return this.#own.set(next)
  }
}
