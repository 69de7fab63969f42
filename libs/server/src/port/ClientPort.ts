/**
 * The one port for clients. The first bytes of a connection show its protocol, and the gateway of that protocol serves
 * it. Connections that send nothing, or have no gateway, are closed in bounded time.
 */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { HttpDate } from "@dkv/http2"
import { Loopback, Monotonic } from "@dkv/protocol"
import type { Address } from "@dkv/protocol"
import type { TlsError } from "@dkv/tls"
import { Clock, Context, Deferred, Effect, Fiber, FiberSet, Layer, Option, Scope } from "effect"
import { Socket } from "effect/socket"
import type * as Net from "node:net"
import * as Origins from "../http/Origins.ts"
import { ConnectionSlots } from "./ConnectionSlots.ts"
import type { Slot } from "./ConnectionSlots.ts"
import { Gateways } from "../Gateways.ts"
import type { Connection } from "../Gateways.ts"
import * as Handshake from "../native/Handshake.ts"
import { hangUp } from "./HangUp.ts"
import * as HttpRefusal from "./HttpRefusal.ts"
import { Identity } from "../auth/Identity.ts"
import * as Limits from "../Limits.ts"
import { ClientPortError } from "./Listener.ts"
import { listen } from "./Listener.ts"
import * as OpenFiles from "./OpenFiles.ts"
import { peek, peekSocket } from "./Peek.ts"
import * as PortSecurity from "./PortSecurity.ts"
import { notServed, refusal } from "./Refusal.ts"
import type { Status } from "./Refusal.ts"
import type { Protocol } from "../Sniff.ts"

export class ClientPort extends Context.Service<ClientPort, {
  /** The addresses that were bound; empty for a port within the process. */
  readonly addresses: ReadonlyArray<Address.Address>
  /** The number of open connections, including those that have not sent anything. */
  readonly connections: Effect.Effect<number>
}>()("@dkv/server/ClientPort") {}

/** A listener that another part owns. It calls `serve` for each client until the scope closes. */
export type Source<Client> = (serve: (client: Client) => Effect.Effect<void>) => Effect.Effect<void, never, Scope.Scope>

/**
 * Listens on `address` (`host:port`). `localhost` means both loopback addresses, no host means every interface, port 0
 * means a free port. Provide this layer with the layers of the gateways, so that it opens after them. When it closes,
 * it stops listening, lets the gateways finish requests in progress for at most `Limits.drainMillis`, and then closes
 * every connection.
 *
 * It takes `connectionsMax` connections at once (default and maximum: `Limits.connectionsMax`), or fewer if the process
 * may not open enough files.
 *
 * With `tls`, plain connections are refused, unless it says otherwise.
 */
export const layer = (options: {
  readonly address: string
  /** Further addresses. All serve the same protocols, and share one limit of connections. */
  readonly moreAddresses?: ReadonlyArray<string> | undefined
  /** One of the addresses already has a listener, which passes its clients on. */
  readonly shared?: { readonly address: string; readonly clients: Source<Net.Socket> } | undefined
  readonly connectionsMax?: number
  readonly tls?: PortSecurity.Options | undefined
}): Layer.Layer<ClientPort, ClientPortError, Gateways> =>
  Layer.effect(
    ClientPort,
    Effect.gen(function*() {
      const gateways = yield* Gateways
      const security = options.tls === undefined ? undefined : yield* Effect.mapError(
        PortSecurity.make(options.tls, () => gateways.find("http2") !== undefined),
        ({ cause, message }) => new ClientPortError({ reason: "Certificates", message, cause })
      )
      const port = yield* makeAcceptor(yield* connectionsMax(options.connectionsMax ?? Limits.connectionsMax), {
        security
      })
      // in its own scope, so that the listeners close before the connections are drained
      const addresses: Array<Address.Address> = []
      for (const address of [options.address, ...options.moreAddresses ?? []]) {
        if (address === options.shared?.address) yield* options.shared.clients(port.serveTcp)
        else addresses.push(...yield* listen(address, port.acceptTcp))
      }
      return ClientPort.of({ addresses, connections: port.count })
    })
  )

/**
 * A port without TLS for probes. It passes only HTTP to the gateways, marked `onlyHealth` and without a user. It has its
 * own limit of connections, so probes are answered while the client port is full.
 */
export const layerHealth = (options: { readonly address: string }): Layer.Layer<never, ClientPortError, Gateways> =>
  Layer.effectDiscard(Effect.flatMap(
    makeAcceptor(Limits.healthConnectionsMax, { onlyHealth: true }),
    (port) => listen(options.address, port.acceptTcp)
  ))

/**
 * A port within the process. Clients connect through `Loopback` with `address` as the name. Serves the native protocol.
 */
export const layerLoopback = (options: {
  readonly address: string
}): Layer.Layer<ClientPort, never, Gateways | Loopback.Loopback> =>
  Layer.effect(
    ClientPort,
    Effect.gen(function*() {
      const loopback = yield* Loopback.Loopback
      const port = yield* makeAcceptor(Limits.connectionsMax)
      yield* loopback.serve(options.address, port.acceptLoopback)
      return ClientPort.of({ addresses: [], connections: port.count })
    })
  )

/** A port on sockets of any kind. Serves the native protocol. Its clients are no user until they log in. */
export const layerSockets = (clients: Source<Socket.Socket>): Layer.Layer<never, never, Gateways> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const port = yield* makeAcceptor(yield* connectionsMax(Limits.connectionsMax))
    yield* clients(port.serveSocket)
  }))

/** The number of connections that the process has open files for, at most `wanted`. */
const connectionsMax = Effect.fnUntraced(function*(wanted: number): Effect.fn.Return<number> {
  const openFiles = OpenFiles.limit()
  const possible = OpenFiles.connectionsFor(openFiles)
  if (possible >= wanted) return wanted
  yield* Effect.logWarning(
    `this member takes ${possible} client connections at once instead of ${wanted}, because its process may open only ${openFiles} files: ` +
      `allow ${wanted + Limits.openFilesReserved} (ulimit -n, or LimitNOFILE= of systemd)`
  )
  return possible
})

/** A connection whose protocol is known. Within TLS, `socket` has the decrypted bytes. */
interface Identified {
  readonly socket: Net.Socket
  readonly protocol: Protocol | "unknown"
  /** The user of its certificate, or empty. */
  readonly user: string
  /** Why it is refused, whatever it asks for. */
  readonly refusal?: {
    readonly message: string
    readonly status: Status
    /** It only lacks a certificate, as a browser does for a CORS preflight. */
    readonly mayPreflight?: boolean
  }
}

const makeAcceptor = Effect.fnUntraced(function*(
  connectionsMax: number,
  { onlyHealth = false, security }: {
    readonly security?: PortSecurity.PortSecurity | undefined
    readonly onlyHealth?: boolean
  } = {}
) {
  const gateways = yield* Gateways
  const closing = yield* Deferred.make<void>()
  // connections stay open after the signal to close, so that they can finish
  const fibers = yield* Effect.acquireRelease(
    Effect.flatMap(
      Scope.make(),
      (scope) => Effect.map(Scope.provide(FiberSet.make(), scope), (set) => ({ scope, set }))
    ),
    ({ scope, set }, exit) =>
      Deferred.succeed(closing, undefined).pipe(
        Effect.andThen(Effect.timeoutOption(FiberSet.awaitEmpty(set), Limits.drainMillis)),
        Effect.andThen(Scope.close(scope, exit))
      )
  )
  const run = yield* FiberSet.runtime(fibers.set)<never>()
  const kind = onlyHealth ? "health" : "client"
  let count = 0
  let refusals = 0
  const clock = yield* Clock.Clock
  const slots = new ConnectionSlots(connectionsMax, () => Monotonic.millis(clock))

  const reportTurnedAway = Effect.suspend(() => {
    const { refused, replaced } = slots
    if (refused + replaced === 0) return Effect.void
    slots.refused = 0
    slots.replaced = 0
    const fates = [
      ...(refused > 0 ? [`${refused} new ones were refused`] : []),
      ...(replaced > 0 ? [`${replaced} that had sent nothing were closed for new ones`] : [])
    ]
    return Effect.logWarning(`all ${connectionsMax} ${kind} connections are in use: ${fates.join(", ")}`)
  })
  yield* Effect.forkScoped(
    Effect.forever(Effect.andThen(Effect.sleep(Limits.turnedAwayReportMillis), reportTurnedAway))
  )

  const dispatch = (protocol: Protocol, connection: Connection): Effect.Effect<void> => {
    const handler = gateways.find(protocol)
    return handler === undefined
      ? refuse(connection, protocol, notServed(protocol))
      : Effect.scoped(handler(connection))
  }

  /** The effect with a timeout. Stops at once when the port closes. */
  const inTime = <A, E, R>(effect: Effect.Effect<A, E, R>, millis: number): Effect.Effect<A | undefined, E, R> =>
    Effect.raceFirst(
      Effect.map(Effect.timeoutOption(effect, millis), Option.getOrUndefined),
      Effect.as(Deferred.await(closing), undefined)
    )

  const logins = () => onlyHealth ? undefined : gateways.logins?.()
  const connectionOf = Effect.fnUntraced(function*(raw: Net.Socket, remote: string, user: string) {
    const connection: Connection = {
      remote,
      socket: yield* NodeSocket.fromDuplex(Effect.succeed(raw)),
      raw: Option.some(raw),
      closing: Deferred.await(closing),
      identity: new Identity(user, logins, remote),
      ...onlyHealth && { onlyHealth }
    }
    return connection
  })

  /** Waits for the first bytes, within TLS if there is any. Undefined if the connection ended. */
  const identify = Effect.fnUntraced(function*(raw: Net.Socket): Effect.fn.Return<Identified | undefined, TlsError> {
    const protocol = yield* peek(raw)
    if (protocol === "closed") return undefined
    if (onlyHealth && protocol !== "http1" && protocol !== "http2") {
      return { socket: raw, protocol, user: "", refusal: { message: onlyProbes, status: "400 Bad Request" } }
    }
    if (security === undefined) return { socket: raw, protocol, user: "" }
    if (protocol !== "tls") {
      const { plainRefusal } = security
      return {
        socket: raw,
        protocol,
        user: "",
        ...plainRefusal !== undefined && { refusal: { message: plainRefusal, status: "400 Bad Request" } }
      }
    }
    const { isAnonymous = false, refusal, socket, user } = yield* security.unwrap(raw)
    const inner = yield* peek(socket)
    return inner === "closed"
      ? undefined
      : {
        socket,
        protocol: inner,
        user,
        ...refusal !== undefined &&
          { refusal: { message: refusal, status: "403 Forbidden", mayPreflight: isAnonymous } }
      }
  })

  const allowed = yield* Origins.Allowed
  const guard = Origins.guard(allowed)
  const refuseUntrusted = (
    connection: Connection,
    { protocol, socket }: Identified,
    { mayPreflight = false, message, status }: NonNullable<Identified["refusal"]>
  ): Effect.Effect<void> => {
    const preflight: HttpRefusal.Preflight | undefined = mayPreflight && allowed.origins.length > 0
      ? (exchange) => guard(exchange, true)
      : undefined
    if (protocol === "http2") return HttpRefusal.serveHttp2(socket, message, preflight)
    return protocol === "http1" && preflight !== undefined
      ? HttpRefusal.serveHttp1(socket, message, preflight)
      : refuse(connection, protocol, message, status)
  }

  /** Identifies a connection and uses it. Within TLS, it ends with a farewell of TLS. */
  const open = Effect.fnUntraced(function*(
    raw: Net.Socket,
    remote: string,
    { began = () => {}, millis = Limits.handshakeMillis, use }: {
      readonly began?: () => void
      readonly millis?: number
      readonly use: (connection: Connection, protocol: Protocol | "unknown") => Effect.Effect<void>
    }
  ) {
    const identified = yield* inTime(identify(raw), millis)
    if (identified === undefined) return
    const { protocol, refusal, socket, user } = identified
    // Before, a connection from anybody could hold a slot that others need.
    if (refusal === undefined) began()
    const connection = yield* connectionOf(socket, remote, user)
    const used = refusal === undefined
      ? use(connection, protocol)
      : refuseUntrusted(connection, identified, refusal)
    yield* socket === raw ? used : Effect.ensuring(used, hangUp(socket))
  })

  const full =
    `this member has ${connectionsMax} ${kind} connections, as many as it takes: use another member, or close some`

  const serve = (raw: Net.Socket, remote: string, slot: Slot) =>
    open(raw, remote, {
      began: slot.keep,
      use: (connection, protocol) =>
        protocol === "unknown"
          ? refuse(connection, "unknown", notServed("unknown"))
          : dispatch(protocol, connection)
    })

  const refuseAsFull = (connection: Connection, protocol: Protocol | "unknown"): Effect.Effect<void> =>
    protocol === "batch" || protocol === "watch" || protocol === "rpc"
      ? Handshake.sendAway(connection, protocol, full)
      : refuse(connection, protocol, full)

  /** Sends the reason why there is no slot for a connection, if its first bytes arrive in time. */
  const turnAway = (raw: Net.Socket, remote: string) =>
    open(raw, remote, {
      millis: Limits.refusalMillis,
      use: refuseAsFull
    })

  const start = (
    raw: Net.Socket,
    handle: (remote: string) => Effect.Effect<void, TlsError>,
    ended: () => void
  ): void => {
    const remote = remoteOf(raw)
    run(
      Effect.ensuring(
        Effect.andThen(logged(handle(remote), remote), hangUp(raw)),
        Effect.sync(() => {
          ended()
          raw.destroy()
        })
      )
    )
  }

  const acceptTcp = (raw: Net.Socket): void => {
    // an error without a listener would end the process; the gateway sees the error as the end of the connection
    raw.on("error", () => {})
    if (Deferred.isDoneUnsafe(closing)) return void raw.destroy()
    const slot = slots.take(() => raw.destroy())
    if (slot !== undefined) {
      count++
      return start(raw, (remote) => serve(raw, remote, slot), () => {
        count--
        slot.free()
      })
    }
    if (refusals >= Limits.refusalsMax) return void raw.destroy()
    refusals++
    start(raw, (remote) => turnAway(raw, remote), () => refusals--)
  }

  const serveTcp = (raw: Net.Socket): Effect.Effect<void> =>
    Effect.callback((resume) => {
      if (raw.destroyed) return resume(Effect.void)
      raw.once("close", () => resume(Effect.void))
      acceptTcp(raw)
    })

  /** Serves a connection that has no Node socket, and waits until it ends. */
  const openSocket = (
    socket: Socket.Socket,
    identity: Identity,
    use: (protocol: Protocol, connection: Connection) => Effect.Effect<void>
  ): Effect.Effect<void> => {
    count++
    const connection = Effect.gen(function*() {
      const peeked = yield* inTime(peekSocket(socket), Limits.handshakeMillis)
      if (peeked === undefined) return
      const connection: Connection = {
        remote: identity.remote,
        socket: peeked.socket,
        raw: Option.none(),
        closing: Deferred.await(closing),
        identity
      }
      const { protocol } = peeked
      yield* protocol === "unknown"
        ? refuse(connection, "unknown", notServed("unknown"))
        : use(protocol, connection)
    })
    const contained = Effect.ensuring(
      logged(Effect.scoped(Effect.ignore(connection)), identity.remote),
      Effect.sync(() => {
        count--
      })
    )
    return Effect.flatMap(Effect.sync(() => run(contained)), (fiber) => Effect.asVoid(Fiber.await(fiber)))
  }

  const acceptLoopback: Loopback.Handler = (socket) =>
    openSocket(socket, new Identity(undefined, logins, "this process"), dispatch)

  const serveSocket = Effect.fnUntraced(function*(socket: Socket.Socket): Effect.fn.Return<void> {
    const raw = Option.getOrUndefined(yield* Effect.serviceOption(NodeSocket.NetSocket))
    const identity = new Identity("", logins, remoteOf(raw))
    const isFull = count >= connectionsMax
    if (isFull) slots.refused++
    if (count >= connectionsMax + Limits.refusalsMax) return
    yield* openSocket(socket, identity, (protocol, connection) =>
      isFull
        ? refuseAsFull(connection, protocol)
        : protocol === "http1" || protocol === "http2"
        ? refuse(connection, protocol, notServed(protocol))
        : dispatch(protocol, connection))
  })

  return { acceptTcp, acceptLoopback, serveTcp, serveSocket, count: Effect.sync(() => count) }
})

const remoteOf = (raw: Net.Socket | undefined): string => `${raw?.remoteAddress ?? "?"}:${raw?.remotePort ?? 0}`

const onlyProbes = "this port serves only health checks over HTTP: use the client port of this member"

/** An error of one connection ends only that connection, and is logged at debug level. */
const logged = (effect: Effect.Effect<void, TlsError>, remote: string): Effect.Effect<void> =>
  Effect.catchCause(effect, (cause) => Effect.logDebug(`client connection from ${remote} ended`, cause))

const refuse = (
  connection: Connection,
  protocol: Protocol | "unknown",
  message: string,
  status?: Status
): Effect.Effect<void> =>
  Effect.gen(function*() {
    yield* Effect.logDebug(`client connection from ${connection.remote} refused: ${message}`)
    const writer = yield* connection.socket.writer
    yield* Effect.asVoid(Socket.readerBytes(connection.socket))
    const date = yield* HttpDate.make
    yield* writer.write(refusal(protocol, message, date(), status))
  }).pipe(Effect.scoped, Effect.ignore)
