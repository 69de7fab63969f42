/**
 * The gateway of each protocol of the client port. A gateway registers itself while its layer is built, and the port
 * opens after all of them. So a new protocol needs no change in the port.
 */
import { Context, Effect, Layer } from "effect"
import type { Option, Scope } from "effect"
import type { Socket } from "effect/socket"
import type { Socket as NetSocket } from "node:net"
import type { Identity } from "./auth/Identity.ts"
import type { Logins } from "./auth/Logins.ts"
import type { Protocol } from "./Sniff.ts"

/** An accepted connection whose first bytes have not been read. */
export interface Connection {
  /** Address of the other end, for logs. */
  readonly remote: string
  readonly socket: Socket.Socket
  /**
   * The same connection as a Node socket, for gateways that use Node's servers; none for a connection within the
   * process. Use one of the two, not both.
   */
  readonly raw: Option.Option<NetSocket>
  /** Completes when the port shuts down. Then notify the client, answer its requests in progress, and return. */
  readonly closing: Effect.Effect<void>
  /** Who calls. Without this, it is the program itself. */
  readonly identity?: Identity
  /** The connection is from the port for probes, which checks no certificate. Serve only health, version and metrics on it. */
  readonly onlyHealth?: boolean
  /** With `onlyHealth`: other requests are served later, and get 503 with this reason until then. */
  readonly notYet?: string
}

/** Runs a connection until it ends. It is interrupted when the time to finish is over. */
export type Handler = (connection: Connection) => Effect.Effect<void, never, Scope.Scope>

export class Gateways extends Context.Service<Gateways, {
  /**
   * Serves `protocol` until the scope closes. Dies if the protocol has a gateway already, since that is a mistake in
   * the program. A gateway with `isDefault` serves only while there is no other.
   */
  readonly register: (
    protocol: Protocol,
    handler: Handler,
    options?: { readonly isDefault: boolean }
  ) => Effect.Effect<void, never, Scope.Scope>
  readonly find: (protocol: Protocol) => Handler | undefined
  /** For a protocol without a gateway, if one may follow: the handler waits for it. */
  readonly hold?: (protocol: Protocol) => Handler | undefined
  /** Uses these logins for all connections until the scope closes. */
  readonly checkLogins?: (logins: Logins) => Effect.Effect<void, never, Scope.Scope>
  readonly logins?: () => Logins | undefined
}>()("@dkv/server/Gateways") {
  static readonly layer: Layer.Layer<Gateways> = Layer.sync(Gateways, () => {
    const chosen = new Map<Protocol, Handler>()
    const defaults = new Map<Protocol, Handler>()
    let present: Logins | undefined
    return Gateways.of({
      register: (protocol, handler, options) => {
        const handlers = options?.isDefault === true ? defaults : chosen
        return Effect.acquireRelease(
          Effect.suspend(() => {
            if (handlers.has(protocol)) return Effect.die(new Error(`two gateways want to serve ${protocol}`))
            handlers.set(protocol, handler)
            return Effect.void
          }),
          () => Effect.sync(() => handlers.delete(protocol))
        )
      },
      find: (protocol) => chosen.get(protocol) ?? defaults.get(protocol),
      checkLogins: (logins) =>
        Effect.acquireRelease(
          Effect.sync(() => void (present = logins)),
          () =>
            Effect.sync(() => {
              if (present === logins) present = undefined
            })
        ),
      logins: () => present
    })
  })
}
