/** The members of a gossip cluster. */
import { Context } from "effect"
import type { Effect, Stream } from "effect"
import type { Peer } from "../wire/Wire.ts"

export interface Member extends Peer {
  readonly state: "alive" | "suspect" | "dead" | "left"
  /** The time of a round trip, estimated from network coordinates. Undefined before the first measurement. */
  readonly distanceMillis: number | undefined
}

export class Members extends Context.Service<Members, {
  /** All members that are not yet forgotten, this one included, by name. */
  readonly list: Effect.Effect<ReadonlyArray<Member>>
  /** The other members that are alive or suspect. Takes constant time while they do not change. */
  readonly peers: () => ReadonlyArray<Peer>
  readonly distanceMillis: (name: string) => number | undefined
  /** Each member whose state changes from now on. */
  readonly changes: Stream.Stream<Member>
}>()("@dkv/gossip/Members") {}
