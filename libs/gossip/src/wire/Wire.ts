/** Packets and channels between gossip members. Both are encrypted and authenticated with the key ring. */
import { Context, Schema } from "effect"
import type { Effect, Scope } from "effect"

/** A port could not be opened, a member was not reached, or a channel has ended. */
export class WireError extends Schema.TaggedError<WireError>()("WireError", { message: Schema.String }) {}

/** The part of the receiver that a packet or a channel is for. */
export type Topic = "members" | "tree"

export interface Peer {
  readonly name: string
  /** `HOST:PORT`, to which an answer can be sent. */
  readonly address: string
}

/** Messages in order, each of at most `Limits.messageBytesMax`. Its user sets the timeouts. */
export interface Channel {
  /** The name of the other member. */
  readonly peer: string
  readonly send: (message: Uint8Array) => Effect.Effect<void, WireError>
  readonly receive: Effect.Effect<Uint8Array, WireError>
}

export class Wire extends Context.Service<Wire, {
  readonly self: Peer
  /** Sends at most `Limits.payloadBytesMax` in one packet. It may be lost, and arrives at most once. */
  readonly send: (address: string, topic: Topic, payload: Uint8Array) => void
  /** Calls `handle` for each packet, until the scope closes. It may keep the payload. */
  readonly onPacket: (
    topic: Topic,
    handle: (from: Peer, payload: Uint8Array) => void
  ) => Effect.Effect<void, never, Scope.Scope>
  /** Opens a channel until the scope closes. */
  readonly dial: (address: string, topic: Topic) => Effect.Effect<Channel, WireError, Scope.Scope>
  /** Runs `handle` for each channel, until the scope closes. The last message of `handle` is still delivered. */
  readonly onChannel: (
    topic: Topic,
    handle: (channel: Channel) => Effect.Effect<void, WireError>
  ) => Effect.Effect<void, never, Scope.Scope>
}>()("@dkv/gossip/Wire") {}
