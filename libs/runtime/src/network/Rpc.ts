/** Effect's RPC between runners, on a `Transport`. */
import type { Address } from "@dkv/protocol"
import { Deferred, Effect, Layer } from "effect"
import type { Scope } from "effect"
import { type MessageStorage, Runners, RunnerServer, type Sharding } from "effect/cluster"
import { NetAddress } from "effect/net"
import { RpcClient, RpcSerialization, RpcServer } from "effect/rpc"
import { Socket, SocketServer } from "effect/socket"
import type { ActorsError } from "../ActorsError.ts"
import * as Limits from "../Limits.ts"
import type { Handler, Transport } from "./Transport.ts"

/** JSON, as in the store. */
const serialization = RpcSerialization.ndjson

export const clientProtocol = (transport: Transport, secret: string): Runners.RpcClientProtocol["Service"] =>
  Runners.RpcClientProtocol.of({
    codecFor: serialization.codecFor,
    make: (address) =>
      RpcClient.makeProtocolSocket({ pingInterval: Limits.pingMillis / 2, pingTimeout: Limits.pingMillis }).pipe(
        Effect.provideServiceEffect(Socket.Socket, transport.connect(address, secret)),
        Effect.provideService(RpcSerialization.RpcSerialization, serialization)
      )
  })

/** Listens at once, so that a runner whose port is taken never registers. Connections wait until the returned layer is built. */
export const listen = Effect.fnUntraced(function*(
  transport: Transport,
  address: Address.Address,
  secret: string
): Effect.fn.Return<Layer.Layer<never, never, Sharding.Sharding | MessageStorage.MessageStorage>, ActorsError,
  Scope.Scope>
{
  const served = yield* Deferred.make<Handler>()
  yield* transport.listen(address, secret, (socket) => Effect.flatMap(Deferred.await(served), (serve) => serve(socket)))
  const server = SocketServer.SocketServer.of({
    address: NetAddress.unixPathAddress(""),
    run: Effect.fnUntraced(function*<R, E, A>(handler: (socket: Socket.Socket) => Effect.Effect<A, E, R>) {
      const context = yield* Effect.context<R>()
      yield* Deferred.succeed(served, (socket) => Effect.ignore(Effect.provideContext(handler(socket), context)))
      return yield* Effect.never
    })
  })
  return RunnerServer.layer.pipe(
    Layer.provide(RpcServer.layerProtocolSocketServer),
    Layer.provide([
      Layer.succeed(SocketServer.SocketServer, server),
      Layer.succeed(RpcSerialization.RpcSerialization, serialization)
    ])
  )
})
