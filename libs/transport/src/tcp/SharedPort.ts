/**
 * One listener for members and clients. The peer port owns it, because it opens first and closes last. Connections of
 * clients are passed on with their first bytes unread, and do not count against the limits of the peer port.
 */
import { Peek } from "@dkv/tls"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Deferred, Effect, Exit, Option } from "effect"
import type { Scope } from "effect"
import * as Socket from "effect/socket/Socket"
import type { SocketServer } from "effect/socket/SocketServer"
import type * as Net from "node:net"
import * as Caller from "./Caller.ts"
import * as Limits from "../Limits.ts"

/** `Client` is the type of a client's connection. */
export interface SharedPort<Client> {
  /** The same server with only the connections of members. */
  readonly members: (server: SocketServer["Service"]) => SocketServer["Service"]
  /**
   * Serves clients until the scope closes. A connection is closed when `serve` ends. Without a `serve`, clients are
   * disconnected, so they try again or use another member.
   */
  readonly clients: (serve: (client: Client) => Effect.Effect<void>) => Effect.Effect<void, never, Scope.Scope>
}

interface Sorted<Client> {
  readonly caller: Caller.Caller | "closed"
  readonly asMember: Socket.Socket
  readonly asClient: Client
}

/** Reads the first bytes. The connection ends with the scope. */
type Sort<Client> = (socket: Socket.Socket) => Effect.Effect<Sorted<Client>, Socket.SocketError, Scope.Scope>

/** For servers of `NodeSocketServer`. At most `silentMax` connections wait for their first bytes. */
export const makeTcp = (silentMax: number = Limits.silentConnectionsMax): SharedPort<Net.Socket> =>
  make(sortTcp, silentMax)

/** For any server. All bytes pass through its sockets, so its own encryption and checks stay in force. */
export const makeSockets = (silentMax: number = Limits.silentConnectionsMax): SharedPort<Socket.Socket> =>
  make(sortSocket, silentMax)

const make = <Client>(sort: Sort<Client>, silentMax: number): SharedPort<Client> => {
  const silent = new Set<Deferred.Deferred<undefined>>()
  let serveClient: ((client: Client) => Effect.Effect<void>) | undefined

  const sortInTime = (socket: Socket.Socket): Effect.Effect<Sorted<Client> | undefined, never, Scope.Scope> =>
    Effect.suspend(() => {
      const evicted = Deferred.makeUnsafe<undefined>()
      const [oldest] = silent
      if (oldest !== undefined && silent.size >= silentMax) {
        silent.delete(oldest)
        Deferred.doneUnsafe(oldest, Exit.succeed(undefined))
      }
      silent.add(evicted)
      return sort(socket).pipe(
        Effect.timeout(Limits.firstBytesMillisMax),
        Effect.raceFirst(Deferred.await(evicted)),
        Effect.catch((error) =>
          Effect.as(Effect.logDebug("A connection ended before its first bytes", error), undefined)
        ),
        Effect.ensuring(Effect.sync(() => silent.delete(evicted)))
      )
    })

  return {
    members: (server) => ({
      address: server.address,
      run: (serveMember) =>
        server.run((socket) =>
          Effect.scoped(Effect.gen(function*() {
            const sorted = yield* sortInTime(socket)
            if (sorted?.caller === "member") yield* serveMember(sorted.asMember)
            else if (sorted?.caller === "client" && serveClient !== undefined) yield* serveClient(sorted.asClient)
          }))
        )
    }),
    clients: (serve) =>
      Effect.acquireRelease(
        Effect.sync(() => void (serveClient = serve)),
        () =>
          Effect.sync(() => {
            if (serveClient === serve) serveClient = undefined
          })
      )
  }
}

const sortTcp: Sort<Net.Socket> = Effect.fnUntraced(function*(socket) {
  const raw = Option.getOrUndefined(yield* Effect.serviceOption(NodeSocket.NetSocket))
  if (raw === undefined) return yield* Effect.die(new Error("the server of a shared TCP port must provide NetSocket"))
  yield* Effect.addFinalizer(() => Effect.sync(() => raw.destroy()))
  const caller = yield* Peek.peek(raw, Caller.sniff)
  // A client that has closed its sending side still gets its replies.
  if (caller === "client") raw.allowHalfOpen = true
  return { caller, asMember: socket, asClient: raw }
})

const sortSocket: Sort<Socket.Socket> = Effect.fnUntraced(function*(socket) {
  const { pull, upgrade } = yield* socket.reader
  let first: Uint8Array = new Uint8Array(0)
  let caller = Caller.sniff(first)
  while (caller === "partial") {
    first = Buffer.concat([first, ...(yield* pull).map((chunk) => Buffer.from(chunk))])
    caller = Caller.sniff(first)
  }
  const unread = [first]
  const again = Effect.suspend(() => {
    const chunk = unread.pop()
    return chunk === undefined ? pull : Effect.succeed([chunk] as const)
  })
  const whole = Socket.make({ reader: Effect.succeed({ pull: again, upgrade }), writer: socket.writer })
  return { caller, asMember: whole, asClient: whole }
})
