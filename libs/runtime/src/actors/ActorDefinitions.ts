/** What `Actor.make` knows about an actor, and its public type leaves out. */
import type { CallCodecs } from "@dkv/shards/storage/encoding/Codecs"
import type * as State from "@dkv/shards/storage/encoding/State"

export interface Known {
  readonly calls: ReadonlyMap<string, CallCodecs>
  readonly group: string
  readonly definition: State.Definition<unknown>
}

const known = new WeakMap<object, Known>()

export const remember = <Actor extends object>(parts: Known, actor: Actor): Actor => {
  known.set(actor, parts)
  return actor
}

export const of = (actor: object): Known | undefined => known.get(actor)
