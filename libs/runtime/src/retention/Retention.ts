/** Removes finished messages and workflows when their time is over. They are listed by kind in the order of their ends. */
import * as Sweep from "@dkv/workflows/removal/ValueSweep"
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Array as Arr, Duration, Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import * as Holds from "@dkv/shards/placement/Holds"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import { stepsOf } from "@dkv/shards/storage/Changes"
import { type Commits, make as makeCommits, orPersistenceError } from "@dkv/shards/storage/Commits"
import * as Layout from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { clockOf, type Store } from "@dkv/shards/storage/Store"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as Removal from "@dkv/workflows/removal/Removal"
import type { WorkflowRetentions } from "./WorkflowRetentions.ts"
import * as FinishedRuns from "./FinishedRuns.ts"
import * as DeferredDeletes from "@dkv/shards/storage/DeferredDeletes"
import { RemovalPacing } from "./RemovalPacing.ts"
import * as Layout2Retention from "./Layout2Retention.ts"

export type Times = Readonly<Record<Layout.Expiring, number>>

export const kinds = Object.keys(Limits.retentionMillis) as ReadonlyArray<Layout.Expiring>

/** One runner runs it. It needs no fence, because each removal has its own condition. */
export const run = Effect.fnUntraced(
  function*(store: Store, commits: Commits, times: Times, own: WorkflowRetentions): Effect.fn.Return<void> {
    const clock = yield* clockOf(store)
    const window = new RemovalPacing()
    const steps: ReadonlyArray<Effect.Effect<void, Error>> = [
      DeferredDeletes.sweep(store),
      sweepValues(store, new Map()),
      Effect.flatMap(clock.afterJump, (now) => sweepRuns(store, commits, window, own, times.workflows, now)),
      ...kinds.filter((kind) => times[kind] < Infinity).map((kind) => {
        const ofKind = new RemovalPacing()
        return Effect.flatMap(clock.afterJump, (now) => sweep(store, commits, ofKind, own, kind, times[kind], now))
      })
    ]
    yield* Effect.forEach(steps, (step) => Effect.forever(persistently("remove finished messages")(step)), together)
  }
)

/** Removes all that is due now, and returns its number. It only deletes, so it works on a full store. */
export const removeDue = Effect.fnUntraced(
  function*(store: Store, times: Times, ownTimes: WorkflowRetentions, now: number) {
    const commits = makeCommits(store, ShardLocks.none)
    const kept = yield* ownTimes.read
    let removed = yield* FinishedRuns.removeDue(store, commits, kept, times.workflows, now)
    for (const kind of kinds.filter((kind) => times[kind] < now)) {
      const from = store.layout.allFinished(kind)
      const due = store.client.stream({ from, to: from + Layout.timePart(now - times[kind]) })
      removed += yield* Stream.runSum(
        kind === "workflows"
          ? Stream.mapEffect(due, (one) => Layout2Retention.remove(store, commits, kept, one), {
            concurrency: Limits.readsMax
          })
          : Stream.mapEffect(Stream.grouped(due, Limits.batchMax), (some) => removeUnneeded(store, commits, some))
      )
    }
    yield* Sweep.sweep(store)
    return removed
  }
)

/** Removes the large values that no record names, and waits for a change that may have freed others. */
const sweepValues = Effect.fnUntraced(function*(store: Store, holders: Sweep.Holders) {
  const { client, layout } = store
  const [took, { left, revision }] = yield* Effect.timed(Sweep.sweep(store, undefined, holders))
  yield* Stream.runHead(client.watch({ prefix: left === 0 ? layout.allLarge : layout.prefix, afterRevision: revision }))
  // It takes at most a twentieth of the time.
  yield* Effect.sleep(Math.max(Limits.sweepMillisMin, 20 * Duration.toMillis(took)))
})

/** Removes the runs that are due, and sleeps until there are more, or until a workflow gets another retention. */
const sweepRuns = Effect.fnUntraced(
  function*(
    store: Store,
    commits: Commits,
    window: RemovalPacing,
    own: WorkflowRetentions,
    keptMillis: number,
    now: number
  ) {
    const { client, layout } = store
    const { kvs: [hold], revision } = yield* client.getMany([layout.holdOfAll])
    // A removal may begin the next secret of a workflow, and a lost start that is repeated after that would get new step keys.
    const graceEnd = Holds.graceEndOf(hold!)
    if (now < graceEnd) {
      const change = Effect.asVoid(Stream.runHead(client.watch({ key: layout.holdOfAll, afterRevision: revision })))
      return yield* graceEnd === Infinity ? change : Effect.raceFirst(change, RuntimeClock.sleepUntil(graceEnd))
    }
    const { dueAt, keptMillisMin } = yield* FinishedRuns.round(store, commits, window, own, keptMillis, now)
    if (dueAt <= now) return
    yield* Effect.raceFirst(
      Stream.runHead(client.watch({ prefix: layout.retentions, afterRevision: revision })),
      pause(store, layout.allEnded, revision, { now, dueAt, keptMillis: keptMillisMin })
    )
  }
)

/** Removes a batch, or sleeps until there is one. */
const sweep = Effect.fnUntraced(
  function*(
    store: Store,
    commits: Commits,
    window: RemovalPacing,
    own: WorkflowRetentions,
    kind: Layout.Expiring,
    keptMillis: number,
    now: number
  ) {
    const prefix = store.layout.allFinished(kind)
    const elapsed = yield* Monotonic.reader
    const begunAt = elapsed()
    const { kvs, more, revision } = yield* store.client.page({
      from: prefix,
      to: prefix + Layout.timePart(now - keptMillis + 1),
      limit: window.size
    })
    const readAt = elapsed()
    if (kind === "workflows" && kvs.length > 0) {
      const kept = yield* own.read
      yield* Effect.forEach(kvs, (finished) => Layout2Retention.remove(store, commits, kept, finished, now), together)
    } else {
      yield* Effect.forEach(
        Arr.chunksOf(kvs, Limits.batchMax),
        (some) => removeUnneeded(store, commits, some, now),
        together
      )
    }
    window.onRemoved(kvs.length, elapsed() - readAt, readAt - begunAt)
    if (more) return yield* window.rest
    const [next] = (yield* store.client.page({ prefix, limit: 1, keysOnly: true })).kvs
    const dueAt = next === undefined ? Infinity : Layout.timeOf(Client.keyText(next.key)) + keptMillis
    yield* pause(store, prefix, revision, { now, dueAt, keptMillis })
  }
)

const together = { concurrency: "unbounded", discard: true } as const

/**
 * Sleeps until a listed record is due. One that is listed later is not due before `keptMillis` are over. But a skip of time
 * would stop for each look at the list, so a test watches it.
 */
const pause = Effect.fnUntraced(function*(
  { client }: Store,
  prefix: string,
  afterRevision: number,
  { dueAt, keptMillis, now }: Record<"dueAt" | "keptMillis" | "now", number>
) {
  const until = (at: number) =>
    RuntimeClock.sleepUntil(Math.max(at, now + Limits.sweepMillisMin), Limits.sweepMillisMax)
  if ((yield* RuntimeClock.Skipping) === undefined) return yield* until(Math.min(dueAt, now + keptMillis))
  const put = Stream.runHead(client.watch({ prefix, afterRevision, only: "puts" }))
  yield* dueAt === Infinity ? put : Effect.raceFirst(put, until(dueAt))
})

/** The same as `remove`. But a result whose step or message may repeat its call is listed again at `relistAt`, or else stays where it is. */
const removeUnneeded = Effect.fnUntraced(
  function*(store: Store, commits: Commits, all: ReadonlyArray<Client.KeyValue>, relistAt?: number) {
    const needed = yield* Effect.filter(all, (finished) => mayRepeat(store, Records.decode(finished)), {
      concurrency: Limits.batchMax
    })
    if (needed.length > 0 && relistAt !== undefined) {
      yield* commits.attempt(({ writes }) => {
        for (const finished of needed) {
          const key = Client.keyText(finished.key)
          const record = { revision: finished.modRevision, ...Records.decode<Records.Finished>(finished) }
          writes.set(key, undefined).set(Layout.withTime(key, relistAt), Records.encode(record))
        }
      })
    }
    return yield* remove(store, all.filter((finished) => !needed.includes(finished)))
  }
)

const mayRepeat = Effect.fnUntraced(
  function*(store: Store, { heldBy, step }: Records.Finished): Effect.fn.Return<boolean, ClientError> {
    if (step !== undefined && (yield* Removal.mayRepeat(store, step))) return true
    if (heldBy === undefined) return false
    return (yield* store.client.getMany(heldBy.map((key) => store.layout.prefix + key))).kvs.some(Option.isSome)
  }
)

/** Returns how many of them were still finished. */
export const remove: (store: Store, all: ReadonlyArray<Client.KeyValue>) => Effect.Effect<number, ClientError> = Effect
  .fnUntraced(function*({ client, layout }, all) {
    if (all.length === 0) return 0
    // A request that was reset and has finished again is listed twice, and a transaction writes each key once.
    const newest = new Map(all.map((finished) => [Records.decode<Records.Finished>(finished).keys.at(-1), finished]))
    const removals = [...newest.values()].map((finished) => {
      const { keys: given, revision = finished.modRevision } = Records.decode<Records.Finished>(finished)
      const keys = given.map((key) => layout.prefix + key)
      return Transaction.nested({
        if: [Transaction.modRevision(keys[0]!, "=", revision)],
        then: stepsOf(keys.map((key) => Transaction.remove(key)))
      })
    })
    const unlisting = all.map(({ key }) => Transaction.remove(key))
    const { results } = yield* client.transact({ then: stepsOf<object>([...removals, ...unlisting]) })
    return Object.values(results).filter((result) => "succeeded" in result && result.succeeded).length
  })

/** Effect's `deleteProcessed`. */
export const removeOfType = Effect.fnUntraced(
  function*(store: Store, entityType: string, before: number, limit: number) {
    const { client, layout } = store
    const ofType = layout.requestsOfType(entityType).slice(layout.prefix.length)
    let removed = 0
    for (const prefix of (["replies", "idempotencyKeys", "failed"] as const).map((kind) => layout.allFinished(kind))) {
      // A request that was reset is still listed, and does not count.
      while (removed < limit) {
        const found = yield* client.stream({ from: prefix, to: prefix + Layout.timePart(before) }).pipe(
          Stream.filter((finished) => Records.decode<Records.Finished>(finished).keys[1]?.startsWith(ofType) === true),
          Stream.take(limit - removed),
          Stream.grouped(Limits.batchMax),
          Stream.tap((some) => Effect.map(remove(store, some), (count) => removed += count)),
          Stream.runCount
        )
        if (found === 0) break
      }
    }
    return removed
  },
  orPersistenceError
)
