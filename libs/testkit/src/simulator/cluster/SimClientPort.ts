/**
 * The client port of a simulated member: the real port with its gateways for the native protocol, over simulated
 * sockets.
 */
import { Kv } from "@dkv/kv"
import type { Loopback } from "@dkv/protocol"
import type { RaftNode } from "@dkv/raft"
import {
  Backend,
  BatchGateway,
  ClientPort,
  Gateways,
  Leadership,
  Logins,
  MemberInfo,
  RpcGateway,
  WatchGateway
} from "@dkv/server"
import { Effect, Layer, Option, Random } from "effect"

/** Starts to listen when all services below it are ready. */
export const layer = (
  options: { readonly name: string; readonly address: string },
  sockets: Layer.Layer<Loopback.Loopback>
): Layer.Layer<ClientPort.ClientPort, never, Kv.Kv | RaftNode.RaftNode> => {
  const info = Layer.succeed(MemberInfo.MemberInfo, {
    name: options.name,
    version: "simulated",
    clientAddress: options.address,
    peerAddress: options.address,
    fenced: Effect.succeed(Option.none())
  })
  const gateways = Layer.mergeAll(BatchGateway.layer, RpcGateway.layer, WatchGateway.layer, logins).pipe(
    Layer.provide(Backend.layer),
    Layer.provide([info, Leadership.layer]),
    Layer.provideMerge(Gateways.Gateways.layer)
  )
  return ClientPort.layerLoopback({ address: options.address }).pipe(Layer.provide([gateways, sockets]))
}

/** The time of a hash. */
const hashMillis = 50

/** The real logins. A hash takes simulated time in place of a thread, and secrets come from the seed. */
const logins: Layer.Layer<never, never, Gateways.Gateways | Kv.Kv> = Layer.effectDiscard(Effect.gen(function*() {
  const { accounts } = yield* Kv.Kv
  const { checkLogins } = yield* Gateways.Gateways
  const random = yield* Random.Random
  if (accounts === undefined || checkLogins === undefined) return
  yield* checkLogins(Logins.make(accounts, {
    secret: () => Uint8Array.from({ length: 32 }, () => random.nextIntUnsafe()),
    hash: (password) => Effect.succeed(`hash of ${password}`),
    verify: ({ hash, isProven, password }) =>
      Effect.as(Effect.sleep(isProven ? 0 : hashMillis), hash === `hash of ${password}`)
  }))
}))
