/** Connections to runners. They carry volatile messages and calls of actors, and show when a runner has ended. */
import type { Address, Loopback } from "@dkv/protocol"
import { Address as Addresses } from "@dkv/protocol"
import { Effect } from "effect"
import type { Scope } from "effect"
import type { Socket } from "effect/socket"
import type { ActorsError } from "../base/errors/ActorsError.ts"

export type Handler = (socket: Socket.Socket) => Effect.Effect<void>

export interface Transport {
  /** Serves the connections that begin with `secret`, until the scope closes. */
  readonly listen: (
    address: Address.Address,
    secret: string,
    handler: Handler
  ) => Effect.Effect<void, ActorsError, Scope.Scope>
  /** A socket that connects each time its reader is acquired. */
  readonly connect: (address: Address.Address, secret: string) => Effect.Effect<Socket.Socket>
  /** Whether such a socket has failed because nothing listens at its address. */
  readonly isRefusal: (error: Socket.SocketError) => boolean
}

/** Within one process, where no secret is needed. */
export const ofLoopback = (loopback: Loopback.Loopback["Service"]): Transport => ({
  listen: (address, _, handler) => loopback.serve(Addresses.format(address), handler),
  connect: (address) => Effect.sync(() => loopback.connect(Addresses.format(address))),
  isRefusal: ({ reason }) => reason._tag === "SocketOpenError"
})
