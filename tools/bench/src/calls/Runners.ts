/** Three runners that each hold a member, and a caller, all from one checkout. */
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import * as Checkout from "../Checkout.ts"
import { spawn, temporaryDirectory } from "../clusters/Cluster.ts"
import * as Limits from "../Limits.ts"
import type { Options } from "../Options.ts"
import * as Ports from "../Ports.ts"
import type { Settings } from "./counters.ts"
import * as Http from "./Http.ts"
import type { Load } from "./Load.ts"

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url))

export const start = Effect.fnUntraced(function*(options: Options, baseline?: string) {
  const checkout = baseline ?? Checkout.own
  const directory = yield* temporaryDirectory(options.dataDirectory, "calls")
  const launch = (name: string, settings: Settings) =>
    spawn({
      name,
      command: process.execPath,
      args: [Checkout.preloadOf(checkout), pathOf("counters.ts"), JSON.stringify(settings)],
      logFile: `${directory}/${name}.log`
    })
  const [addresses, peers, endpoints, webAddresses] = yield* Effect.all([
    Ports.freeAddresses(4),
    Ports.freeAddresses(3),
    Ports.freeAddresses(3),
    Ports.freeAddresses(3)
  ])
  const initialCluster = peers.map((peerAddress, at) => ({ name: `dkv-${at}`, peerAddress }))
  const runners = yield* Effect.forEach(initialCluster, ({ name, peerAddress }, at) =>
    launch(name, {
      address: addresses[at]!,
      ...baseline === undefined && { webAddress: webAddresses[at]! },
      member: {
        name,
        initialCluster,
        dataDirectory: `${directory}/${name}`,
        listenPeerAddress: peerAddress,
        listenClientAddress: endpoints[at]!
      }
    }))
  const caller = yield* launch("caller", { address: addresses[3]!, endpoints })
  const measure = (load: Load) => Http.attempt(() => Http.post(`http://${addresses[3]}`, load).then(Number))
  yield* Http.whenUp(
    measure({ kind: "call", actors: Limits.actorEntities, callers: Limits.actorCallers, millis: 100 }),
    [...runners, caller]
  )
  return { measure, runners, endpoints, webAddresses }
})
