/** Until layout 2, the finished runs of all workflows share one list. `FinishedRuns.ts` has the lists of today. */
import { Client, type ClientError } from "@dkv/client"
import { Effect, Option } from "effect"
import type { ClusterError } from "effect/cluster"
import type { Kept } from "./WorkflowRetentions.ts"
import type { Commits } from "@dkv/shards/storage/Commits"
import * as Layout from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { clockOf, type Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as Removal from "@dkv/workflows/removal/Removal"

/**
 * Removes a run of that list. Returns 1 if it has, or else 0. A parent that is not finished may replay, and would then start its child
 * again. So the child is listed again at `relistAt`, or else stays where it is. So is a run with a longer retention of its own.
 */
export const remove: (
  store: Store,
  commits: Commits,
  kept: Kept,
  finished: Client.KeyValue,
  relistAt?: number
) => Effect.Effect<number, ClientError | ClusterError.PersistenceError> = Effect.fnUntraced(
  function*(store, commits, { isAwaited, leastMillis, own }, finished, relistAt) {
    const { client, layout } = store
    const { keys, revision = finished.modRevision } = Records.decode<Records.Finished>(finished)
    const [replies, request] = (yield* client.getMany(keys.map((key) => layout.prefix + key))).kvs
    const isCurrent = Option.exists(replies!, ({ modRevision }) => modRevision === revision)
    const run = isCurrent ? Option.getOrUndefined(Option.map(request!, Records.decode<Records.Request>)) : undefined
    const type = run === undefined ? "" : Layout.part(Format.nameOf(run.envelope.address))
    const keptMillis = relistAt !== undefined && isAwaited(type)
      ? Infinity
      : Math.max(own.get(type) ?? 0, leastMillis(type))
    const isKept = run !== undefined && keptMillis > 0 && (yield* clockOf(store)).forRemovals() <
        Format.timeOf(Records.exitOf(Records.decode(Option.getOrThrow(replies!)))!.id) + keptMillis
    const isNeeded = run !== undefined && (isKept || (yield* Removal.hasParentInNeed(store, run)))
    if (isNeeded && relistAt === undefined) return 0
    if (run !== undefined && !isNeeded) yield* Removal.remove(store, commits, run, revision)
    yield* commits.attempt(({ writes }) => {
      if (isNeeded) {
        writes.set(layout.finished("workflows", relistAt!, run.envelope.requestId), Records.encode({ keys, revision }))
      }
      writes.set(Client.keyText(finished.key), undefined)
    })
    return Number(run !== undefined && !isNeeded)
  }
)
