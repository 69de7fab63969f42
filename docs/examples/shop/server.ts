/** One of the three processes: `node server.ts shop-1 DIRECTORY`. It holds a member of the cluster, and a runner for the shop. */
import { NodeRuntime } from "@effect/platform-node"
import { Actors } from "dkv/actors"
import { Dkv } from "dkv/member"
import { DkvNode } from "dkv/member/node"
import { Effect, Layer, References } from "effect"
import { servers } from "./addresses.ts"
import { ShopLive } from "./shop.ts"

const [name = "", dataDirectory = `data/${name}`] = process.argv.slice(2)
const own = servers.find((server) => server.name === name)
if (own === undefined) throw new Error("which process? write node server.ts shop-1, shop-2 or shop-3")

// In a thread of its own, the member goes on while a handler computes.
const member = DkvNode.layerWorker({
  name,
  dataDirectory,
  initialCluster: servers,
  listenPeerAddress: own.peerAddress,
  listenClientAddress: own.peerAddress
})

const server = ShopLive.pipe(
  Layer.provide(Actors.layer({ address: own.runnerAddress })),
  Layer.provideMerge(member),
  Layer.provide(Actors.layerRest), // the console at /ui of the member then shows the actors
  Layer.provide(Layer.succeed(References.MinimumLogLevel, "Warn"))
)

const main = Effect.gen(function*() {
  process.send?.("ready") // to main.ts
  return yield* (yield* Dkv.Dkv).stopped // fails when the member has to stop, for example because its disk has failed
})

NodeRuntime.runMain(Effect.provide(main, server))
