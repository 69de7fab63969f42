/** Actors whose handlers are async functions. `docs/guides/actors/actors.md` is the manual. */
import { Layer, Record, type Schema } from "effect"
import { Rpc } from "effect/rpc"
import * as Actor from "../actors/Actor.ts"
import * as Caller from "./Caller.ts"
import { type Failure, failureSchema } from "./Failure.ts"
import * as DefinitionChecks from "./checks/DefinitionChecks.ts"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as Schemas from "./Schemas.ts"
import { type ActorSelf, handle } from "./Self.ts"
import type { StreamType } from "./Stream.ts"
import * as Spans from "@dkv/shards/base/Spans"
import type { WithTexts } from "@dkv/shards/base/time/Durations"
import * as DefinitionLists from "./checks/DefinitionLists.ts"

type Handler<State, Payload> = (self: ActorSelf<State>, payload: Payload) => unknown
type OutputOf<S> = S extends Schemas.Standard<unknown, infer A> ? A : never

interface Definition<State, Payloads, Calls> extends WithTexts<Omit<Actor.LayerOptions, "retry">> {
  readonly initial: State
  /** Checks each state, and may add defaults to it. */
  readonly state?: Schemas.Standard<unknown, State> | undefined
  /** Raise it when stored states need `migrate`. */
  readonly version?: number | undefined
  readonly migrate?: ((stored: unknown, version: number) => NoInfer<State>) | undefined
  /** The schemas of payloads, by the names of their calls. */
  readonly payloads?: Payloads
  /** The streams that may be read over HTTP, if the actor is exposed. */
  readonly streams?: ReadonlyArray<StreamType> | undefined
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
    Typed<InputOf<Name extends keyof Payloads ? Payloads[Name] : unknown, Calls[Name]>>,
    Schema.Codec<Calls[Name] extends (...given: never) => infer A ? Awaited<A> : never, unknown>,
    Schema.Codec<Failure, unknown>
  >
}[keyof Calls & string]

const checkFields = DefinitionChecks.known(
  "initial",
  "state",
  "version",
  "migrate",
  "payloads",
  "streams",
  "calls",
  "attempts",
  "deadLetters",
  "timeout",
  "runAhead",
  "maxIdleTime"
)

/** Defines a type of actor. `name` is part of the keys of its actors: with another name, they have no state. */
export const actor = <State, Calls, Payloads extends Record<string, Schemas.Standard> = Record<never, never>>(
  name: string,
  definition: Definition<State, Payloads, Calls>
): Caller.ActorType<Actor.Actor<Schema.Codec<State, unknown>, RpcsOf<Payloads, Calls>>> => {
  DefinitionChecks.needs("the name of an actor", name, "string", `actor("Counter", { … })`)
  checkFields(`the actor ${name}`, definition)
  DefinitionChecks.needs(`calls of ${name}`, definition?.calls, "object", "calls: { add(self) { … } }")
  DefinitionLists.check(`streams of ${name}`, definition.streams, "effect")
  const { initial, migrate, version } = definition
  const calls = definition.calls as Record<string, Handler<unknown, unknown>>
  const payloads = new Map<string, Schemas.Standard>(Object.entries(definition.payloads ?? {}))
  DefinitionChecks.known(...Object.keys(calls))(`the actor ${name}, in its payloads,`, definition.payloads)
  const schemaOf = (call: string): Schema.Codec<unknown, unknown> =>
    payloads.has(call)
      ? Schemas.of(payloads.get(call))
      : (calls[call]?.length ?? 0) > 1
      ? Caller.uncheckedPayload
      : Caller.undeclaredPayload
  const effect = Actor.make(name, {
    state: Schemas.ofState(definition.state),
    initial,
    version,
    migrate: migrate && ((stored, from) => migrate(ErrorValues.decode(stored), from)),
    calls: Object.keys(calls).map((call) =>
      Rpc.make(call, { payload: schemaOf(call), success: Schemas.any, error: failureSchema })
    )
  })
  const type = { effect, initial: ErrorValues.encode(initial) }
  const layer = effect.toLayer(
    (own) =>
      Record.map(
        calls,
        (_, call) => (payload: unknown) =>
          handle(type, own, (self) => calls[call]!(self, Schemas.parse(payloads.get(call), payload)))
      ),
    definition as Actor.LayerOptions
  )
  return {
    effect: effect as never,
    layer: Layer.provide(layer, Layer.succeed(Spans.IsAsync, true)),
    streams: definition.streams
  }
}
