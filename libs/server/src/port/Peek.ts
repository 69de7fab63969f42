/** Reads the first bytes of a connection and puts them back for its gateway. */
import { Bytes } from "@dkv/protocol"
import { Peek } from "@dkv/tls"
import { Effect } from "effect"
import type { Scope } from "effect"
import { Socket } from "effect/socket"
import type * as Net from "node:net"
import { sniff } from "../Sniff.ts"
import type { Protocol } from "../Sniff.ts"

/** Returns the protocol of the connection, which stays paused. */
export const peek = (raw: Net.Socket): Effect.Effect<Protocol | "unknown" | "closed"> => Peek.peek(raw, sniff)

/** The same for a connection within the process. Returns the protocol, and a socket that starts with the same bytes. */
export const peekSocket = Effect.fnUntraced(function*(
  socket: Socket.Socket
): Effect.fn.Return<
  { readonly protocol: Protocol | "unknown"; readonly socket: Socket.Socket },
  Socket.SocketError,
  Scope.Scope
> {
  const { pull, upgrade } = yield* socket.reader
  let first: Uint8Array = new Uint8Array(0)
  let protocol = sniff(first)
  while (protocol === "partial") {
    for (const chunk of yield* pull) first = Bytes.concat([first, chunk as Uint8Array])
    protocol = sniff(first)
  }
  let pending: Uint8Array | undefined = first
  const replayed = Effect.suspend(() => {
    if (pending === undefined) return pull
    const chunk = pending
    pending = undefined
    return Effect.succeed([chunk] as const)
  })
  return {
    protocol,
    socket: Socket.make({ reader: Effect.succeed({ pull: replayed, upgrade }), writer: socket.writer })
  }
})
