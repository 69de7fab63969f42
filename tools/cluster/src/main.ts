/** `npm start`: a real cluster of local processes, supervised and restarted until Ctrl-C. */
import { KeyFile } from "@dkv/gossip/keys"
import { NodeDisk } from "@dkv/storage/node"
import { NodeServices } from "@effect/platform-node"
import { Clock, Console, Effect, Layer, Queue, Runtime } from "effect"
import { Command, Flag } from "effect/cli"
import { createRequire } from "node:module"
import { dirname, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import * as ClientProbe from "./ClientProbe.ts"
import * as Cluster from "./Cluster.ts"
import * as Limits from "./Limits.ts"
import * as Plan from "./Plan.ts"
import { Ports } from "./Ports.ts"
import { Processes } from "./Processes.ts"
import { Output } from "./Screen.ts"

const workspace = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))))

const flags = {
  nodes: Flag.Int("nodes").pipe(
    Flag.withDescription(`Number of members, 1 to ${Limits.nodesMax}`),
    Flag.withDefault(3)
  ),
  dataDir: Flag.String("data-dir").pipe(
    Flag.withDescription("Directory for the data and logs of the members"),
    Flag.withDefault(`${workspace}/.data`)
  ),
  clientPort: Flag.Int("client-port").pipe(
    Flag.withDescription("Client port of the first member; the others follow"),
    Flag.withDefault(3000)
  ),
  peerPort: Flag.Int("peer-port").pipe(
    Flag.withDescription("Peer port of the first member; the others follow"),
    Flag.withDefault(2380)
  ),
  tls: Flag.Boolean("tls").pipe(
    Flag.withDescription("Use TLS on all ports, with certificates in the data directory"),
    Flag.withDefault(false)
  ),
  gossip: Flag.Boolean("gossip").pipe(
    Flag.withDescription("Also run gossip, with the root's public key in ./root_key.pem"),
    Flag.withDefault(false)
  ),
  gossipPort: Flag.Int("gossip-port").pipe(
    Flag.withDescription("Gossip port of the first member; its control port and the others follow"),
    Flag.withDefault(9021)
  )
}

const command = Command.make(
  "npm start --",
  flags,
  Effect.fnUntraced(function*(options) {
    const here = process.env.INIT_CWD ?? process.cwd()
    const gossip = options.gossip ? { rootKey: resolve(here, "root_key.pem"), port: options.gossipPort } : undefined
    if (gossip !== undefined) {
      yield* Effect.mapError(KeyFile.readRoot(gossip.rootKey), ({ message }) => new Plan.ClusterError({ message }))
    }
    const plan = Plan.make({ ...options, gossip, dataDir: resolve(here, options.dataDir) })
    if (plan instanceof Plan.ClusterError) return yield* plan
    yield* Effect.scoped(Cluster.run(plan, {
      command: process.execPath,
      args: [`${workspace}/apps/node/bin/dkv.mjs`],
      ctl: [`${workspace}/apps/ctl/bin/dkvctl.mjs`]
    }))
  })
).pipe(
  Command.withDescription(
    "Runs a cluster of local dkv processes. Restarts processes that end, shows the leader, and stops all on Ctrl-C. The next start continues with the same data."
  ),
  Command.withExamples([
    { command: "npm start", description: "Three members, client ports 3000 to 3002, data under .data" },
    { command: "npm start -- --tls", description: "The same with certificates and encrypted connections" },
    { command: "npm start -- --nodes 5 --data-dir /tmp/five", description: "Five members with another data directory" }
  ])
)

/**
 * The requests to stop: SIGINT, SIGTERM, SIGHUP, and the end of npm. npm sends its signals to a shell that does not
 * pass them on.
 */
const layerStop = Layer.effect(
  Cluster.Stop,
  Effect.gen(function*() {
    const names = { SIGINT: "Ctrl-C", SIGTERM: "SIGTERM", SIGHUP: "the terminal has closed" } as const
    const signals = yield* Queue.sliding<string>(Limits.eventsMax)
    for (const [name, words] of Object.entries(names)) {
      yield* Effect.acquireRelease(
        Effect.sync(() => {
          const listener = () => void Queue.offerUnsafe(signals, words)
          process.on(name, listener)
          return listener
        }),
        (listener) => Effect.sync(() => process.off(name, listener))
      )
    }
    const signal = Queue.take(signals)
    const parent = process.ppid
    const orphaned = Effect.sleep(Limits.parentIntervalMillis).pipe(
      Effect.repeat({ until: () => process.ppid !== parent }),
      Effect.as("npm has ended")
    )
    let firstAt = 0
    return Cluster.Stop.of({
      asked: Effect.tap(
        process.env.npm_lifecycle_event === undefined ? signal : Effect.raceFirst(signal, orphaned),
        () =>
          Effect.map(Clock.currentTimeMillis, (now) => {
            firstAt = now
          })
      ),
      again: Effect.repeat(Effect.andThen(signal, Clock.currentTimeMillis), {
        until: (now) => now - firstAt >= Limits.secondSignalMillis
      }).pipe(Effect.asVoid)
    })
  })
)

/** Signals stop the cluster gracefully here, so they must not end the main fiber directly. */
const runMain = Runtime.makeRunMain(({ fiber, teardown }) => {
  fiber.addObserver((exit) => teardown(exit, (code) => process.exit(code === 0 ? process.exitCode : code)))
})

Command.run(command, { version: createRequire(import.meta.url)("../package.json").version }).pipe(
  Effect.catchTag("ClusterError", (error) =>
    Effect.andThen(
      Console.error(error.message),
      Effect.sync(() => {
        process.exitCode = 1
      })
    )),
  Effect.provide([
    NodeServices.layer,
    NodeDisk.layer,
    Ports.layerNode,
    Processes.layerNode,
    Output.layerNode,
    ClientProbe.layer,
    layerStop
  ]),
  runMain
)
