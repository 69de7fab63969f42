/** A running application, as a program without Effect sees it. */
// @effect-diagnostics newPromise:off
import { Cause, ConfigProvider, Context, Deferred, Effect, Exit, Layer, Predicate, Record, Scope, Stream } from "effect"
import type { Fiber, Schema } from "effect"
import { ClusterError } from "effect/cluster"
import type { Workflow } from "effect/workflow"
import type * as Actor from "../actors/Actor.ts"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Interrupts from "@dkv/shards/base/errors/Interrupts"
import { PayloadError } from "@dkv/shards/base/errors/PayloadError"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import { isFull } from "@dkv/shards/base/Retries"
import { NoRoom } from "@dkv/shards/storage/space/Reserve"
import * as RunAdmin from "../admin/runs/RunAdmin.ts"
import type { Page, Paging } from "../admin/Pages.ts"
import * as Exposing from "../http/Exposing.ts"
import * as Handler from "../http/Handler.ts"
import { Actors, type Services } from "../actors/ActorsService.ts"
import { Declared } from "../retention/WorkflowRetentions.ts"
import * as RunIds from "@dkv/workflows/body/RunIds"
import { Around, Within } from "@dkv/workflows/body/Task"
import { current, type Perform } from "./Bridge.ts"
import * as Caller from "./Caller.ts"
import * as Subscriptions from "../admin/Subscriptions.ts"
import * as DurableStream from "../DurableStream.ts"
import * as Copies from "./checks/Copies.ts"
import * as DefinitionChecks from "./checks/DefinitionChecks.ts"
import type { ScheduleType } from "./Schedule.ts"
import * as ScheduleAdmin from "../admin/schedules/ScheduleAdmin.ts"
import * as ScheduleLayers from "../schedules/Layers.ts"
import type { StreamType } from "./Stream.ts"
import * as OpenTelemetry from "@dkv/shards/base/OpenTelemetry"
import * as CallerIdentity from "../actors/CallerIdentity.ts"
import * as DerivedKeys from "../actors/DerivedKeys.ts"
import * as Logging from "./Logging.ts"
import * as HotReload from "./HotReload.ts"
import * as DefinitionLists from "./checks/DefinitionLists.ts"
import * as Trouble from "./Trouble.ts"
import * as RenamedActors from "./checks/RenamedActors.ts"

type Exposed =
  | Caller.WorkflowType
  | {
    readonly actor: Caller.ActorType
    /** The calls that external callers may make. */
    readonly calls: ReadonlyArray<string>
    /** Whether the state can be read and followed. Default false. */
    readonly state?: boolean
    readonly streams?: ReadonlyArray<StreamType>
  }
  | {
    readonly workflow: Caller.WorkflowType
    /** The events that external callers may send. Default: none. It is required if the definition has `events`. */
    readonly events?: ReadonlyArray<Caller.EventType>
    /** What a start may do with a run that has its key. A start with an event needs `rerun`. Default: nothing. */
    readonly ifExists?: ReadonlyArray<"rerun" | "replace">
    readonly streams?: ReadonlyArray<StreamType>
  }

export interface Program {
  readonly actors?: ReadonlyArray<Caller.ActorType> | undefined
  readonly workflows?: ReadonlyArray<Caller.WorkflowType> | undefined
  /** All schedules of the program. A deploy removes a stored one that is not listed. */
  readonly schedules?: ReadonlyArray<ScheduleType> | undefined
  /** What can be reached over HTTP. */
  readonly expose?: ReadonlyArray<Exposed> | undefined
  /** Actors and workflows that are written with Effect. */
  readonly layer?: Layer.Layer<never, unknown, Services> | undefined
  /** Gets each run that fails, pauses or is blocked, and each such message. It gets each at least once. */
  readonly onTrouble?: Trouble.OnTrouble | undefined
}

type Named = string | Caller.Either<Workflow.Any>

export interface Calls extends Caller.Caller {
  /** The state now, and after each change. */
  readonly changes: <D extends Caller.Either<Caller.AnyActor>>(actor: D, id: string) => AsyncIterable<Caller.StateOf<D>>
  /** The actors that have a stored state. */
  readonly list: <D extends Caller.Either<Caller.AnyActor>>(
    actor: D,
    options?: { readonly prefix?: string | undefined }
  ) => AsyncIterable<{ readonly id: string; readonly state: Caller.StateOf<D> }>
  /** Finds, repairs and holds runs. An `AdminError` has the `reason` `NotFound`, `Invalid` or `Refused`. */
  readonly workflows: {
    readonly list: (options?: RunAdmin.Filter & Paging) => Promise<Page<RunAdmin.Run>>
    readonly count: (filter?: RunAdmin.Filter) => Promise<Array<RunAdmin.Count>>
    readonly show: (workflow: Named, key: string, options?: RunAdmin.ShowOptions) => Promise<RunAdmin.Details>
    readonly repair: (workflow: Named, key: string, action: RunAdmin.Action) => Promise<void>
    readonly repairAll: (filter: RunAdmin.Filter, action: RunAdmin.Action) => Promise<RunAdmin.Repaired>
    readonly hold: (workflow: Named) => Promise<Array<RunAdmin.Hold>>
    readonly release: (workflow: Named) => Promise<Array<RunAdmin.Hold>>
    readonly holdAll: () => Promise<Array<RunAdmin.Hold>>
    readonly releaseAll: () => Promise<Array<RunAdmin.Hold>>
    readonly holds: () => Promise<Array<RunAdmin.Hold>>
  }
  /** Serves what the program exposes. The option `authorize` decides who may call. */
  readonly fetch: Handler.Handler
}

export interface Additions {
  /**
   * For a readiness probe: whether this process reaches a majority of its cluster, and is not closing. Other runners must also reach a
   * runner, and a process that only calls needs a runner that is up.
   */
  readonly isReady: () => boolean
  /** Lists and controls schedules. An `AdminError` has the `reason` `NotFound`, `Invalid` or `Refused`. */
  readonly schedules: {
    readonly list: (options?: Paging) => Promise<Page<ScheduleAdmin.Schedule>>
    readonly show: (schedule: string | ScheduleType) => Promise<ScheduleAdmin.Schedule>
    readonly pause: (schedule: string | ScheduleType) => Promise<ScheduleAdmin.Schedule>
    readonly resume: (schedule: string | ScheduleType) => Promise<ScheduleAdmin.Schedule>
    readonly trigger: (schedule: string | ScheduleType) => Promise<ScheduleAdmin.Triggered>
    readonly backfill: (
      schedule: string | ScheduleType,
      options: ScheduleAdmin.Backfill
    ) => Promise<ScheduleAdmin.Backfilled>
    readonly cancel: (schedule: string | ScheduleType) => Promise<ScheduleAdmin.Schedule>
  }
  /** Calls, sends and starts in the name of a user. The handler or the run gets that as its `caller`. */
  readonly as: (user: string) => Caller.Caller
  /** The status and the labels of a run: now, and after each change. It ends with the run. */
  readonly changes: (workflow: Caller.Either<Workflow.Any>, key: string) => AsyncIterable<Subscriptions.Progress>
  /** Follows a stream of an actor or a run. That of a run ends when the run has finished, and fails if there is no such run. */
  readonly read: <A>(
    owner: Caller.Either<Caller.AnyActor | Workflow.Any>,
    id: string,
    stream: Caller.Either<DurableStream.DurableStream<Schema.Codec<A, unknown>>>,
    options?: DurableStream.ReadOptions
  ) => AsyncIterable<DurableStream.Entry<A>>
}

/** What `serve` and `connect` return. Later versions add members, so give a mock a `Pick` of it. */
export type Application = Additions & App

/** The basic part of an `Application`. Programs implement it in mocks, so it gets no further members. */
export interface App extends Calls, AsyncDisposable {
  /** Hands the work over, and stops. Calls that still wait then fail. */
  readonly close: () => Promise<void>
}

export const check = (
  { actors = [], expose = [], layer, onTrouble, schedules = [], workflows = [] }: Program
): void => {
  Trouble.check(onTrouble)
  DefinitionLists.check("actors", actors, "layer")
  DefinitionLists.check("workflows", workflows, "layer")
  for (const list of [actors, workflows]) if (Array.isArray(list)) list.forEach(Copies.check)
  DefinitionLists.check("expose", expose, "effect", "actor", "workflow")
  DefinitionLists.check("schedules", schedules, "workflow")
  // The workflow may be part of `layer`, and any other iterable may give its entries only once.
  if (layer !== undefined || !Array.isArray(schedules) || !Array.isArray(workflows)) return
  const names = new Set(workflows.map(({ effect }: Caller.WorkflowType) => effect._tag))
  const lone: ScheduleType | undefined = schedules.find(({ workflow }: ScheduleType) => !names.has(workflow))
  if (lone === undefined) return
  throw new ActorsError({
    message:
      `the schedule ${lone.name} starts the workflow ${lone.workflow}, which the program lacks: add it to workflows`
  })
}

export const layerOf = (program: Program): Layer.Layer<never, never, Services> => {
  check(program)
  const { actors = [], expose = [], layer = Layer.empty, schedules = [], workflows = [] } = program
  const definitions = [...actors, ...workflows, ...schedules]
  const code = Layer.provide(
    Layer.mergeAll(Layer.orDie(layer), ...definitions.map(({ layer }) => layer)),
    [
      Layer.effectDiscard(RenamedActors.check([...actors].map(({ effect }) => effect))),
      Trouble.layerOf(program.onTrouble)
    ]
  )
  // A program that only calls may share its runtime with one that has schedules, as in a test.
  const runsNothing = definitions.length === 0 && program.layer === undefined
  return Layer.provide(Exposing.expose(expose.map(exposedOf)), runsNothing ? code : ScheduleLayers.ofProgram(code))
}

const exposedOf = (given: Exposed): Exposing.Exposed => {
  if ("actor" in given) {
    const { actor, streams = actor.streams } = given
    if (!Predicate.hasProperty(actor.effect, "send")) throw notExposable("actor")
    DefinitionLists.check(`streams of ${actor.effect.name}`, streams ?? [], "effect")
    return { ...given, actor: actor.effect, streams: streams?.map(({ effect }) => effect) }
  }
  if (!("workflow" in given)) {
    // An actor alone is refused, because it lists no calls.
    return Predicate.hasProperty(given, "events")
      ? exposedOf({ workflow: given })
      : (given as Caller.WorkflowType).effect
  }
  const { workflow, events = [], streams = workflow.streams } = given
  if (!Predicate.hasProperty(workflow.effect, "payloadSchema")) throw notExposable("workflow")
  if (given.events === undefined && workflow.events.length > 0) throw noEvents(workflow)
  DefinitionLists.check(`events of ${workflow.effect._tag}`, events, "effect")
  DefinitionLists.check(`streams of ${workflow.effect._tag}`, streams ?? [], "effect")
  return {
    ...given,
    workflow: workflow.effect,
    events: events.map(({ effect }) => effect),
    streams: streams?.map(({ effect }) => effect)
  }
}

const noEvents = ({ effect: { _tag }, events }: Caller.WorkflowType): ActorsError =>
  new ActorsError({
    message: `expose is wrong: it does not list the events of ${_tag}, and some may be meant only for your own code. ` +
      `Write { workflow: ${_tag}, events: […] } with the public ones of [${
        events.map(({ effect }) => effect.name).join(", ")
      }]`
  })

const notExposable = (field: "actor" | "workflow"): ActorsError =>
  new ActorsError({
    message: `the field ${field} in expose must be what ${field}() has returned. ` +
      "For a definition that is written with Effect, add Actors.expose([…]) to layer"
  })

const checkReading = DefinitionChecks.known("after", "last", "follow", "allAttempts")

type Readable = Actor.Actor<Schema.Never, never> & Actor.Listing<Schema.Never>

export const closedError = (): ActorError =>
  new ActorError({ message: "the application is closed: a call that had begun may have taken effect" })

const errorOfInterrupt = (cause: Cause.Cause<unknown>): Error =>
  Interrupts.isStored(cause) ? new Error("the run was interrupted, so it has no result") : new ActorError({
    message:
      "the connection to the store has closed, so the outcome is unknown: the call may have taken effect, and a run " +
      "continues. Repeat it with the same key when the application is back"
  })

/** The engine of workflows reports a failure of the store as Effect's `PersistenceError`. */
const errorOf = (error: unknown): unknown => {
  if (!(error instanceof ClusterError.PersistenceError)) return error
  const { cause, message } = error
  return isFull(cause) || cause instanceof NoRoom
    ? new ActorError({ message, reason: "Full", cause })
    : new ActorError({
      message: `the request may or may not have taken effect, so repeat it with the same key: ${message}`,
      cause
    })
}

const performerOf = (
  context: Context.Context<Services>,
  closed: Effect.Effect<void>,
  isClosing: () => boolean
): Perform => {
  const services = RunIds.inOrder(context)
  const open = new Set<Fiber.Fiber<unknown>>()
  const closing = Effect.runForkWith(services)(closed)
  closing.addObserver(() => open.forEach((fiber) => fiber.interruptUnsafe()))
  const perform: Perform = (effect) =>
    new Promise((resolve, reject) => {
      const fail = (error: unknown): void => resolve(Stacks.rejectAtCaller(error))
      if (closing.pollUnsafe() !== undefined) return fail(closedError())
      const fiber = Effect.runForkWith(OpenTelemetry.withActive(withAttempt(services)))(effect as Effect.Effect<never>)
      const early = fiber.pollUnsafe()
      // A payload is checked at once, so the line of the program is still on the stack.
      const error = early?._tag === "Failure" ? Cause.squash(early.cause) : undefined
      if (error instanceof PayloadError) {
        Error.captureStackTrace(error, perform)
        return reject(error)
      }
      open.add(fiber)
      fiber.addObserver((exit) => {
        open.delete(fiber)
        if (Exit.isSuccess(exit)) resolve(exit.value)
        else if (closing.pollUnsafe() !== undefined || (isClosing() && Exit.hasInterrupts(exit))) fail(closedError())
        else {
          fail(Cause.hasInterruptsOnly(exit.cause) ? errorOfInterrupt(exit.cause) : errorOf(Cause.squash(exit.cause)))
        }
      })
    })
  return perform
}

const withAttempt = <R>(services: Context.Context<R>): Context.Context<R> => {
  const bridge = current()
  if (bridge?.isOver !== false) return services
  const own = bridge.context()
  return Context.add(
    Context.add(services, Around, Context.get(own, Within)),
    DerivedKeys.Around,
    DerivedKeys.attemptIn(own)
  )
}

/** @param closed ends when the application has closed. */
export const appOf = (
  context: Context.Context<Services>,
  closed: Effect.Effect<void> = Effect.never,
  isClosing: () => boolean = () => false
): Additions & Calls => {
  const perform = performerOf(context, closed, isClosing)
  const refusal = Effect.andThen(closed, Effect.failSync(closedError))
  const iterate = <A, E>(
    stream: Stream.Stream<A, E, Services>,
    end: Effect.Effect<void, ActorError>
  ): AsyncIterable<A> =>
    stream.pipe(
      // The runtime interrupts its streams before the application has closed.
      Stream.catchCauseIf((cause) => isClosing() && Cause.hasInterruptsOnly(cause), () => Stream.never),
      Stream.interruptWhen(end),
      Stream.toAsyncIterableWith(context)
    )
  let handler: Promise<Handler.Handler> | undefined
  return {
    ...Caller.make(perform),
    isReady: () => !isClosing() && Context.get(context, Actors).isReady(),
    as: (user) => Caller.make((effect) => perform(CallerIdentity.as(user)(effect))),
    changes: (given: unknown, id: string, surplus?: unknown) => {
      OptionChecks.refuseArgument("changes", surplus, "changes takes no options. Leave the loop to end it")
      const owner = Caller.inner(given) as Readable | Workflow.Any
      return iterate(
        "changes" in owner ? owner.changes(id) : Subscriptions.changes(owner, id),
        closed
      ) as AsyncIterable<
        never
      >
    },
    read: (owner, id, stream, options) => {
      checkReading("read", options)
      return iterate(DurableStream.read(Caller.inner(owner), id, Caller.inner(stream), options), refusal)
    },
    list: (actor, options) => iterate((Caller.inner<unknown>(actor) as Readable).list(options), refusal),
    workflows: Record.map(
      { ...RunAdmin },
      (operation) => (first?: unknown, ...others: ReadonlyArray<unknown>) =>
        perform<never>(Reflect.apply(operation, undefined, [Caller.inner(first), ...others]))
    ),
    schedules: Record.map(
      { ...ScheduleAdmin },
      (operation) => (...given: ReadonlyArray<unknown>) => perform<never>(Reflect.apply(operation, undefined, given))
    ),
    fetch: (request, options) =>
      (handler ??= perform(Effect.setContext(Handler.handler, context))).then((serve) => serve(request, options))
  }
}

export interface Opened {
  readonly app: Application
  /** Replaces the code. If it rejects, the old code goes on. One at a time. */
  readonly deploy: (program: Program) => Promise<void>
  readonly perform: Perform
  readonly isClosing: () => boolean
  /** Never rejects. */
  readonly closed: Promise<void>
}

export const open = <E>(
  program: Program,
  runtime: Layer.Layer<Services, E>,
  logger?: Logging.ProgramLogger
): Promise<Opened> => {
  // The runtime itself gets no tracer, because its background work belongs to no request.
  const base = Layer.merge(
    Layer.provideMerge(runtime, Layer.succeedContext(Logging.services(logger))),
    Layer.succeedContext(OpenTelemetry.services())
  )
  const [scope, closed] = [Scope.makeUnsafe(), Deferred.makeUnsafe<void>()]
  const stop = Effect.ensuring(Scope.close(scope, Exit.void), Deferred.succeed(closed, undefined))
  let closing: Promise<void> | undefined
  let onClosed: () => void
  const close = (): Promise<void> => closing ??= Effect.runPromise(stop).finally(onClosed)
  const isClosing = (): boolean => scope.state._tag === "Closed"
  const first = layerOf(program)
  return Effect.gen(function*() {
    const context = yield* Layer.buildWithScope(base, scope)
    const deploy = yield* Scope.provide(HotReload.make, scope)
    yield* Effect.provideContext(deploy(first), context)
    const whenClosed = Deferred.await(closed)
    const perform = performerOf(context, whenClosed, isClosing)
    return {
      app: { ...appOf(context, whenClosed, isClosing), close, [Symbol.asyncDispose]: close },
      deploy: (next: Program) => perform(Effect.setContext(withVariables(deploy(layerOf(next))), context)),
      perform,
      isClosing,
      closed: new Promise<void>((resolve) => onClosed = resolve)
    }
  }).pipe(
    withVariables,
    Effect.provideService(Declared, (program.workflows ?? []).map(({ effect }) => effect)),
    Effect.onError(() => stop),
    Effect.runPromise
  )
}

/** The default keeps the variables as they were at its first use in the process. */
const withVariables = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(effect, ConfigProvider.ConfigProvider, ConfigProvider.fromEnv())
