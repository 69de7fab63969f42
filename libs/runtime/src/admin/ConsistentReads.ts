/**
 * Reads lists of keys at one revision. A run moves to another folder when its status changes. Without this, a reader of `running/`
 * and then of `suspended/` would miss a run that wakes between the two reads.
 */
import type { ClientError } from "@dkv/client"
import { Effect, Predicate } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Store } from "@dkv/shards/storage/Store"

/** `use` gets a store whose `page`, `stream`, `count` and `getMany` read the present revision. It runs again if that is compacted meanwhile. */
export const read = <A, E>(
  { client, layout }: Store,
  use: (snapshot: Store) => Effect.Effect<A, E>
): Effect.Effect<A, E | ClientError> =>
  Effect.flatMap(client.getMany([layout.runsAreListed]), ({ revision }) =>
    use({
      layout,
      client: {
        ...client,
        // A member that has just started reads the deleted keys of a folder from its disk.
        page: (range) => client.page({ timeout: Limits.scanMillis, ...range, revision }),
        stream: (range) => client.stream({ timeout: Limits.scanMillis, ...range, revision }),
        count: (range) => client.count({ ...range, revision }),
        getMany: (keys, options) => client.getMany(keys, { ...options, revision })
      }
    })).pipe(Effect.retry({ while: isCompacted, times: Limits.snapshotRetriesMax }))

const isCompacted = (error: unknown): boolean => Predicate.hasProperty(error, "detail") && error.detail === "Compacted"
