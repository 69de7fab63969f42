/** Reads a long range page by page, all at the revision of the first page. */
import type { Operation } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import { ClusterError } from "../cluster/Cluster.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import type { Bounds } from "../cluster/KeyBounds.ts"
import { behind } from "../cluster/KeyBounds.ts"
import * as Limits from "../Limits.ts"

export interface Options {
  readonly limit: number
  readonly reverse: boolean
  readonly consistency: Operation.Consistency
  readonly details: Operation.RangeDetails
}

interface Rest extends Bounds {
  readonly limit: number
  /** The revision of the first page; undefined before it. */
  readonly revision: number | undefined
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
): Stream.Stream<Operation.RangeResult, ClusterError> => {
  const next = Effect.fnUntraced(function*({ end, key, limit, revision }: Rest) {
    const isLater = revision !== undefined && details.revision === undefined
    const read = cluster.range(
      {
        key,
        end,
        limit: Math.min(Limits.pageRows, limit),
        reverse,
        details: revision === undefined ? details : { revision, ...details }
      },
      consistency,
      { isLater }
    )
    const page = yield* isLater ? Effect.mapError(read, asTemporary) : read
    const last = page.kvs.at(-1)
    const left = limit - page.kvs.length
    if (!page.more || last === undefined || left <= 0) return [[page], Option.none<Rest>()] as const
    const rest = reverse ? { key, end: last.key } : { key: behind(last.key), end }
    return [[page], Option.some<Rest>({ ...rest, limit: left, revision: revision ?? page.revision })] as const
  })
  const start: Rest = { ...bounds, limit, revision: undefined }
  return Stream.paginate(start, next)
}
