/** The key ranges that only an operator reads, and the way back from a key to its names. Both are derived from `Layout`. */
import { type Reply, Snowflake } from "effect/cluster"
import { type Entity, type Layout, part } from "@dkv/shards/storage/Layout"
import { cancelledKind, listingOf } from "../retention/FinalReplies.ts"

/** All actors, those of a type, or one. An id counts only with its type. */
export interface Filter {
  readonly entityType?: string | undefined
  readonly entityId?: string | undefined
}

/** How the keys of these actors begin within an inbox, or within the requests. */
export const startOf = ({ entityId, entityType }: Filter): string =>
  entityType === undefined ? "" : `${part(entityType)}/${entityId === undefined ? "" : `${part(entityId)}/`}`

export const requests = (layout: Layout): string => layout.requestsOfType("").slice(0, -1)

export const results = (layout: Layout, entity: Entity): string => layout.result(entity, "")

export { listingOf as finished } from "../retention/FinalReplies.ts"

/** Where a message with this defect may be listed. 0.4.0 has listed a cancelled one as failed. */
export const listingsOf = (layout: Layout, reply: Reply.WithExitEncoded): Array<string> =>
  (["failed", cancelledKind] as const).map((kind) => listingOf(layout, kind, reply))

/** When the id of a request or a reply was made. */
export const millisOf = (id: string): number => Snowflake.timestamp(Snowflake.Snowflake(id))
