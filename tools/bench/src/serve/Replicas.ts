/** Replicas of `Program.ts`, each with its member. */
import { connect } from "@dkv/hosting/promise"
import { Client } from "@dkv/client"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { fileURLToPath } from "node:url"
import { BenchError } from "../BenchError.ts"
import * as Http from "../calls/Http.ts"
import { type Load, rate } from "../calls/Load.ts"
import * as Checkout from "../Checkout.ts"
import { spawn, temporaryDirectory } from "../clusters/Cluster.ts"
import type { Options } from "../Options.ts"
import * as Ports from "../Ports.ts"
import * as Operations from "./Operations.ts"
import { leaseTtl } from "./Program.ts"
import type { Settings } from "./replica.ts"

export interface Setup {
  readonly retention?: Settings["retention"]
  /** Whether the replicas run from the package of `Checkout.build`. */
  readonly isBuilt?: boolean
  /** Another checkout, on whose libraries they run. */
  readonly checkout?: string | undefined
  readonly program?: string
  /** `DKV_MEMORY` */
  readonly memory?: string
  readonly variables?: Readonly<Record<string, string>>
}

export type Replicas = Effect.Success<ReturnType<typeof start>>

/** Launches replicas, and connects this process to them. */
export const start = Effect.fnUntraced(function*(...given: Parameters<typeof launch>) {
  const replicas = yield* launch(...given)
  const { endpoints } = replicas
  const app = yield* Effect.acquireRelease(
    Http.attempt(() => connect({ endpoints, leaseTtl })),
    (app) => Effect.promise(app.close)
  )
  return {
    ...replicas,
    app,
    measure: (load: Load) =>
      Http.attempt(() => rate(load, load.kind === "workflow" ? Operations.execute(app, load) : Operations.call(app))),
    measureHttp: (load: Load) => Http.attempt(() => rate(load, Operations.callOverHttp(endpoints)))
  }
})

export const launch = Effect.fnUntraced(
  function*(options: Pick<Options, "dataDirectory">, count: 1 | 3, setup: Setup = {}) {
    const { isBuilt = false, memory, program = pathOf("replica.ts"), retention } = setup
    const directory = yield* temporaryDirectory(options.dataDirectory, "serve")
    const [endpoints, addresses] = yield* Effect.all([Ports.freeAddresses(count), Ports.freeAddresses(count)])
    const cluster = endpoints.map((endpoint, at) => `dkv-${at}=${endpoint}`).join()
    const all = yield* Scope.fork(yield* Effect.scope)
    const startOne = Effect.fnUntraced(function*(at: number, { checkout } = setup, prefix?: string) {
      const name = `dkv-${at}`
      const settings: Settings = { dataDirectory: `${directory}/${name}`, address: addresses[at]!, prefix, retention }
      const scope = yield* Scope.fork(all)
      const started = yield* spawn({
        name,
        command: process.execPath,
        args: [
          ...isBuilt ? [fromPackage] : checkout === undefined ? [] : [Checkout.preloadOf(checkout)],
          program,
          JSON.stringify(settings)
        ],
        environment: {
          DKV_INITIAL_CLUSTER: cluster,
          DKV_NAME: name,
          // The rivals ask for no login either.
          DKV_INSECURE: "true",
          ...memory !== undefined && { DKV_MEMORY: memory },
          ...setup.variables
        },
        logFile: `${directory}/${name}.log`
      }).pipe(Scope.provide(scope))
      return { ...started, stop: Scope.close(scope, Exit.void) }
    })
    const processes = yield* Effect.forEach(addresses, (_, at) => startOne(at))
    const client = Context.get(yield* Layer.build(Layer.orDie(Client.layer({ endpoints }))), Client.Client)
    yield* Http.whenUp(shardsAreSpread(client, count), processes)
    return {
      client,
      directory,
      endpoints,
      processes,
      /** Starts replicas that have ended, and waits until they have their shards. They may get another checkout. */
      startAgain: Effect.fnUntraced(function*(some: ReadonlyArray<number>, release?: Pick<Setup, "checkout">) {
        for (const at of some) processes[at] = yield* startOne(at, release)
        yield* Http.whenUp(shardsAreSpread(client, count), processes)
      }),
      /** Restarts all replicas. With another prefix, they only serve the store, and the work of the application waits. */
      restart: Effect.fnUntraced(function*(prefix?: string) {
        yield* Effect.forEach(processes, ({ stop }) => stop, { concurrency: "unbounded" })
        const begunAt = Date.now()
        for (const at of processes.keys()) processes[at] = yield* startOne(at, setup, prefix)
        yield* Effect.forEach(endpoints, Ports.listening)
        return begunAt
      }),
      /** Removes the history, as a member does after an hour. The members go on with that in the background. */
      compact: Effect.mapError(
        Effect.asVoid(client.compact()),
        ({ message }) => new BenchError({ message: `could not compact: ${message}` })
      )
    }
  }
)

/** Replicas of `Features.ts`. */
export const startWithFeatures = (options: Options, count: 1 | 3 = 3, memory?: string): ReturnType<typeof start> =>
  start(options, count, { program: pathOf("featureReplica.ts"), ...memory !== undefined && { memory } })

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url))

const fromPackage = `--import=${new URL("fromPackage.ts", import.meta.url)}`

/** Fails until all 300 shards are taken, and no replica has much more than its share. */
const shardsAreSpread = (client: Client.Service, count: number): Effect.Effect<unknown, BenchError> =>
  client.page({ prefix: "actors/lock/" }).pipe(
    Effect.mapError(({ message }) => new BenchError({ message: `the replicas have not started: ${message}` })),
    Effect.filterOrFail(
      ({ kvs }) =>
        kvs.length === 300 &&
        [...Map.groupBy(kvs, ({ lease }) => lease).values()].every(({ length }) => length < 360 / count),
      () => new BenchError({ message: "the replicas have not taken their shards" })
    )
  )
