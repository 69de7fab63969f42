/**
 * Removes finished runs when their time is over. Each type lists them in the order of their ends, because it may have a retention of
 * its own. The record in that list has all that the removal needs, so a batch takes one read and one commit.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Array as Arr, Effect, Number as Num, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import type { Commits } from "@dkv/shards/storage/Commits"
import { folders } from "@dkv/shards/storage/Folders"
import * as Layout from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as Removal from "@dkv/workflows/removal/Removal"
import * as Seeds from "@dkv/workflows/requests/Seeds"
import type { Kept, WorkflowRetentions } from "./WorkflowRetentions.ts"
import type { RemovalPacing } from "./RemovalPacing.ts"
import { rangeOf } from "@dkv/shards/streams/Format"
import * as Labels from "@dkv/workflows/journal/Labels"
import * as KeptChildren from "@dkv/workflows/removal/KeptChildren"
import type { Found } from "@dkv/workflows/requests/RunRequests"
import * as SharedLists from "@dkv/workflows/short/SharedLists"

export interface Round {
  /** No run that is listed now is due before this time. */
  readonly dueAt: number
  /** The shortest retention of any type. */
  readonly keptMillisMin: number
}

/** A run that has finished. */
interface Listed {
  readonly key: string
  readonly entity: Layout.Entity
  readonly requestId: string
  readonly record: Format.Ended & { readonly revision: number }
}

/**
 * Removes some pages of each type. One page would not keep pace, because each round first lists the types:
 *
 *     A read takes 200 ms on a busy runner. With 50 types, a round then takes 10 s, in which more than a page of runs ends.
 */
export const round = Effect.fnUntraced(
  function*(
    store: Store,
    commits: Commits,
    window: RemovalPacing,
    times: Pick<WorkflowRetentions, "read">,
    defaultMillis: number,
    now: number
  ) {
    const { client, layout } = store
    const elapsed = yield* Monotonic.reader
    /** Returns when the next run of the type is due. */
    const removePage = Effect.fnUntraced(function*(type: string, { isAwaited, own }: Kept) {
      if (isAwaited(type)) return now + Limits.sweepMillisMin
      const keptMillis = own.get(type) ?? defaultMillis
      const { from, to } = dueRange(store, type, now - keptMillis)
      const begunAt = elapsed()
      // Times are digits, and ":" follows them.
      const [due, later] = yield* Effect.all([
        client.page({ from, to, limit: window.size }),
        client.page({ from: to, to: `${from}:`, limit: 1, keysOnly: true })
      ], { concurrency: 2 })
      const readAt = elapsed()
      yield* Effect.forEach(
        Arr.chunksOf(due.kvs, Limits.batchMax),
        (some) => remove(store, commits, some, own.get(type), now),
        { concurrency: "unbounded" }
      ).pipe(Effect.tapError(() => Effect.sync(() => window.onFailure())))
      window.onRemoved(due.kvs.length, elapsed() - readAt, readAt - begunAt)
      if (due.more) return now
      const [next] = later.kvs
      return next === undefined ? Infinity : Layout.timeOf(Client.keyText(next.key)) + keptMillis
    })
    let types = yield* folders(store, layout.allEnded)
    let dueAt = Infinity
    for (let pages = 1;; pages++) {
      // A deploy may have made a retention longer since the last page.
      const kept = yield* times.read
      const next = yield* Effect.forEach(types, (type) => removePage(type, kept), { concurrency: Limits.readsMax })
      types = types.filter((_, at) => next[at]! <= now)
      dueAt = Math.min(dueAt, ...next.filter((at) => at > now))
      if (types.length > 0) yield* window.rest
      if (types.length > 0 && pages < Limits.removalPagesMax) continue
      const keptMillisMin = Math.min(defaultMillis, ...kept.own.values())
      return { dueAt: types.length > 0 ? now : dueAt, keptMillisMin } satisfies Round
    }
  }
)

/** Removes all runs that are due, and returns their number. It only deletes, so it works on a full store. */
export const removeDue = Effect.fnUntraced(
  function*(store: Store, commits: Commits, { leastMillis, own }: Kept, defaultMillis: number, now: number) {
    const ofType = (type: string) =>
      store.client.stream(dueRange(store, type, now - Math.max(own.get(type) ?? defaultMillis, leastMillis(type))))
        .pipe(
          Stream.grouped(Limits.batchMax),
          Stream.mapEffect((some) => remove(store, commits, some, own.get(type), undefined)),
          Stream.runSum
        )
    return Num.sumAll(yield* Effect.forEach(yield* folders(store, store.layout.allEnded), ofType))
  }
)

const dueRange = ({ layout }: Store, type: string, endedAt: number): Readonly<Record<"from" | "to", string>> => {
  const from = `${layout.allEnded}${type}/`
  return { from, to: from + Layout.timePart(endedAt + 1) }
}

const nameOf = (layout: Layout.Layout, key: string, { name }: Pick<Format.Ended, "name">): string =>
  name ?? Layout.textOf(key.slice(layout.allEnded.length).split("/")[0]!)

const listedOf = ({ layout }: Store, stored: Client.KeyValue): Listed => {
  const key = Client.keyText(stored.key)
  const ended = Records.decode<Format.Ended>(stored)
  const record = { ...ended, revision: ended.revision ?? stored.modRevision }
  const workflowName = nameOf(layout, key, record)
  return { key, entity: Format.entityOf({ workflowName, executionId: record.id }), requestId: Layout.idOf(key), record }
}

/**
 * A run stays if it was restarted meanwhile. One whose parent may still replay is listed again at `relistAt`, or else stays where
 * it is.
 */
const remove = Effect.fnUntraced(
  function*(
    store: Store,
    commits: Commits,
    stored: ReadonlyArray<Client.KeyValue>,
    ownMillis: number | undefined,
    relistAt: number | undefined
  ) {
    const { client, layout } = store
    const { alone = [], shared = [] } = Object.groupBy(
      stored,
      (one) => "list" in Records.decode<object>(one) ? "shared" : "alone"
    )
    const together = yield* removeLists(store, shared)
    const all = alone.map((one) => listedOf(store, one))
    const markMillis = Math.min(ownMillis ?? Infinity, Limits.lateEventMillis)
    const children = all.filter(({ record }) => record.hasParents === true)
    const parents = yield* Effect.forEach(children, (one) => parentOf(store, one), { concurrency: "unbounded" })
    const needed = new Map(
      children.flatMap((one, at) => parents[at] === undefined ? [] : [[one, parents[at]] as const])
    )
    const others = all.filter((one) => !needed.has(one))
    const waiting = relistAt === undefined ? [] : [...needed].filter(([, { result }]) => result?._tag !== "Complete")
    for (const family of Map.groupBy(waiting, ([, { start }]) => start.envelope.requestId).values()) {
      const kept = family.map(([one]) => one)
      if (yield* KeptChildren.keep(store, commits, family[0]![1], kept, relistAt!)) {
        kept.forEach((one) => needed.delete(one))
      }
    }
    const finished = others.map(({ entity, record }) => ({ run: entity, revision: record.revision }))
    yield* Seeds.beforeRemoval(store, finished, "retention")
    yield* Removal.mark(store, others.filter(({ record }) => record.mayGetEvents === true), markMillis)
    yield* Effect.forEach(
      others.filter(({ record }) => record.isLarge === true),
      ({ entity, record, requestId }) => Removal.removeSteps(store, commits, entity, requestId, record.revision),
      { concurrency: Limits.readsMax, discard: true }
    )
    const removals = others.map((one) => removalOf(layout, one))
    const relisting = relistAt === undefined ? [] : [...needed.keys()].flatMap(({ key, record }) => [
      Transaction.remove(key),
      Transaction.put(Layout.withTime(key, relistAt + 1), Records.encode(record))
    ])
    const unlisting = others.map(({ key }) => Transaction.remove(key))
    if (others.length === 0 && relisting.length === 0) return together
    const { results } = yield* client.transact({ then: stepsOf<object>([...removals, ...unlisting]) })
    if (relisting.length > 0) yield* client.transact({ then: stepsOf<unknown>(relisting) })
    return together + countOf(results)
  }
)

/** Removes the short runs of shared lists. Each list goes in one commit with its runs. */
const removeLists = Effect.fnUntraced(function*(store: Store, stored: ReadonlyArray<Client.KeyValue>) {
  const { client, layout } = store
  const records = stored.map(Records.decode<Format.EndedTogether>)
  const lists = stored.length === 0 ? [] : yield* SharedLists.ofRecords(store, records)
  const commits: Array<Array<Transaction.Step<object>>> = []
  const finished: Array<Seeds.Finished> = []
  for (const [at, { key }] of stored.entries()) {
    const { revision = 0, runs = [] } = lists[at] ?? {}
    const workflowName = nameOf(layout, Client.keyText(key), records[at]!)
    const entities = runs.map(([executionId]) => Format.entityOf({ workflowName, executionId }))
    finished.push(...entities.map((run) => ({ run, revision })))
    if ((commits.at(-1)?.length ?? Infinity) > Limits.batchMax) commits.push([])
    commits.at(-1)!.push(
      ...entities.map((run) => unlessChanged(layout, run, undefined, revision, [])),
      Transaction.removeRange({ prefix: layout.prefix + records[at]!.list }),
      Transaction.remove(key)
    )
  }
  yield* Seeds.beforeRemoval(store, finished, "retention")
  const outcomes = yield* Effect.forEach(commits, (steps) => client.transact({ then: stepsOf(steps) }))
  return Num.sumAll(outcomes.map(({ results }) => countOf(results)))
})

const countOf = (results: Readonly<Record<string, object>>): number =>
  Object.values(results).filter((result) => "succeeded" in result && result.succeeded).length

const removalOf = (layout: Layout.Layout, { entity, record, requestId }: Listed): Transaction.Step<object> => {
  const { hasFailed, isShort, labels, output, revision } = record
  const status = hasFailed === true ? "failed" : "completed"
  const reply = isShort ? undefined : layout.replies(requestId)
  const keys = [
    ...reply === undefined ? [] : [reply],
    layout.run(status, entity, Format.timeOf(requestId)),
    ...Labels.keysOf(layout, entity, requestId, labels && { status, values: labels })
  ]
  return unlessChanged(layout, entity, reply, revision, [
    ...output === undefined ? [] : [Transaction.removeRange(rangeOf(layout, entity, output))],
    ...keys.map((key) => Transaction.remove(key))
  ])
}

/** Deletes the keys of a run, and `others`. Its `reply`, or else its start, must have this revision. */
const unlessChanged = (
  layout: Layout.Layout,
  run: Layout.Entity,
  reply: string | undefined,
  revision: number,
  others: ReadonlyArray<Transaction.Step<object>>
): Transaction.Step<object> =>
  Transaction.nested({
    // A start that replaces the run removes it. Until then, an execute must not find the key free.
    if: [
      Transaction.modRevision(reply ?? layout.keyed(run, "run", ""), "=", revision),
      Transaction.modRevision(layout.replacement(run), "=", 0)
    ],
    then: stepsOf([Transaction.removeRange({ prefix: layout.requests(run) }), ...others])
  })

/** The parent that needs a child. A child that was restarted is listed twice. Only the record of its present result counts. */
const parentOf = Effect.fnUntraced(
  function*(store: Store, { entity, record, requestId }: Listed): Effect.fn.Return<Found | undefined, ClientError> {
    const { client, layout } = store
    const { kvs } = yield* client.getMany([layout.keyed(entity, "run", ""), layout.replies(requestId)])
    const [start, reply] = kvs.map(Option.getOrUndefined)
    if (start === undefined || reply?.modRevision !== record.revision) return undefined
    const endedAt = Format.timeOf(Records.exitOf(Records.decode<Records.Replies>(reply))!.id)
    return yield* Removal.parentInNeed(store, Records.decode<Format.Row>(start), endedAt)
  }
)
