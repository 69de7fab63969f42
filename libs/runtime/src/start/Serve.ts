/** Starts a program without Effect on its store. */
// @effect-diagnostics asyncFunction:off
import { Quotes } from "@dkv/cli/internal"
import { ConfigProvider, Effect, Layer, Record, Struct } from "effect"
import { resolve } from "node:path"
import * as StoredCheck from "../actors/StoredCheck.ts"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Durable from "./Durable.ts"
import * as StoreLocation from "./StoreLocation.ts"
import * as ViteFiles from "./ViteFiles.ts"
import * as App from "../promise/App.ts"
import * as ShutdownSignals from "./ShutdownSignals.ts"
import type { ProgramLogger } from "../promise/Logging.ts"
import type { WithTexts } from "@dkv/shards/base/time/Durations"
import { isOn } from "@dkv/shards/base/OptionChecks"
import * as LazyApp from "../promise/LazyApp.ts"
import * as FrameworkDetection from "./FrameworkDetection.ts"
import * as RunningApps from "./RunningApps.ts"
import * as DirectoryWait from "./DirectoryWait.ts"
import * as StartErrors from "./StartErrors.ts"

export interface ServeOptions extends App.Program, StoreLocation.DurableOptions {
  /** At SIGINT and SIGTERM, the application closes, and then ends the process. With false, the program does that. Default true. */
  readonly handleSignals?: boolean | undefined
  /** Gets the log of dkv and of `run.log`, such as `pino()`. Default: the console. */
  readonly logger?: ProgramLogger | undefined
}

export interface ConnectOptions extends StoreLocation.RemoteOptions, Pick<ServeOptions, "expose" | "logger"> {}

export const fields: Readonly<Record<keyof ServeOptions, true>> = {
  actors: true,
  workflows: true,
  schedules: true,
  expose: true,
  layer: true,
  onTrouble: true,
  ...StoreLocation.durableFields,
  handleSignals: true,
  logger: true
}

export const serveWith =
  (openMember: Durable.OpenMember) => (options: WithTexts<ServeOptions> = {}): Promise<App.Application> =>
    StartErrors.fromCaller(() => start(options as ServeOptions, openMember))

const start = async (options: ServeOptions, openMember: Durable.OpenMember): Promise<App.Application> => {
  const vite = FrameworkDetection.viteOfCaller()
  const mayReload = vite !== undefined || FrameworkDetection.isNextServer()
  await Effect.runPromise(StoreLocation.check(options, fields))
  const { actors = [], handleSignals = true, layer, logger, workflows = [] } = options
  const durable: StoreLocation.DurableOptions = Struct.pick(options, Record.keys(StoreLocation.durableFields))
  // Such a runner would take shards, and block their messages.
  if (actors.length === 0 && workflows.length === 0 && layer === undefined) {
    throw new ActorsError({
      message: "serve has nothing to run: give actors or workflows, or use connect to only call"
    })
  }
  const handlesSignals = isOn("handleSignals", handleSignals)
  const program = programOf(options)
  if (FrameworkDetection.isNextBuild() || ViteFiles.isCheck()) return LazyApp.make(() => openInBuild(options))
  const store = await storeOf(durable)
  const open = async (): Promise<App.Opened> => {
    if (store !== undefined && "dataDirectory" in store) {
      checkBuildOutput(resolve(store.dataDirectory))
      const server = vite === undefined ? ViteFiles.ofProject() : { url: vite, root: process.cwd() }
      if (server !== undefined) await ViteFiles.refuseIfServed(server, resolve(store.dataDirectory))
    }
    const runner = Durable.runner(durable, DirectoryWait.waiting(openMember))
    const opened = await ShutdownSignals.whileStarting(() => App.open(program, runner, logger))
    if (handlesSignals) void opened.closed.then(ShutdownSignals.add(opened.app.close))
    return opened
  }
  const place = store && placeOf(store, durable, mayReload)
  return place === undefined ? (await open()).app : await RunningApps.openOrReload(place, program, durable, open)
}

/** Checks the definitions. A program without a compiler may give any iterable, such as a `Set`. */
export const programOf = (options: ServeOptions): App.Program => {
  App.check(options)
  const { actors = [], expose = [], layer, onTrouble, schedules = [], workflows = [] } = options
  return {
    actors: [...actors],
    expose: [...expose],
    layer,
    onTrouble,
    schedules: [...schedules],
    workflows: [...workflows]
  }
}

type Store = StoreLocation.Directory | StoreLocation.Remote

/** Undefined if the settings are wrong. The start then reports that, after it has looked for mistyped variables. */
const storeOf = (options: StoreLocation.DurableOptions): Promise<Store | undefined> =>
  StoreLocation.storeOf(options).pipe(
    Quotes.stripping,
    Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv()),
    Effect.orElseSucceed(() => undefined),
    Effect.runPromise
  )

/** On a remote cluster, each call of a plain program starts a further runner. */
const placeOf = (
  store: Store,
  { address, prefix }: StoreLocation.DurableOptions,
  mayReload: boolean
): string | undefined => {
  if ("dataDirectory" in store) return resolve(store.dataDirectory)
  return mayReload ? JSON.stringify([store.endpoints, prefix, address]) : undefined
}

/** A build must run no step. It can call the runners of a remote cluster. */
const openInBuild = async (options: ServeOptions): Promise<App.Opened> => {
  const store = await storeOf(options)
  if (store !== undefined && "endpoints" in store) {
    return await App.open({ expose: options.expose }, Durable.caller(options), options.logger)
  }
  throw new ActorsError({
    message: "Next.js runs this code ahead of any request, where serve opens no store. " +
      `In a page, first await connection() of "next/server". Move calls at the top of a module to instrumentation.ts`
  })
}

const checkBuildOutput = (path: string): void => {
  if (!FrameworkDetection.isInBuildOutput(path)) return
  throw new ActorsError({
    message:
      `the next build would delete the data in ${path}: set DKV_DATA_DIR to a path outside .next, and move any data there`
  })
}

/** Calls the actors and workflows of a running application, and runs none. Rejects with `ActorsError` if it cannot start. */
export const connect = (given: WithTexts<ConnectOptions> = {}): Promise<App.Application> =>
  StartErrors.fromCaller(async () => {
    const options = given as ConnectOptions
    await Effect.runPromise(StoreLocation.check(options, { ...StoreLocation.remoteFields, expose: true, logger: true }))
    const open = () => App.open({ expose: options.expose }, Durable.caller(options), options.logger)
    return (await ShutdownSignals.whileStarting(open)).app
  })

/**
 * Returns the first 1000 states, messages and runs of a running application that this program could not read. Run it before a deploy,
 * with the options of `serve` and the `endpoints` of that application. It runs no handler and no step, and opens no data directory.
 */
export const checkStored = (given: WithTexts<ServeOptions>): Promise<Array<StoredCheck.Problem>> =>
  StartErrors.fromCaller(async () => {
    const options = given as ServeOptions
    await Effect.runPromise(StoreLocation.check(options, fields))
    const caller = Layer.provide(Durable.caller(options), ConfigProvider.layer(ConfigProvider.fromEnv()))
    return await Effect.runPromise(
      Effect.provide(StoredCheck.checkStored(App.layerOf(programOf(options))), caller)
    )
  })
