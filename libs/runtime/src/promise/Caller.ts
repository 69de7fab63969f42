/** What an application, a handler and a workflow can all do. Each method takes the definitions of both styles. */
import { Context, Effect, type Layer, Predicate, Record, Schema } from "effect"
import type { DurableDeferred, Workflow } from "effect/workflow"
import * as Copies from "./checks/Copies.ts"
import * as DerivedKeys from "../actors/DerivedKeys.ts"
import * as Fingerprint from "../actors/Fingerprint.ts"
import * as MisplacedOptions from "../actors/MisplacedOptions.ts"
import * as CallSites from "@dkv/shards/base/CallSites"
import * as Exits from "@dkv/workflows/journal/Exits"
import { payloadError } from "@dkv/shards/base/errors/PayloadError"
import type { Services } from "../actors/ActorsService.ts"
import * as ActorSteps from "@dkv/workflows/steps/ActorSteps"
import * as OriginalPayload from "@dkv/workflows/steps/OriginalPayload"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Bridge, current, type Perform } from "./Bridge.ts"
import * as DefinitionChecks from "./checks/DefinitionChecks.ts"
import { type Kind, OperationPromise } from "./OperationPromise.ts"
import { Awaiter } from "@dkv/workflows/steps/Children"
import * as StartWithOptions from "@dkv/workflows/starts/StartWithOptions"
import * as Events from "@dkv/workflows/Events"
import { repeats } from "@dkv/workflows/steps/WaitSteps"
import type { StreamType } from "./Stream.ts"
import type { WithTexts } from "@dkv/shards/base/time/Durations"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import { shown } from "@dkv/shards/base/ValueText"
import { refuseArgument, surplusOf } from "@dkv/shards/base/OptionChecks"
import * as ChildDefaults from "./ChildDefaults.ts"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import { unstorable } from "@dkv/workflows/body/Task"
import * as Schemas from "./Schemas.ts"
import { Current } from "@dkv/workflows/body/Body"
import { isDeepStrictEqual } from "node:util"
import * as FirstPayload from "@dkv/workflows/requests/FirstPayload"

type Any<A = unknown> = Effect.Effect<A, unknown, unknown>

export interface AnyActor {
  readonly name: string
  readonly call: (id: string) => object
  readonly send: (id: string) => object
  readonly state: (id: string) => Any
}

export interface Defined<A> {
  /** The same definition, for programs with Effect. */
  readonly effect: A
  readonly layer: Layer.Layer<never, never, Services>
  readonly streams?: ReadonlyArray<StreamType> | undefined
}

export type ActorType<A = AnyActor> = Defined<A>

export interface WorkflowType<W = Workflow.Any> extends Defined<W> {
  readonly events: ReadonlyArray<EventType>
}

export interface EventType<Input = unknown, Output = Input> {
  readonly effect: DurableDeferred.DurableDeferred<Schema.Codec<Input, unknown>>
  readonly parse: (input: unknown) => Output
}

export type Either<A> = A | { readonly effect: A }
export type Inner<D> = D extends { readonly effect: infer A } ? A : D

export const inner = <A>(given: Either<A>): A => Predicate.hasProperty(given, "effect") ? given.effect as A : given as A

/** The methods of `call` or `send`, with promises. */
export type Methods<D, Way extends string> = Inner<D> extends { readonly [_ in Way]: (id: string) => infer M } ? {
    readonly [Name in keyof M]: M[Name] extends (payload: infer P, options?: infer O) => Any<infer A>
      ? (payload: P, options?: WithTexts<O>) => Promise<A> :
      never
  } :
  never

export type StateOf<D> = Inner<D> extends { readonly state: (id: string) => Any<infer S> } ? S : never
export type PayloadOf<D> = Inner<D> extends { readonly payloadSchema: { readonly Type: infer A } } ? A : never
export type ResultOf<D> = Inner<D> extends { readonly successSchema: { readonly Type: infer A } } ? A : never

export interface Caller {
  /** Calls an actor, and waits for its answer. */
  readonly call: <D extends Either<AnyActor>>(actor: D, id: string) => Methods<D, "call">
  /** Stores a message for an actor. In a handler, it is part of the commit. */
  readonly send: <D extends Either<AnyActor>>(actor: D, id: string) => Methods<D, "send">
  /** The committed state of an actor. */
  readonly state: <D extends Either<AnyActor>>(actor: D, id: string) => Promise<StateOf<D>>
  /** Starts a run, and returns its key. The options say what happens if that key has a run. By default, it is kept, and must have the same payload. */
  readonly start: <D extends Either<Workflow.Any>, E extends Either<DurableDeferred.Any> = never>(
    workflow: D,
    payload: PayloadOf<D>,
    options?: StartWithOptions.StartOptions<E, NoInfer<ResultOf<E>>>
  ) => Promise<string>
  /** Starts a run unless its key has one, and waits for its result. With `keep`, that run may have another payload.
   * It has the type parameters of `start`, so a program can call either. */
  readonly execute: <D extends Either<Workflow.Any>, _ extends Either<DurableDeferred.Any> = never>(
    workflow: D,
    payload: PayloadOf<D>,
    options?: { readonly ifExists: "keep" }
  ) => Promise<ResultOf<D>>
  /** Sends an event to the run with this key. */
  readonly emit: <D extends Either<DurableDeferred.Any>>(
    workflow: Either<Workflow.Any>,
    key: string,
    event: D,
    ...value: undefined extends ResultOf<D> ? [value?: ResultOf<D>, options?: Events.EmitOptions]
      : [value: ResultOf<D>, options?: Events.EmitOptions]
  ) => Promise<void>
}

const encoders = new WeakMap<Schema.Top, (value: unknown) => Effect.Effect<unknown, Schema.SchemaError, unknown>>()

/** A checked copy with its defaults. The caller may change the original before it is stored. */
export const accepted = (title: string, schema: Schema.Top, value: unknown): Any =>
  withRealChance(copyOf(title, schema, value))

const copyOf = (title: string, schema: Schema.Top, value: unknown): Any => {
  if (!encoders.has(schema)) {
    // The copy passes the schema of an async definition, so the original need not.
    encoders.set(schema, Schema.encodeUnknownEffect(Schema.toCodecJson(isAsync(schema) ? Schemas.any : schema)))
  }
  const checked = encoders.get(schema)!(value).pipe(
    Effect.flatMap(Exits.codecOf(schema).decode),
    Effect.mapError(({ issue }) => {
      const error = payloadError(title, issue)
      // No data makes an instance of a class, so that is a mistake in the code.
      return isAsync(schema) && !ErrorValues.isStorable(value) ? unstorable(error) : error
    })
  )
  return checked
}

const isAsync = (schema: Schema.Top): boolean => Schema.resolveAnnotations(schema)?.["dkv/parse"] !== undefined

/** The defaults of a payload are stored, so in a body they may come from any source of chance. */
const withRealChance = <A>(effect: Any<A>): Any<A> =>
  Effect.withFiber((fiber) => {
    const surroundings = fiber.getRef(Current)?.surroundings
    if (surroundings?.isOpen !== true) return effect
    return Effect.acquireUseRelease(
      Effect.sync(() => surroundings.realChances++),
      () => effect,
      () => Effect.sync(() => surroundings.realChances--)
    )
  })

const checkOptions = {
  work: DefinitionChecks.known("idempotencyKey", "timeout", "onRetry"),
  message: DefinitionChecks.known("idempotencyKey", "delay", "onRetry")
}

/** The schema of a call whose handler declares no payload. That may still read one, through a parameter with a default. */
export const undeclaredPayload: Schema.Codec<unknown, unknown> = Schemas.of()

/** The schema of a call whose handler declares a payload, and that has no entry in `payloads`. */
export const uncheckedPayload: Schema.Codec<unknown, unknown> = Schemas.of()

const declaredBy = (schema: Schema.Top): MisplacedOptions.Declared =>
  schema === undeclaredPayload || schema === Schema.Void ? "none" : schema === uncheckedPayload ? "any" : "schema"

/** A message that is part of a commit gets none. */
const derivesKey = (bridge: Bridge | undefined, perform: Perform, kind: Kind): boolean => {
  if (bridge === undefined) return false
  const context = bridge.context()
  const isInCommit = kind === "message" && perform === bridge.perform &&
    Context.get(context, Changes.Current) !== undefined
  return !isInCommit && DerivedKeys.attemptIn(context) !== undefined
}

export const methodsOf = (perform: Perform, actor: AnyActor, methods: object, kind: Exclude<Kind, "wait">): never =>
  Record.map(
    methods as Record<string, (payload: unknown, options: unknown) => Any>,
    (method, name) => (payload: unknown, options: unknown) => {
      const schema = Copies.definitionOf(actor).calls.get(name)!.rpc.payloadSchema
      const check = (value: unknown): Any => accepted(name, schema, value)
      const bridge = current()
      const hasKey = Predicate.hasProperty(options, "idempotencyKey") || derivesKey(bridge, perform, kind)
      // The error of a handler or a run reaches an operator, and its stack lacks this line.
      const place = hasKey && bridge !== undefined ? CallSites.capture() : undefined
      return perform(
        Effect.flatMap(check(payload), (copy) => {
          checkOptions[kind](name, options)
          if (options === undefined) MisplacedOptions.refuse(name, declaredBy(schema), payload, copy)
          const original = OriginalPayload.of(payload, copy, check)
          const sent = OriginalPayload.provide(method(copy, options), original)
          if (!hasKey) return sent
          return Effect.flatMap(
            original,
            (written) =>
              Effect.provideService(sent, Fingerprint.Written, { fingerprint: Fingerprint.of(name, written), place })
          )
        }),
        kind
      )
    }
  ) as never

type AnyWorkflow = Workflow.Workflow<string, Workflow.AnyStructSchema, Schema.Top, Schema.Top>

const execution = (
  given: Either<Workflow.Any>,
  payload: unknown,
  begin: (workflow: AnyWorkflow, copy: never, key: string) => Any
): Any<never> => {
  const workflow = inner(given) as AnyWorkflow
  const execute = (copy: unknown): Any<never> =>
    Effect.provideService(
      begin(workflow, copy as never, workflow.idempotencyKey(copy)) as Any<never>,
      FirstPayload.Given,
      payload
    )
  return Effect.flatMap(
    accepted(workflow._tag, workflow.payloadSchema, payload),
    (copy) =>
      ActorSteps.match(() => execute(copy), (body) =>
        isDeepStrictEqual(copy, payload) ? execute(copy) : Effect.flatMap(
          ChildDefaults.stable(
            body,
            workflow,
            payload,
            copy,
            () => copyOf(workflow._tag, workflow.payloadSchema, payload)
          ),
          execute
        ))
  )
}

const unlessMistaken = <A>(mistake: string | undefined, effect: Any<A>): Any<A> =>
  mistake === undefined ? effect : Effect.die(new Mistake(mistake))

const isEvent = (given: unknown): boolean => Predicate.hasProperty(inner(given), "successSchema")

/** `list.map(start)` gives a number, which is no mistake. */
const mistakeOfStart = (options: unknown): string | undefined => {
  if (isEvent(options)) return "start does not take an event as its third argument: write { event, value }"
  if (typeof options === "string") {
    return `start does not take ${shown(options)} as its third argument: write { ifExists: "replace" }, for example`
  }
  const [other] = surplusOf(options, StartWithOptions.fields)
  return other && `the option ${other} of start is unknown. These are known: ${StartWithOptions.fields.join(", ")}`
}

const start = (given: Either<Workflow.Any>, payload: unknown, options: unknown): Any<never> => {
  if (!Predicate.isObject(options)) {
    return execution(given, payload, (workflow, copy, key) => Effect.as(workflow.execute(copy, { discard: true }), key))
  }
  const { event: carried, idempotencyKey, ifExists, value } = options as StartWithOptions.StartOptions<
    Either<DurableDeferred.Any>,
    unknown
  >
  const event = carried && inner(carried) as DurableDeferred.DurableDeferred<Schema.Top>
  if (event !== undefined && !isEvent(event)) {
    return Effect.die(
      new Error(`the event of a start is ${shown(event)}: give what event() has returned, and its value as value`)
    )
  }
  return execution(given, payload, (workflow, copy, key) =>
    Effect.flatMap(
      event === undefined ? Effect.succeed(value) : accepted(event.name, event.successSchema, value),
      (value) =>
        Effect.as(
          StartWithOptions.start(workflow, copy, { ifExists, event, value, idempotencyKey: textOf(idempotencyKey) }),
          key
        )
    ))
}

const textOf = (key: unknown): string | undefined =>
  (typeof key === "string" && key !== "") || typeof key === "number" ? String(key) : undefined

const checkEmit = DefinitionChecks.known("idempotencyKey")

export const make = (perform: Perform): Caller => ({
  call: (actor: Either<AnyActor>, id: string, surplus?: unknown) => {
    refuseArgument("call", surplus, "write call(Actor, id).name(payload, options)")
    return methodsOf(perform, inner(actor), inner(actor).call(id), "work")
  },
  send: (actor: Either<AnyActor>, id: string, surplus?: unknown) => {
    refuseArgument("send", surplus, "write send(Actor, id).name(payload, options)")
    return methodsOf(perform, inner(actor), inner(actor).send(id), "message")
  },
  state: (actor: Either<AnyActor>, id) => perform(inner(actor).state(id) as Any<never>),
  start: (workflow, payload, options) =>
    perform(
      unlessMistaken(mistakeOfStart(options), start(workflow, payload, options)),
      "message"
    ),
  execute: (workflow, payload, options?: unknown) => {
    const mayDiffer = isDeepStrictEqual(options, { ifExists: "keep" })
    const mistake = !mayDiffer && (Predicate.isObject(options) || typeof options === "string")
      ? `execute takes only { ifExists: "keep" } as its third argument: give options to start, and then call execute`
      : undefined
    const executed = unlessMistaken(
      mistake,
      execution(workflow, payload, (own, copy) => mayDiffer ? StartWithOptions.join(own, copy) : own.execute(copy))
    )
    const awaiter: Awaiter = { hasLost: () => result instanceof OperationPromise && result.hasLost }
    const result: Promise<never> = perform(Effect.provideService(executed, Awaiter, awaiter))
    if (result instanceof OperationPromise) {
      const onChange = (isWanted: boolean): void => awaiter.onChange?.(isWanted)
      result.consumers.onChange = onChange
      result.source = inner<{ readonly _tag: string } | undefined>(workflow)?._tag
    }
    return result
  },
  emit: (target, key, given, ...[value, options]) => {
    const event = inner<DurableDeferred.Any>(given) as DurableDeferred.DurableDeferred<Schema.Top>
    const check = (payload: unknown): Any => accepted(event.name, event.successSchema, payload)
    const sent = Effect.flatMap(check(value), (copy) => {
      checkEmit("emit", options)
      // Released programs may give a single event any value as its key.
      const idempotencyKey = repeats(event) ? options?.idempotencyKey : textOf(options?.idempotencyKey)
      const emitted = Events.emit(inner(target), key, event, copy, { idempotencyKey })
      return OriginalPayload.provide(
        emitted,
        Effect.map(OriginalPayload.of(value, copy, check), (original) => [original])
      )
    })
    return perform(sent, "message")
  }
})
