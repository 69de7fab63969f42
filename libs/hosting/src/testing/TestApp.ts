/** Tests without Effect whose clock stands still until they skip time. `docs/guides/applications/testing.md` has an example. */
// @effect-diagnostics asyncFunction:off
import { ActorsError, type Workflows } from "@dkv/runtime"
import {
  App,
  Logging,
  OptionChecks,
  OpenTelemetry,
  type SavedRunReplay,
  Serve,
  StartErrors,
  type WithTexts
} from "@dkv/runtime/internal"
import { Context, type Duration, Effect, Exit, Fiber, Layer, Scope } from "effect"
import * as ActorsTest from "./ActorsTest.ts"
import { AutoSkip } from "./AutoSkip.ts"
import * as FakeDate from "./FakeDate.ts"
import * as RealTime from "./RealTime.ts"
import * as TestRunner from "./TestRunner.ts"
import type { File, LoadOptions, ReplayOptions } from "./SavedRuns.ts"
import { Strict } from "./Strict.ts"
import { type IsStopped, Stops } from "./Stops.ts"

export interface TestOptions extends App.Program, TestRunner.Options, Pick<Serve.ServeOptions, "logger"> {
  /**
   * A warning of a mistake in the program rejects `execute`, `call`, `skip` or `close`. And each run is replayed at each wait, and at its end.
   * Default true.
   */
  readonly strict?: boolean | undefined
}

/** While the result of `call` or `execute` is awaited, time is skipped until it is there. */
export interface TestApp extends App.App {
  /** Fires the timers of this time in their order, and waits until all work is done. `skip(0)` only waits. */
  readonly skip: (time: Duration.Input) => Promise<void>
  /** The time of the test, in milliseconds since 1970. */
  readonly now: () => number
  /** Replaces the code. States, timers and waiting runs stay. */
  readonly deploy: (program: App.Program) => Promise<void>
}

/** What `serveTest` returns. Later versions add members, so give a mock a `Pick` of it. */
export type TestApplication = App.Application & TestApp & {
  readonly skip: (time: Duration.Input | string) => Promise<void>
  /** Replays a run that `dkvctl workflows save` has written, on the code of this test. It runs no step, and stores nothing. */
  readonly replay: (file: File, options?: ReplayOptions) => Promise<SavedRunReplay.Replayed>
  /** Puts such a run into the store of the test, where its further steps do run. Returns it, as `workflows.show` does, once it rests. */
  readonly load: (file: File, options?: LoadOptions) => Promise<Workflows.Details>
}

/** Runs a program on a member in memory, until `close`. It opens no port. */
export const serveTest = (options: WithTexts<TestOptions>): Promise<TestApplication> =>
  StartErrors.fromCaller(() => open(options as TestOptions))

const open = async (options: TestOptions): Promise<TestApplication> => {
  // A test may pass all options of its program.
  const message = OptionChecks.mistyped("the argument of serveTest", options, [
    "now",
    "patience",
    "strict",
    ...Object.keys(Serve.fields)
  ])
  if (message !== undefined) throw new ActorsError({ message })
  const strict = OptionChecks.isOn("strict", options.strict ?? true) ? new Strict() : undefined
  const guard = <A>(result: Promise<A>): Promise<A> => strict?.guard(result) ?? result
  const stops = new Stops()
  const logging = options.logger === undefined ? Context.empty() : Logging.services(options.logger)
  const scope = Scope.makeUnsafe()
  let now: (() => number) | undefined
  const run = <A, E>(effect: Effect.Effect<A, E>): Promise<A> =>
    FakeDate.within(() => now?.(), () => Effect.runPromise(effect, { scheduler: RealTime.scheduler }))
  const start = Effect.gen(function*() {
    yield* Scope.provide(FakeDate.install, scope)
    const strictness = Context.mergeAll(
      strict?.context ?? Context.empty(),
      stops.context,
      logging,
      FakeDate.servicesWith(() => now?.())
    )
    // `Sharding` would stop together with the first release.
    const sharding = { ...options.sharding, preemptiveShutdown: false }
    const runner = TestRunner.make({ ...options, ...strict && { workflowCacheBytes: 0 }, sharding })
    const context = Context.merge(yield* Effect.provideContext(runner, strictness), strictness)
    const { timeline } = Context.get(context, TestRunner.Current)!
    now = () => timeline.clocks.program.currentTimeMillisUnsafe()
    const deploy = deployer(yield* Scope.fork(scope))
    yield* Effect.provideContext(deploy(options), context)
    const { app } = yield* Effect.acquireRelease(
      Effect.promise(() => App.open({}, Layer.succeedContext(context))),
      ({ app }) => Effect.promise(() => app.close())
    )
    const awaiting = new AutoSkip(timeline, guard, () => whyStuck(app))
    yield* Effect.addFinalizer(() => Effect.sync(() => awaiting.close()))
    const whileOpen = <A, E>(effect: Effect.Effect<A, E, TestRunner.Services>): Promise<A> =>
      scope.state._tag === "Closed"
        ? Promise.reject(new ActorsError({ message: "the app of this test is closed" }))
        : guard(run(Effect.flatMap(Effect.forkIn(Effect.provideContext(effect, context), scope), Fiber.join)))
    // The run comes to its wait first, so that the event leads to a replay.
    const emit = async (...given: Array<unknown>): Promise<void> => {
      await whileOpen(timeline.settle())
      await Reflect.apply(app.emit, app, given)
    }
    const isStopped: IsStopped = async (workflow, key) => {
      await whileOpen(timeline.settle())
      return ["paused", "blocked"].includes((await app.workflows.show(workflow, key)).status)
    }
    const watch: Watch = (given, result) => stops.watch(given, result, isStopped)
    return {
      ...skipping(app, awaiting, watch),
      ...strict && { emit },
      as: (user) => skipping(app.as(user), awaiting, watch),
      now,
      skip: (time: Duration.Input | string) => whileOpen(ActorsTest.skip(time as Duration.Input)),
      deploy: (program) => whileOpen(Effect.andThen(ActorsTest.skip(0), deploy(program))),
      replay: (file: File, options?: ReplayOptions) => whileOpen(ActorsTest.replay(file, options)),
      load: (file: File, options?: LoadOptions) => whileOpen(ActorsTest.load(file, options)),
      close,
      [Symbol.asyncDispose]: close
    } satisfies TestApplication
  })
  const close = (): Promise<void> => run(Scope.close(scope, Exit.void)).then(() => strict?.onClose())
  return await run(Effect.onError(Scope.provide(start, scope), () => Scope.close(scope, Exit.void)))
}

const whyStuck = async ({ workflows }: App.App): Promise<string> => {
  const [paused] = (await workflows.list({ status: "paused", limit: 1 })).items
  if (paused !== undefined) return `the workflow ${paused.name} "${paused.key}" is paused: ${paused.error}`
  return (await workflows.count({ status: "running" })).some(({ count }) => count > 0)
    ? "a run is still running. If one of its steps needs longer, raise the option patience"
    : "the run waits for an event, or is paused or blocked. app.workflows.show has the reason. " +
      "If the test sends the event later, raise the option patience"
}

/** Each program stops before the next one starts. */
const deployer = (scope: Scope.Scope) => {
  let release = Scope.forkUnsafe(scope)
  return Effect.fnUntraced(function*(program: App.Program) {
    const layer = Layer.provide(Layer.fresh(App.layerOf(program)), Layer.succeedContext(OpenTelemetry.services()))
    yield* Scope.close(release, Exit.void)
    yield* Layer.buildWithScope(layer, release = Scope.forkUnsafe(scope))
  })
}

type Watch = (given: Parameters<App.App["execute"]>, result: Promise<unknown>) => () => Promise<never>

const skipping = <A extends Pick<App.App, "call" | "execute">>(app: A, awaiting: AutoSkip, watch: Watch): A => {
  const awaited = <F extends object>(method: F): F =>
    new Proxy(method, { apply: (_, self, given) => awaiting.of(Reflect.apply(method as () => never, self, given)) })
  const get = (calls: object, name: string | symbol): unknown => {
    const found: unknown = Reflect.get(calls, name)
    return typeof found === "function" && !(name in Object.prototype) ? awaited(found) : found
  }
  return {
    ...app,
    execute: (...given: Parameters<App.App["execute"]>) => {
      const result = app.execute(...given)
      return awaiting.of(result, watch(given, result))
    },
    call: new Proxy(app.call, { apply: (call, _, given) => new Proxy(Reflect.apply(call, app, given), { get }) })
  }
}
