/** Runners of layout 1 did not write the keys below `run/`. A takeover rebuilds them. The marker comes last, so a crash only repeats this. */
import { Client, Transaction } from "@dkv/client"
import { Clock, Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import * as Commits from "@dkv/shards/storage/Commits"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunIndex from "@dkv/workflows/journal/RunIndex"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"

export const unlessComplete = Effect.fnUntraced(function*(store: Store) {
  const { client, layout } = store
  if (yield* RunIndex.isComplete(store)) return
  const commits = Commits.make(store, ShardLocks.none)
  const together = { concurrency: Limits.batchMax }
  yield* client.stream({ prefix: layout.runs, timeout: Limits.scanMillis }).pipe(
    Stream.mapEffect((stored) => removeStale(store, stored), together),
    Stream.runDrain
  )
  yield* client.stream({ prefix: layout.requestsOfWorkflows, timeout: Limits.scanMillis }).pipe(
    Stream.filter(({ key }) => Client.keyText(key).endsWith("/run/=")),
    Stream.map(Records.decode<Format.Row>),
    Stream.filter(({ envelope }) => Format.isStart(envelope)),
    Stream.mapEffect(({ envelope }) => list(store, commits, envelope.address), together),
    Stream.runDrain
  )
  yield* client.transact({
    if: [Transaction.isMissing(layout.runsAreListed)],
    then: { marker: Transaction.put(layout.runsAreListed, String(yield* Clock.currentTimeMillis)) }
  })
})

const removeStale = Effect.fnUntraced(function*(store: Store, { key, modRevision }: Client.KeyValue) {
  const found = yield* RunRequests.find(store, RunIndex.entityAt(store, Client.keyText(key)))
  const current = found && RunRequests.listingOf(store.layout, found.start, Format.statusOf(found.result, found.head))
  if (current !== Client.keyText(key)) yield* store.client.compareAndDelete(key, modRevision)
})

/** At a conflict, another runner has finished the takeover, and has listed the run under its new status. */
const list = Effect.fnUntraced(function*(store: Store, commits: Commits.Commits, entity: Entity) {
  const { layout } = store
  const head = layout.keyed(entity, "head", "")
  const headRevision = Option.getOrUndefined(yield* store.client.get(head))?.modRevision ?? 0
  const found = yield* RunRequests.find(store, entity)
  // Another runner may have finished the takeover, and begun short runs. Those have other lists.
  if (found === undefined || (found.start.isDirect ?? found.start.result) !== undefined) return
  yield* commits.attempt(({ created, expected, writes }) => {
    created.set(layout.keyed(entity, "run", ""), found.created)
    expected.set(head, headRevision).set(layout.replies(found.start.envelope.requestId), found.replied)
    writes.set(RunRequests.listingOf(layout, found.start, Format.statusOf(found.result, found.head)), new Uint8Array())
  })
})
