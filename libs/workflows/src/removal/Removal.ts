/** Removes a finished run. */
import * as Records from "@dkv/shards/storage/Records"
import { type ClientError, Transaction } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import { isFull } from "@dkv/shards/base/Retries"
import { type Commits, orPersistenceError } from "@dkv/shards/storage/Commits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import type { Entity } from "@dkv/shards/storage/Layout"
import { clockOf, type Store } from "@dkv/shards/storage/Store"
import * as Folded from "../journal/Folded.ts"
import * as Format from "../journal/Format.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import * as Streams from "@dkv/shards/streams/Format"
import * as Labels from "../journal/Labels.ts"
import * as Layout1Sleeps from "../requests/Layout1Sleeps.ts"
import * as Chunks from "../journal/Chunks.ts"
import * as Loading from "../journal/Loading.ts"
import * as Seeds from "../requests/Seeds.ts"
import * as SharedJournal from "../journal/SharedJournal.ts"

/**
 * A parent that may come to this child again, and would then start it anew. A running one may lack the result in its journal. One
 * that was running at `endedAt` and has failed may be restarted, but needs new children for that if it has undone its steps.
 */
export const parentInNeed = Effect.fnUntraced(
  function*(
    store: Store,
    start: Format.Row,
    endedAt: number = Infinity
  ): Effect.fn.Return<RunRequests.Found | undefined, ClientError> {
    const { address } = start.envelope
    const others = yield* Stream.runCollect(StoredRequests.requests(store, address, "parent"))
    for (const parent of [
      Format.firstParentOf(start),
      ...others.map(({ envelope }) => envelope.payload as Format.Reference)
    ]) {
      const found = parent && (yield* RunRequests.find(store, Format.entityOf(parent)))
      if (found === undefined) continue
      if (found.result?._tag === "Complete") {
        const mayRestart = found.result.exit._tag === "Failure" && found.head?.undoing?.hasCompensations !== true
        const hasSeenEnd = Format.timeOf(found.start.envelope.requestId) <= endedAt &&
          endedAt < Format.timeOf(found.replyId!)
        if (mayRestart && hasSeenEnd) return found
        continue
      }
      if (found.head?.generation === undefined || found.head.isRestarted === true) return found
      // A parent that continues for ever needs only the children in its present journal.
      for (const isAwaited of [true, false]) {
        const step = Format.keyOf({ kind: "child", name: Format.childNameOf(Format.referenceOf(address), isAwaited) })
        const row: Option.Option<Format.Row> = yield* StoredRequests.request(
          store,
          found.start.envelope.address,
          "journal",
          step
        )
        if (Option.exists(row, ({ entry }) => entry?.child !== undefined)) return found
      }
    }
    return undefined
  }
)

export const hasParentInNeed = (...given: Parameters<typeof parentInNeed>): Effect.Effect<boolean, ClientError> =>
  Effect.map(parentInNeed(...given), (parent) => parent !== undefined)

/**
 * Whether a step may run again with the same idempotency key:
 *
 *     An actor commits `run.call(…)`, and the process dies before the journal has the result. Then the run is blocked for a week.
 *
 * That holds for a finished run too, because an operator may restart it.
 */
export const mayRepeat = Effect.fnUntraced(
  function*(
    store: Store,
    [entityType, entityId, step, generation]: Records.StepOfRun
  ): Effect.fn.Return<boolean, ClientError> {
    const journal = yield* Loading.load(store, { entityType, entityId })
    if (SharedJournal.mayHaveLines(journal)) {
      SharedJournal.addTo(store, journal, yield* SharedJournal.read(store, journal.revision))
    }
    const entry = journal.entries.get(step)
    return entry === undefined
      ? journal.start !== undefined && (journal.head?.generation ?? 0) === generation
      : entry.exit === undefined
  }
)

/**
 * The start goes last, so a removal that was interrupted is repeated. A run stays if it was restarted meanwhile, or replaced by a new one.
 * A short run needs `ShortRuns.remove`.
 *
 * @param replied the mod revision of its result
 */
export const remove = Effect.fnUntraced(function*(store: Store, commits: Commits, start: Format.Row, replied: number) {
  const { address, requestId } = start.envelope
  yield* Seeds.beforeRemoval(store, [{ run: address, revision: replied }], "purge")
  if (yield* mayGetEvents(store, start)) yield* mark(store, [{ entity: address, requestId }], Limits.lateEventMillis)
  const unchanged = [store.layout.replies(requestId), replied] as const
  yield* StoredRequests.clear(store, commits, Layout1Sleeps.entityOf(address), { unchanged })
  yield* removeSteps(store, commits, address, requestId, replied)
}, orPersistenceError)

/** The same for its own keys. */
export const removeSteps = Effect.fnUntraced(
  function*(store: Store, commits: Commits, run: Entity, requestId: string, replied: number) {
    const { client, layout } = store
    const unchanged = [layout.replies(requestId), replied] as const
    const { kvs } = yield* client.getMany([layout.keyed(run, "head", ""), Streams.indexKeyOf(layout, run)])
    const [head, index] = kvs.map((stored) => Option.getOrUndefined(Option.map(stored, Records.decode<Format.Row>)))
    // These keys can be found only through the rows, so they go first.
    const labels = Labels.keysOf(layout, run, requestId, head?.head?.labels)
    if (labels.length > 0) {
      yield* commits.attempt(({ expected, removals }) => {
        expected.set(...unchanged)
        removals.push(...labels)
      })
    }
    if (index !== undefined) {
      yield* StoredRequests.removeRange(store, Streams.rangeOf(layout, run, index.output!.id), unchanged)
    }
    const also = Format.statuses.map((status) => layout.run(status, run, Format.timeOf(requestId)))
    // A start that replaces the run removes the rest.
    yield* StoredRequests.clear(store, commits, run, { unchanged, also, absent: layout.replacement(run) })
  },
  orPersistenceError
)

/**
 * From now on, late events for these runs are dropped. A mark is listed like a reply that ends in the future. A time to live
 * would need a lease, and the store has only a million of those.
 */
export const mark = Effect.fnUntraced(
  function*(
    store: Store,
    runs: ReadonlyArray<{ readonly entity: Entity; readonly requestId: string }>,
    millis: number
  ) {
    if (runs.length === 0) return
    const { client, layout } = store
    const end = (yield* clockOf(store)).forRecords() + millis
    // A key may be listed twice, if its run was restarted or replaced.
    const distinct = new Map(runs.map(({ entity, requestId }) => [layout.removed(entity), requestId]))
    const steps = [...distinct].flatMap(([key, requestId]) => [
      Transaction.put(key, ""),
      Transaction.put(
        layout.finished("replies", end, requestId),
        Records.encode({ keys: [key.slice(layout.prefix.length)] })
      )
    ])
    yield* client.transact({ then: stepsOf(steps) })
  },
  // A full store takes only deletes, and the removal matters more than the mark.
  Effect.catchIf(isFull, () => Effect.void)
)

/** A run that has succeeded without any wait for an event needs no mark. Such marks would undo the effect of a short retention. */
const mayGetEvents = Effect.fnUntraced(
  function*({ client, layout }: Store, start: Format.Row) {
    const { address, requestId } = start.envelope
    const head = { status: "completed", generation: start.generation } as Format.Head
    if (Folded.entriesOf(start, head).some(({ kind }) => kind === "event")) return true
    const first = (tag: string, key: string) =>
      Transaction.page({ prefix: layout.keyed(address, tag, key), limit: 1, keysOnly: true })
    const read = yield* client.transact({
      then: {
        waits: first("journal", "event/"),
        // Only a run that is too large to fold has them. It may have waited in any.
        chunks: first(Chunks.tag, ""),
        events: first("deferred", ""),
        reply: Transaction.get(layout.replies(requestId))
      }
    })
    if (!read.succeeded) return true
    const { chunks, events, reply, waits } = read.results
    const result = Format.resultOf(Option.getOrUndefined(Option.map(reply, Records.decode<Records.Replies>)))
    return waits.kvs.length + chunks.kvs.length + events.kvs.length > 0 ||
      Format.statusOf(result, undefined) === "failed"
  }
)
