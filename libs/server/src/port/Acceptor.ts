/** Counts the connections of a port, passes each to the gateway of its protocol, and lets them finish when the port closes. */
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import type { Loopback } from "@dkv/protocol"
import { Monotonic } from "@dkv/protocol"
import type { TlsError } from "@dkv/tls"
import { Clock, Deferred, Effect, Fiber, Option, type Scope } from "effect"
import type { Socket } from "effect/socket"
import type * as Net from "node:net"
import * as ConnectionSetup from "./ConnectionSetup.ts"
import { inTime, type Open, refuse } from "./ConnectionSetup.ts"
import { ConnectionSlots } from "./ConnectionSlots.ts"
import type { Slot } from "./ConnectionSlots.ts"
import { drainingRuntime } from "./Draining.ts"
import { Gateways } from "../Gateways.ts"
import type { Connection } from "../Gateways.ts"
import * as Handshake from "../native/Handshake.ts"
import { hangUp } from "./HangUp.ts"
import { Identity } from "../auth/Identity.ts"
import * as Limits from "../Limits.ts"
import { peekSocket } from "./Peek.ts"
import { notServed } from "./Refusal.ts"
import type { Protocol } from "../Sniff.ts"

export interface Acceptor {
  readonly acceptTcp: (raw: Net.Socket) => void
  /** The same without TLS, whatever the options say. */
  readonly acceptPlain: (raw: Net.Socket) => void
  readonly acceptLoopback: Loopback.Handler
  /** These two wait until the connection has ended. */
  readonly serveTcp: (raw: Net.Socket) => Effect.Effect<void>
  readonly serveSocket: (socket: Socket.Socket) => Effect.Effect<void>
  readonly count: Effect.Effect<number>
}

export const make = Effect.fnUntraced(function*(
  connectionsMax: number,
  options: ConnectionSetup.Options & { readonly onAccept?: (raw: Net.Socket) => void } = {}
): Effect.fn.Return<Acceptor, never, Gateways | Scope.Scope> {
  const gateways = yield* Gateways
  const closing = yield* Deferred.make<void>()
  const run = yield* drainingRuntime(closing)
  const kind = options.onlyHealth === true ? "health" : "client"
  let count = 0
  let refusals = 0
  const clock = yield* Clock.Clock
  const slots = new ConnectionSlots(connectionsMax, () => Monotonic.millis(clock))

  yield* Effect.forkScoped(reportTurnedAway(slots, `${connectionsMax} ${kind}`))

  const dispatch = (protocol: Protocol, connection: Connection): Effect.Effect<void> => {
    const handler = gateways.find(protocol) ?? gateways.hold?.(protocol)
    return handler === undefined
      ? refuse(connection, protocol, notServed(protocol))
      : Effect.scoped(handler(connection))
  }

  const openUsual = yield* ConnectionSetup.make(options, Deferred.await(closing))
  const openPlain = yield* ConnectionSetup.make({ ...options, security: undefined }, Deferred.await(closing))
  const logins = () => gateways.logins?.()

  const full =
    `this member has ${connectionsMax} ${kind} connections, as many as it takes: use another member, or close some`

  const serve = (open: Open, raw: Net.Socket, remote: string, slot: Slot) =>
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
  const turnAway = (open: Open, raw: Net.Socket, remote: string) =>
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

  const accept = (open: Open) => (raw: Net.Socket): void => {
    // an error without a listener would end the process; the gateway sees the error as the end of the connection
    raw.on("error", () => {})
    if (Deferred.isDoneUnsafe(closing)) return void raw.destroy()
    const slot = slots.take(() => raw.destroy())
    if (slot !== undefined) {
      count++
      options.onAccept?.(raw)
      return start(raw, (remote) => serve(open, raw, remote, slot), () => {
        count--
        slot.free()
      })
    }
    if (refusals >= Limits.refusalsMax) return void raw.destroy()
    refusals++
    start(raw, (remote) => turnAway(open, raw, remote), () => refusals--)
  }

  const acceptTcp = accept(openUsual)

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
      const peeked = yield* inTime(peekSocket(socket), Limits.handshakeMillis, Deferred.await(closing))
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

  return {
    acceptTcp,
    acceptPlain: accept(openPlain),
    acceptLoopback,
    serveTcp,
    serveSocket,
    count: Effect.sync(() => count)
  }
})

const reportTurnedAway = (slots: ConnectionSlots, what: string): Effect.Effect<never> =>
  Effect.forever(Effect.flatMap(Effect.sleep(Limits.turnedAwayReportMillis), () => {
    const { refused, replaced } = slots
    if (refused + replaced === 0) return Effect.void
    slots.refused = 0
    slots.replaced = 0
    const fates = [
      ...(refused > 0 ? [`${refused} new ones were refused`] : []),
      ...(replaced > 0 ? [`${replaced} that had sent nothing were closed for new ones`] : [])
    ]
    return Effect.logWarning(`all ${what} connections are in use: ${fates.join(", ")}`)
  }))

const remoteOf = (raw: Net.Socket | undefined): string => `${raw?.remoteAddress ?? "?"}:${raw?.remotePort ?? 0}`

/** An error of one connection ends only that connection, and is logged at debug level. */
const logged = (effect: Effect.Effect<void, TlsError>, remote: string): Effect.Effect<void> =>
  Effect.catchCause(effect, (cause) => Effect.logDebug(`client connection from ${remote} ended`, cause))
