/** Effect's RPC between runners, on a `Transport`. */
import type { Address } from "@dkv/protocol"
import { Deferred, Effect, Layer } from "effect"
import type { Scope } from "effect"
import { type MessageStorage, Runners, RunnerServer, type Sharding } from "effect/cluster"
import { NetAddress } from "effect/net"
import { RpcClient, RpcSerialization, RpcServer } from "effect/rpc"
import { Socket, SocketServer } from "effect/socket"
import type { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Limits from "@dkv/shards/base/Limits"
import * as Frames from "@dkv/shards/network/Frames"
import type { Handler, Transport } from "@dkv/shards/network/Transport"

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
  secret: string,
  calls: Handler
): Effect.fn.Return<Layer.Layer<never, never, Sharding.Sharding | MessageStorage.MessageStorage>, ActorsError,
  Scope.Scope>
{
  const served = yield* Deferred.make<Handler>()
  const rpc: Handler = (socket) => Effect.flatMap(Deferred.await(served), (serve) => serve(socket))
  yield* transport.listen(address, secret, byFirstByte(calls, rpc))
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

/** Calls of actors share the port. */
const byFirstByte = (calls: Handler, rpc: Handler): Handler =>
  Effect.fnUntraced(
    function*(socket) {
      const reader = yield* socket.reader
      const unread = [yield* reader.pull]
      const isCall = Buffer.from(unread[0]![0])[0] === Frames.hello.charCodeAt(0)
      const pull = Effect.suspend(() => unread.length === 0 ? reader.pull : Effect.succeed(unread.pop()!))
      yield* (isCall ? calls : rpc)(Socket.make({ reader: Effect.succeed({ ...reader, pull }), writer: socket.writer }))
    },
    Effect.scoped,
    // The connections that watch a runner end without a byte.
    Effect.catchTag("SocketError", () => Effect.void)
  )
