/** Replicas of `Program.ts`, each with its member. This process calls them. */
import { connect } from "@dkv/actors/promise"
import { Client } from "@dkv/client"
import { Context, Effect, Layer } from "effect"
import { randomUUID } from "node:crypto"
import { fileURLToPath } from "node:url"
import { BenchError } from "../BenchError.ts"
import * as Http from "../calls/Http.ts"
import { expectSteps, type Load, rate } from "../calls/Load.ts"
import * as Checkout from "../Checkout.ts"
import { spawn, temporaryDirectory } from "../clusters/Cluster.ts"
import type { Options } from "../Options.ts"
import * as Ports from "../Ports.ts"
import { Counter, leaseTtl, Steps } from "./Program.ts"
import type { Settings } from "./replica.ts"

/** `flags` are for the Node of each replica. */
export const start = Effect.fnUntraced(
  function*(
    options: Options,
    count: 1 | 3,
    retention?: Settings["retention"],
    flags: ReadonlyArray<string> = [],
    program: string = Checkout.replicaOf(Checkout.own)
  ) {
    const directory = yield* temporaryDirectory(options.dataDirectory, "serve")
    const [endpoints, addresses] = yield* Effect.all([Ports.freeAddresses(count), Ports.freeAddresses(count)])
    const cluster = endpoints.map((endpoint, at) => `dkv-${at}=${endpoint}`).join()
    const processes = yield* Effect.forEach(addresses, (address, at) => {
      const name = `dkv-${at}`
      return spawn({
        name,
        command: process.execPath,
        args: [
          ...flags,
          program,
          JSON.stringify({ dataDirectory: `${directory}/${name}`, address, retention } satisfies Settings)
        ],
        environment: { DKV_INITIAL_CLUSTER: cluster, DKV_NAME: name },
        logFile: `${directory}/${name}.log`
      })
    })
    const client = Context.get(yield* Layer.build(Layer.orDie(Client.layer({ endpoints }))), Client.Client)
    yield* Http.whenUp(shardsAreSpread(client, count), processes)
    const app = yield* Effect.acquireRelease(
      Http.attempt(() => connect({ endpoints, leaseTtl })),
      (app) => Effect.promise(app.close)
    )

    const operation = ({ kind, steps = 1 }: Load) => (id: string): Promise<unknown> =>
      kind === "workflow"
        ? app.execute(Steps, { id: randomUUID(), steps }).then(expectSteps(steps))
        : app.call(Counter, id).add()
    let turn = 0
    const post = (id: string) => Http.post(`http://${endpoints[turn++ % count]}/v1/actors/call/Counter/${id}/add`)
    return {
      app,
      client,
      endpoints,
      processes,
      measure: (load: Load) => Http.attempt(() => rate(load, operation(load))),
      measureHttp: (load: Load) => Http.attempt(() => rate(load, post))
    }
  }
)

/** Three replicas of `Features.ts`. */
export const startWithFeatures = (options: Options): ReturnType<typeof start> =>
  start(options, 3, undefined, [], fileURLToPath(new URL("featureReplica.ts", import.meta.url)))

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
