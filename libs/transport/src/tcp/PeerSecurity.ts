/** What makes the connections of a peer port secure. `PeerTls` and `PeerSsh` have one each. */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Effect, Option } from "effect"
import type { Scope } from "effect"
import * as Socket from "effect/socket/Socket"
import * as SocketServer from "effect/socket/SocketServer"
import type * as Net from "node:net"
import type { Duplex } from "node:stream"

export type Target = Net.TcpNetConnectOpts & { readonly host: string }

export interface PeerSecurity {
  /**
   * The decrypted stream of an accepted connection. `refuse` tells the other side a reason; the stream is open
   * nevertheless.
   */
  readonly open: (
    raw: Net.Socket,
    refuse: (reason: string) => void
  ) => Effect.Effect<Duplex, Socket.SocketError, Scope.Scope>
  /** Undefined while this member dials without encryption. */
  readonly dial: ((target: Target) => Effect.Effect<Duplex, Socket.SocketError, Scope.Scope>) | undefined
}

/** The same server with decrypted connections, and why each of them is refused. */
export const secure = (security: PeerSecurity) => {
  const refusals = new WeakMap<Socket.Socket, string>()
  /** The handshake begins when the connection is read, so the limits of the port count for it. */
  const secured = Effect.fnUntraced(function*(raw: Net.Socket) {
    const socket: Socket.Socket = yield* NodeSocket.fromDuplex(
      security.open(raw, (reason) => refusals.set(socket, reason)),
      { disableReconnects: true }
    )
    return socket
  })
  return {
    refusalOf: (socket: Socket.Socket): string | undefined => refusals.get(socket),
    server: ({ address, run }: SocketServer.SocketServer["Service"]): SocketServer.SocketServer["Service"] =>
      SocketServer.SocketServer.of({
        address,
        run: (handler) =>
          run(() =>
            Effect.flatMap(
              Effect.serviceOption(NodeSocket.NetSocket),
              Option.match({
                // Without the raw connection there is nothing to decrypt, and the other side cannot be checked.
                onNone: () => Effect.die(new Error("the server of a secure port must provide NetSocket")),
                onSome: (raw) => Effect.flatMap(secured(raw), handler)
              })
            )
          )
      })
  }
}

/** The connection ended before the handshake had. */
export const handshakeFailed: Effect.Effect<never, Socket.SocketError> = Effect.fail(
  new Socket.SocketError({ reason: new Socket.SocketCloseError({ code: 1006, closeReason: "the handshake failed" }) })
)
