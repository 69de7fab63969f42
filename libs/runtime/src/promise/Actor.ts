/** Actors whose handlers are async functions. `docs/async-actors.md` is the manual. */
// @effect-diagnostics globalDate:off globalDateInEffect:off
import { Clock, type Duration, Effect, Record, type Schema } from "effect"
import { Rpc } from "effect/rpc"
import * as Actor from "../actor/Actor.ts"
import * as Exits from "../journal/Exits.ts"
import * as Bridge from "./Bridge.ts"
import * as Caller from "./Caller.ts"
import { type Failure, failureSchema } from "./Failure.ts"
import * as Fields from "./Fields.ts"
import * as Json from "./Json.ts"
import * as Schemas from "./Schemas.ts"

export interface Self<State> extends Omit<Caller.Caller, "execute" | "state"> {
  readonly id: string
  /** Change it or replace it. It is stored when the handler returns. */
  state: State
  /** Deletes the stored state. The actor has its initial one again. */
  readonly clear: () => void
  /** Aborted when the handler is interrupted, or has ended. */
  readonly signal: AbortSignal
  readonly now: () => Date
  /** A timer of this actor. The first argument is its own definition, which gives the calls their types. */
  readonly timer: <D extends Caller.ActorType>(actor: D, name: string) => Timer<Caller.Methods<D, "send">>
}

interface Timer<Calls> {
  readonly after: (delay: Duration.Input) => Calls
  readonly at: (time: Date | number | string) => Calls
  readonly every: (interval: Duration.Input) => Calls
  readonly cron: (expression: string, timeZone?: string) => Calls
  readonly cancel: () => Promise<void>
}

type Handler<State, Payload> = (self: Self<State>, payload: Payload) => unknown
type OutputOf<S> = S extends Schemas.Standard<unknown, infer A> ? A : never

interface Definition<State, Payloads, Calls> extends Omit<Actor.LayerOptions, "retry"> {
  readonly initial: State
  readonly state?: Schemas.Standard<unknown, State> | undefined
  readonly version?: number | undefined
  readonly migrate?: ((stored: unknown, version: number) => NoInfer<State>) | undefined
  /** The schemas of payloads, by the names of their calls. */
  readonly payloads?: Payloads
  readonly calls:
    & Calls
    & NoInfer<
      & { readonly [Name in keyof Payloads]: Handler<State, OutputOf<Payloads[Name]>> }
      & Record<string, Handler<State, never>>
    >
}

type InputOf<S, H> = S extends Schemas.Standard<infer A, unknown> ? A
  : H extends (self: never, ...rest: infer P) => unknown ? P extends [] ? void : [] extends P ? P[0] | void : P[0]
  : never

type Typed<A> = Schema.Codec<A, unknown> & { readonly "~type.make.in": A }

type RpcsOf<Payloads, Calls> = {
  [Name in keyof Calls & string]: Rpc.Rpc<
    Name,
    Typed<InputOf<Name extends keyof Payloads ? Payloads[Name] : undefined, Calls[Name]>>,
    Schema.Codec<Calls[Name] extends (...given: never) => infer A ? Awaited<A> : never, unknown>,
    Schema.Codec<Failure, unknown>
  >
}[keyof Calls & string]

const checkFields = Fields.known(
  "initial",
  "state",
  "version",
  "migrate",
  "payloads",
  "calls",
  "attempts",
  "timeout",
  "runAhead",
  "maxIdleTime"
)

/** `name` is part of the keys of its actors: with another name, they have no state. */
export const actor = <State, Calls, Payloads extends Record<string, Schemas.Standard> = Record<never, never>>(
  name: string,
  definition: Definition<State, Payloads, Calls>
): Caller.ActorType<Actor.Actor<Schema.Codec<State, unknown>, RpcsOf<Payloads, Calls>>> => {
  checkFields(`the actor ${name}`, definition)
  const { initial, migrate, version } = definition
  const calls = definition.calls as Record<string, Handler<unknown, unknown>>
  const payloads = new Map<string, Schemas.Standard>(Object.entries(definition.payloads ?? {}))
  Fields.known(...Object.keys(calls))(`the actor ${name}, in its payloads,`, definition.payloads)
  const effect = Actor.make(name, {
    state: Schemas.of(definition.state),
    initial,
    version,
    migrate: migrate && ((stored, from) => migrate(Json.decode(stored), from)),
    calls: Object.keys(calls).map((call) =>
      Rpc.make(call, { payload: Schemas.of(payloads.get(call)), success: Schemas.any, error: failureSchema })
    )
  })
  const type = { effect, initial: Json.encode(initial) }
  const layer = effect.toLayer(
    (own) =>
      Record.map(
        calls,
        (_, call) => (payload: unknown) =>
          handle(type, own, (self) => calls[call]!(self, Schemas.parse(payloads.get(call), payload)))
      ),
    definition
  )
  return { effect: effect as never, layer }
}

type Own = Omit<Actor.Self<unknown, never>, "after"> & Actor.Timers<never>

/** The handler works on a copy of the state, and the actor keeps another. So a handler that goes on after its end changes nothing. */
const handle = Effect.fnUntraced(function*(
  type: { readonly effect: Caller.AnyActor; readonly initial: unknown },
  own: Own,
  handler: (self: Self<unknown>) => unknown
): Effect.fn.Return<unknown, Failure> {
  const clock = yield* Clock.Clock
  let [before, isCleared] = [Json.encode(own.state), false]
  let self!: Self<unknown>
  const result = yield* Bridge.run(({ perform, signal }) =>
    handler(
      self = {
        ...Caller.make(perform),
        id: own.id,
        state: Json.decode(before),
        clear: () => {
          isCleared = true
          self.state = Json.decode(before = type.initial)
        },
        get signal() {
          return signal()
        },
        now: () => new Date(clock.currentTimeMillisUnsafe()),
        timer: (actor, name) => {
          if (actor.effect?.name !== type.effect.name) {
            throw new Error(`a timer belongs to its own actor: write timer(${type.effect.name}, name)`)
          }
          const timer = own.timer(name)
          const calls = (methods: object): never => Caller.methodsOf(perform, type.effect, methods, "message")
          return {
            after: (delay) => calls(timer.after(delay)),
            at: (time) => calls(timer.at(time)),
            every: (interval) => calls(timer.every(interval)),
            cron: (expression, timeZone) => calls(timer.cron(expression, timeZone)),
            cancel: () => perform(timer.cancel, "message")
          }
        }
      }
    )
  )
  const after = yield* Exits.codecOf(Schemas.any).encode(self.state)
  const isChanged = JSON.stringify(after) !== JSON.stringify(before)
  if (isCleared) yield* own.clear
  if (isChanged) yield* own.set(Json.decode(after))
  return result
})
