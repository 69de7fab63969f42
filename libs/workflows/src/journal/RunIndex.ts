/**
 * A run has one key below `run/`, by its status, its name and the time of its start. Only short runs may lack it (`short/ShortRuns.ts`).
 * `Layout.runsAreListed` marks that no run of layout 1 does.
 */
import { Client, type ClientError } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { type Entity, textOf } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"
import type * as Format from "./Format.ts"
import * as SharedJournal from "./SharedJournal.ts"

/** False only for data of layout 1, until its takeover. */
export const isComplete = ({ client, layout }: Store): Effect.Effect<boolean, ClientError> =>
  Effect.map(client.get(layout.runsAreListed), Option.isSome)

export const incompleteMessage = ({ layout }: Store): string =>
  `the runs of ${layout.prefix} cannot be listed yet, because an old dkv has stored them: start a runner of this version first`

export const withStatus = (
  store: Store,
  statuses: ReadonlyArray<Format.Status>,
  revision: number
): Stream.Stream<Entity, ClientError> =>
  Stream.fromIterable(statuses).pipe(
    Stream.flatMap((status) =>
      store.client.stream({ prefix: `${store.layout.runs}${status}/`, revision, timeout: Limits.scanMillis })
    ),
    Stream.map(({ key }) => entityAt(store, Client.keyText(key))),
    Stream.concat(Stream.fromIterableEffect(
      statuses.includes("running")
        ? Effect.map(SharedJournal.directRuns(store, revision), (all) => all.map(({ envelope }) => envelope.address))
        : Effect.succeed([])
    ))
  )

/** The run that a key below `run/` stands for. */
export const entityAt = ({ layout }: Store, key: string): Entity => {
  const [, type, , id] = key.slice(layout.runs.length).split("/").map(textOf)
  return { entityType: type!, entityId: id! }
}
