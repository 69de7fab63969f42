/** Counts the actors and the work of an application. A member counts a range from its index, without reading the keys. */
import type { ClientError } from "@dkv/client"
import { Effect, Number as Num, Record as Rec } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Failing from "@dkv/workflows/journal/Failing"
import * as Labels from "@dkv/workflows/journal/Labels"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunIndex from "@dkv/workflows/journal/RunIndex"
import { scheduleType, textOf } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { folders } from "@dkv/shards/storage/Folders"
import type { Store } from "@dkv/shards/storage/Store"
import type { Failure } from "./Application.ts"
import * as Shards from "./Shards.ts"
import * as ConsistentReads from "./ConsistentReads.ts"
import * as RunHolds from "./runs/RunHolds.ts"
import * as RunLists from "./runs/RunLists.ts"
import type { Hold } from "./Views.ts"

/** The actors that have a state, and the lengths of three lists of messages. */
export type OfActors = Readonly<Record<"states" | "slow" | "blocked" | "failed", number>>

export interface Totals extends OfActors {
  readonly runners: number
  readonly runs: Readonly<Record<Format.Status, number>>
  /** Those with a step that keeps failing. They also count under their status. */
  readonly failingRuns?: number
  /** Missing if there is none. */
  readonly holds?: ReadonlyArray<Hold>
  /** False for data of layout 1, until a runner has taken it over. Then `runs` lacks some. */
  readonly hasAllRuns: boolean
}

export interface ByType {
  readonly types: ReadonlyArray<OfActors & { readonly type: string }>
  /** The key of a failed message has no type, so only the newest ones are counted by type. */
  readonly hasMoreFailed: boolean
  /** Of all types and workflows. */
  readonly inbox: number
  readonly timers: number
}

const together = { concurrency: Limits.batchMax }

/** It takes a few reads, and the keys of the shared lists of runs. */
export const totals = (store: Store): Effect.Effect<Totals, ClientError> => {
  const { client, layout } = store
  const count = (prefix: string) => client.count({ prefix, timeout: Limits.scanMillis })
  const runs = ConsistentReads.read(
    store,
    (lists) =>
      Effect.all(
        Rec.fromIterableWith(Format.statuses, (status) => [status, RunLists.countAll(lists, status)]),
        together
      )
  )
  return Effect.all({
    runners: count(layout.runners),
    ...Rec.map(rangesOf(store), count),
    failed: count(layout.allFinished("failed")),
    runs: runs as Effect.Effect<Totals["runs"], ClientError>,
    failingRuns: failingRuns(store),
    holds: RunHolds.list(store),
    hasAllRuns: RunIndex.isComplete(store)
  }, together).pipe(Effect.map(({ holds, ...counts }) => ({ ...counts, ...holds.length > 0 && { holds } })))
}

export const failingRuns = ({ client, layout }: Store): Effect.Effect<number, ClientError> => {
  const count = (status: Format.Status) =>
    client.count({ prefix: `${layout.labelled(Labels.failing, "")}${status}/`, timeout: Limits.scanMillis })
  return Effect.map(Effect.forEach(Failing.statuses, count, together), Num.sumAll)
}

/** It takes a few reads for each type, and two for each shard. */
export const byType = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<ByType, Failure> {
  const { client, layout } = store
  const ranges = rangesOf(store)
  const { kvs, more } = yield* client.page({
    prefix: layout.allFinished("failed"),
    reverse: true,
    limit: Limits.pageMax
  })
  const failed = Map.groupBy(kvs, (stored) => Records.decode<Records.Finished>(stored).keys[1]!.split("/")[1]!)
  const found = yield* Effect.forEach(Object.values(ranges), (prefix) => folders(store, prefix), together)
  const ofType = (type: string) =>
    Effect.map(
      Effect.all(
        Rec.map(ranges, (range) => client.count({ prefix: `${range}${type}/`, timeout: Limits.scanMillis })),
        together
      ),
      (counts) => ({ type: textOf(type), ...counts, failed: failed.get(type)?.length ?? 0 })
    )
  const shards = yield* Shards.inUse(store)
  const inShards = (list: "inbox" | "timers") =>
    Effect.map(Effect.forEach(shards, (shard) => client.count({ prefix: layout[list](shard) }), together), Num.sumAll)
  const ownTimers = yield* client.count({ prefix: layout.requestsOfType(scheduleType) })
  return {
    types: yield* Effect.forEach([...new Set([...found.flat(), ...failed.keys()])].sort(), ofType, together),
    hasMoreFailed: more,
    inbox: yield* inShards("inbox"),
    timers: Math.max(0, (yield* inShards("timers")) - ownTimers)
  }
})

/** Each has a folder for each type. */
const rangesOf = ({ layout }: Store) => ({
  states: layout.states,
  slow: layout.notices("slow"),
  blocked: layout.notices("blocked")
})
