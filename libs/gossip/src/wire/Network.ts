/** Raw datagrams and byte streams on one port. Nothing here is authenticated. */
import { Context } from "effect"
import type { Effect, Scope } from "effect"
import type { WireError } from "./Wire.ts"

export interface Connection {
  /** The address of the other side, for messages. */
  readonly remote: string
  readonly write: (bytes: Uint8Array) => Effect.Effect<void, WireError>
  /** Exactly `count` bytes, for one reader at a time. An interrupted read takes nothing. */
  readonly read: (count: number) => Effect.Effect<Uint8Array, WireError>
}

export interface Listener {
  /** Refuses to listen on, send to or dial any address outside this machine. */
  readonly isLoopbackOnly: boolean
  readonly onDatagram: (from: string, bytes: Uint8Array) => void
  /** The connection closes when the effect ends. After a success, written bytes are still delivered. */
  readonly onConnection: (connection: Connection) => Effect.Effect<void, WireError>
}

export interface Port {
  /** `HOST:PORT`, at which others reach it. Empty if it only dials. */
  readonly address: string
  /** A datagram may be lost, repeated or overtaken. */
  readonly send: (address: string, bytes: Uint8Array) => void
  readonly dial: (address: string) => Effect.Effect<Connection, WireError, Scope.Scope>
}

export class Network extends Context.Service<Network, {
  /** Opens the port until the scope closes. */
  readonly open: (listener: Listener) => Effect.Effect<Port, WireError, Scope.Scope>
}>()("@dkv/gossip/Network") {}
