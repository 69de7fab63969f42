/** The members of a gossip cluster. */
import { Context } from "effect"
import type { Effect, Scope, Stream } from "effect"
import type { GossipError } from "../GossipError.ts"
import type { Peer } from "../wire/Wire.ts"

export interface Member extends Peer {
  readonly state: "alive" | "suspect" | "dead" | "left"
  /** The time of a round trip, estimated from network coordinates. Undefined before the first measurement. */
  readonly distanceMillis: number | undefined
}

export interface Response {
  /** The name of the sender. Any holder of the key ring can claim it. */
  readonly from: string
  readonly payload: Uint8Array
}

/** A user event, or a query. */
export interface Event extends Response {
  readonly name: string
}

export class Members extends Context.Service<Members, {
  /** All members that are not yet forgotten, this one included, by name. */
  readonly list: Effect.Effect<ReadonlyArray<Member>>
  /** The other members that are alive or suspect. Takes constant time while they do not change. */
  readonly peers: () => ReadonlyArray<Peer>
  readonly distanceMillis: (name: string) => number | undefined
  /** Each member whose state changes from now on. */
  readonly changes: Stream.Stream<Member>
  /**
   * Sends an event of at most 256 KiB to all members, this one included. Events have no order, and a member that is cut
   * off misses them. Fails as `Invalid`, or as `Busy` if too many wait.
   */
  readonly emit: (name: string, payload: Uint8Array | string) => Effect.Effect<void, GossipError>
  /** The events from now on, each at most once. */
  readonly events: Stream.Stream<Event>
  /** Spreads like an event. The stream has at most one response of each member, and ends after 5 s by default. */
  readonly query: (
    name: string,
    payload: Uint8Array | string,
    options?: { readonly timeoutMillis?: number }
  ) => Stream.Stream<Response, GossipError>
  /** Answers the queries with this name until the scope closes. Undefined sends no response. One handler for a name. */
  readonly onQuery: (
    name: string,
    handle: (query: Event) => Effect.Effect<Uint8Array | undefined>
  ) => Effect.Effect<void, never, Scope.Scope>
}>()("@dkv/gossip/Members") {}
