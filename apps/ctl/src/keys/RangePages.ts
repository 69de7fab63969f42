/** Reads a long range page by page, all at the revision of the first page. */
import type { Operation } from "@dkv/protocol"
import { KeyBounds } from "@dkv/protocol"
import type { Stream } from "effect"
import { Effect } from "effect"
import { ClusterError } from "../cluster/Cluster.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import type { Bounds } from "../cluster/KeyBounds.ts"
import * as Limits from "../Limits.ts"

export interface Options {
  readonly limit: number
  readonly reverse: boolean
  readonly consistency: Operation.Consistency
  readonly details: Operation.RangeDetails
}

/** The user has not chosen the revision, so the same command can succeed later. */
const asTemporary = (error: ClusterError): ClusterError => {
  const { cause } = error
  return typeof cause === "object" && cause !== null && "detail" in cause && cause.detail === "Compacted"
    ? new ClusterError({
      reason: "Failed",
      message: "the store was compacted while it was read, so the result is not complete: run the command again",
      cause
    })
    : error
}

/** Each page is read when the one before was used. */
export const stream = (
  cluster: Cluster["Service"],
  bounds: Bounds,
  { consistency, details, limit, reverse }: Options
): Stream.Stream<Operation.RangeResult, ClusterError> =>
  KeyBounds.pages(bounds, { limit, pageSize: Limits.pageRows, reverse }, ({ revision, ...page }) => {
    const isLater = revision !== undefined && details.revision === undefined
    const range = { ...page, reverse, details: revision === undefined ? details : { revision, ...details } }
    const read = cluster.range(range, consistency, { isLater })
    return isLater ? Effect.mapError(read, asTemporary) : read
  })
