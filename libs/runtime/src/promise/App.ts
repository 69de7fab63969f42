/** A running application, as a program without Effect sees it. */
// @effect-diagnostics newPromise:off
import { Cause, type Context, Deferred, Effect, Exit, Layer, Predicate, Record, Scope, Stream } from "effect"
import type { Fiber, Schema } from "effect"
import type { Workflow } from "effect/workflow"
import type * as Actor from "../actors/Actor.ts"
import { ActorError } from "../base/ActorError.ts"
import * as InProgram from "../admin/InProgram.ts"
import type { Page, Paging } from "../admin/Pages.ts"
import * as Exposing from "../http/Exposing.ts"
import * as Handler from "../http/Handler.ts"
import type { Services } from "../actors/Service.ts"
import { Declared } from "../retention/OwnTimes.ts"
import * as Digests from "../workflows/body/Digests.ts"
import type { Perform } from "./Bridge.ts"
import * as Caller from "./Caller.ts"

type Exposed =
  | Caller.ActorType
  | Caller.WorkflowType
  | { readonly actor: Caller.ActorType; readonly calls?: ReadonlyArray<string>; readonly state?: boolean }
  | { readonly workflow: Caller.WorkflowType; readonly events?: ReadonlyArray<Caller.EventType> }

export interface Program {
  readonly actors?: ReadonlyArray<Caller.ActorType> | undefined
  readonly workflows?: ReadonlyArray<Caller.WorkflowType> | undefined
  /** What can be reached over HTTP. */
  readonly expose?: ReadonlyArray<Exposed> | undefined
  /** Actors and workflows that are written with Effect. */
  readonly layer?: Layer.Layer<never, unknown, Services> | undefined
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
  /** Finds and repairs runs. An `AdminError` has the `reason` `NotFound`, `Invalid` or `Refused`. */
  readonly workflows: {
    readonly list: (options?: InProgram.Filter & Paging) => Promise<Page<InProgram.Run>>
    readonly count: (filter?: InProgram.Filter) => Promise<Array<InProgram.Count>>
    readonly show: (workflow: Named, key: string) => Promise<InProgram.Details>
    readonly repair: (workflow: Named, key: string, action: InProgram.Action) => Promise<void>
    readonly repairAll: (filter: InProgram.Filter, action: InProgram.Action) => Promise<InProgram.Repaired>
  }
  /** Serves what the program exposes. */
  readonly fetch: Handler.Handler
}

export interface App extends Calls, AsyncDisposable {
  /** Hands the work over, and stops. Calls that still wait then fail. */
  readonly close: () => Promise<void>
}

export const layerOf = (
  { actors = [], expose = [], layer = Layer.empty, workflows = [] }: Program
): Layer.Layer<never, never, Services> =>
  Layer.provide(
    Exposing.expose(expose.map(exposedOf)),
    Layer.mergeAll(Layer.orDie(layer), ...[...actors, ...workflows].map(({ layer }) => layer))
  )

const exposedOf = (given: Exposed): Exposing.Exposed => {
  if ("actor" in given) return { ...given, actor: given.actor.effect }
  if (!("workflow" in given)) {
    return Predicate.hasProperty(given, "events") ? exposedOf({ workflow: given as Caller.WorkflowType }) : given.effect
  }
  const { workflow, events = workflow.events } = given
  return { ...given, workflow: workflow.effect, events: events.map(({ effect }) => effect) }
}

type Readable = Actor.Actor<Schema.Never, never> & Actor.Listing<Schema.Never>

const closedError = (): ActorError =>
  new ActorError({ message: "the application is closed: a call that had begun may have taken effect" })

const interrupted = "the run was interrupted, so it has no result"

/** @param closed ends when the application has closed. */
export const appOf = (
  context: Context.Context<Services>,
  closed: Effect.Effect<void> = Effect.never,
  isClosing: () => boolean = () => false
): Calls => {
  const refusal = Effect.andThen(closed, Effect.failSync(closedError))
  const [fork, open] = [Effect.runForkWith(Digests.inOrder(context)), new Set<Fiber.Fiber<unknown>>()]
  const closing = fork(closed)
  closing.addObserver(() => open.forEach((fiber) => fiber.interruptUnsafe()))
  const perform: Perform = (effect) =>
    new Promise((resolve, reject) => {
      if (closing.pollUnsafe() !== undefined) return reject(closedError())
      const fiber = fork(effect as Effect.Effect<never>)
      open.add(fiber)
      fiber.addObserver((exit) => {
        open.delete(fiber)
        if (Exit.isSuccess(exit)) resolve(exit.value)
        else if (closing.pollUnsafe() !== undefined || (isClosing() && Exit.hasInterrupts(exit))) reject(closedError())
        else reject(Cause.hasInterruptsOnly(exit.cause) ? new Error(interrupted) : Cause.squash(exit.cause))
      })
    })
  const iterate = <A, E>(
    stream: Stream.Stream<A, E, Services>,
    end: Effect.Effect<void, ActorError>
  ): AsyncIterable<A> => Stream.toAsyncIterableWith(Stream.interruptWhen(stream, end), context)
  let handler: Promise<Handler.Handler> | undefined
  return {
    ...Caller.make(perform),
    changes: (actor, id) => iterate((Caller.inner<unknown>(actor) as Readable).changes(id), closed),
    list: (actor, options) => iterate((Caller.inner<unknown>(actor) as Readable).list(options), refusal),
    workflows: Record.map(
      { ...InProgram },
      (operation) => (first: unknown, ...others: ReadonlyArray<unknown>) =>
        perform<never>(Reflect.apply(operation, undefined, [Caller.inner(first), ...others]))
    ),
    fetch: (request, options) => (handler ??= perform(Handler.handler)).then((serve) => serve(request, options))
  }
}

export const open = <E>(program: Program, base: Layer.Layer<Services, E>): Promise<{ readonly app: App }> => {
  const [scope, closed] = [Scope.makeUnsafe(), Deferred.makeUnsafe<void>()]
  const stop = Effect.ensuring(Scope.close(scope, Exit.void), Deferred.succeed(closed, undefined))
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => closing ??= Effect.runPromise(stop)
  return Layer.buildWithScope(
    Object.keys(program).length === 0 ? base : Layer.provideMerge(layerOf(program), base),
    scope
  ).pipe(
    Effect.provideService(Declared, (program.workflows ?? []).map(({ effect }) => effect)),
    Effect.map((context) => ({
      app: {
        ...appOf(context, Deferred.await(closed), () => scope.state._tag === "Closed"),
        close,
        [Symbol.asyncDispose]: close
      }
    })),
    Effect.onError(() => stop),
    Effect.runPromise
  )
}
