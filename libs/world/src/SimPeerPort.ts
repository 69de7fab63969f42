/** The port between members, on simulated sockets. */
import type { Loopback } from "@dkv/protocol"
import { Checksum, PeerPort } from "@dkv/transport"
import { Effect } from "effect"
import * as NetAddress from "effect/net/NetAddress"
import type * as Socket from "effect/socket/Socket"
import * as SocketServer from "effect/socket/SocketServer"

export const make = (loopback: Loopback.Loopback["Service"], address: string): ReturnType<typeof PeerPort.make> =>
  PeerPort.make({
    addresses: [address],
    servers: [SocketServer.SocketServer.of({
      address: NetAddress.unixPathAddress(address),
      run: <R, E, A>(handler: (socket: Socket.Socket) => Effect.Effect<A, E, R>) =>
        Effect.scoped(Effect.gen(function*() {
          const context = yield* Effect.context<R>()
          yield* loopback.serve(
            address,
            (socket) => Effect.ignoreCause(Effect.provideContext(handler(socket), context))
          )
          return yield* Effect.never
        }))
    })],
    dial: (to) => Effect.succeed(loopback.connect(to)),
    checksum: Checksum.crc32c
  })
