/**
 * Lists the short runs that one commit completes. Those of one workflow that have started in the same second share a key below
 * `completed/`, and one below `ended/` for their retention. A few runs get keys of their own, as all other runs do.
 *
 * The key ends with the number of its runs, so a count needs no values. The second lets a reader merge it with the list below `run/`.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Changes } from "@dkv/shards/storage/Changes"
import { folders } from "@dkv/shards/storage/Folders"
import { type Entity, idPart, isHashed, type Layout, part, timePart } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"

/** A run that has just completed. */
export interface Completed {
  readonly run: Entity
  readonly requestId: string
  readonly replyId: string
  readonly startedAt: number
}

/** The value of a key. */
export interface List {
  /** The execution ids, with the times of the starts. */
  readonly runs: ReadonlyArray<readonly [id: string, startedAt: number]>
  /** The key of its retention, without the prefix of the application. */
  readonly ended: string
  /** That of the results, if the list was written again. */
  readonly revision?: number
}

/** The times of starts from one up to another, which is not included. */
export type Times = readonly [since: number, until: number]

/** The runs of one commit share a list if this is the same. */
export const groupOf = ({ run, startedAt }: Completed): string => `${secondOf(startedAt)}/${run.entityType}`

export const add = (layout: Layout, changes: Changes, completed: Completed): void =>
  void (changes.shared ??= []).push({
    group: groupOf(completed),
    item: completed,
    write: (changes, all: ReadonlyArray<Completed>) => {
      if (all.length < Limits.sharedListRunsMin) { for (const one of all) putAlone(layout, changes, one, true) }
      else for (const some of Arr.chunksOf(all, Limits.sharedListRunsMax)) putTogether(layout, changes, some)
    }
  })

/** Gives a run its own keys in both lists. */
export const putAlone = (layout: Layout, { writes }: Changes, one: Completed, isShort?: true): void => {
  const name = Format.nameOf(one.run)
  const ended: Format.Ended = { id: one.run.entityId, name: isHashed(name) ? name : undefined, isShort }
  const [listing, retention] = keysOf(layout, one)
  writes.set(listing, new Uint8Array()).set(retention, Records.encode(ended))
}

/** Those that `putAlone` writes. */
export const keysOf = (layout: Layout, { replyId, requestId, run, startedAt }: Completed): [string, string] => [
  layout.run("completed", run, startedAt),
  layout.ended(Format.nameOf(run), Format.timeOf(replyId), requestId)
]

const putTogether = (layout: Layout, { writes }: Changes, all: Arr.NonEmptyReadonlyArray<Completed>): void => {
  const { replyId, run, startedAt } = Arr.lastNonEmpty(all)
  const name = Format.nameOf(run)
  const prefix = `${secondAt(layout, run.entityType, startedAt)}/${idPart(replyId)}/`
  const key = layout.ended(name, Format.timeOf(replyId), replyId)
  const ended: Format.EndedTogether = {
    list: prefix.slice(layout.prefix.length),
    name: isHashed(name) ? name : undefined
  }
  const list: List = {
    runs: all.map((one) => [one.run.entityId, one.startedAt]),
    ended: key.slice(layout.prefix.length)
  }
  writes.set(prefix + all.length, Records.encode(list)).set(key, Records.encode(ended))
}

/**
 * Returns what takes runs of one group off their shared lists, if they have any. `revision` is that of their results. Unless that
 * commit `mayPut`, it can only delete a list that has no other run.
 */
export const unlist = Effect.fnUntraced(
  function*({ client, layout }: Store, all: Arr.NonEmptyReadonlyArray<Completed>, revision: number) {
    const { run, startedAt } = all[0]
    const ids = new Set(all.map((one) => one.run.entityId))
    const lists = yield* Stream.runCollect(client.stream({ prefix: `${secondAt(layout, run.entityType, startedAt)}/` }))
    return ({ expected, writes }: Changes, mayPut = true): void => {
      for (const stored of lists) {
        const list = { revision: stored.modRevision, ...Records.decode<List>(stored) }
        const runs = list.runs.filter(([id]) => !ids.has(id))
        if (list.revision !== revision || runs.length === list.runs.length || (runs.length > 0 && !mayPut)) continue
        const key = Client.keyText(stored.key)
        expected.set(key, stored.modRevision)
        writes.set(key, undefined)
        if (runs.length === 0) writes.set(layout.prefix + list.ended, undefined)
        else writes.set(key.replace(/\d+$/, String(runs.length)), Records.encode({ ...list, runs }))
      }
    }
  }
)

/** The lists that these records of retention name. One is undefined if its last run was purged meanwhile. */
export const ofRecords = (
  { client, layout }: Store,
  records: ReadonlyArray<Format.EndedTogether>
): Effect.Effect<Array<Required<List> | undefined>, ClientError> => {
  const reads = records.map(({ list }) => Transaction.page({ prefix: layout.prefix + list, limit: 1 }))
  return Effect.map(
    client.transact({ then: Object.fromEntries(reads.entries()) }),
    ({ results }) =>
      (Object.values(results) as Array<Client.Page>).map(({ kvs: [stored] }) =>
        stored && { revision: stored.modRevision, ...Records.decode<List>(stored) }
      )
  )
}

/** The types that have lists, as in keys. */
export const types = (store: Store): Effect.Effect<ReadonlyArray<string>, ClientError> =>
  folders(store, store.layout.sharedLists)

/** The runs of all types. */
export const countAll = (store: Store): Effect.Effect<number, ClientError> =>
  sumOf(store, { prefix: store.layout.sharedLists })

/** Only the two seconds at the ends need their values. `type` is as in keys. */
export const count = Effect.fnUntraced(function*(store: Store, type: string, [since, until]: Times) {
  const folder = `${store.layout.sharedLists}${type}/`
  const [first, last] = [secondOf(since + 999), secondOf(Math.min(until, Number.MAX_SAFE_INTEGER))]
  let sum = first < last ? yield* sumOf(store, { from: folder + timePart(first), to: folder + timePart(last) }) : 0
  for (const second of new Set([secondOf(since), last])) {
    if (second >= first && second < last) continue
    const runs = yield* ofSecond(store, folder, second)
    sum += runs.filter(([, startedAt]) => startedAt >= since && startedAt < until).length
  }
  return sum
})

/** The runs of a type by their seconds, the newest second first. */
export const bySecond = (
  store: Store,
  type: string,
  [since, until]: Times
): Stream.Stream<List["runs"], ClientError> => {
  const folder = `${store.layout.sharedLists}${type}/`
  const from = folder + timePart(secondOf(since))
  return Stream.paginate(
    folder + timePart(until),
    Effect.fnUntraced(function*(to: string) {
      const [newest] = from < to
        ? (yield* store.client.page({ from, to, limit: 1, reverse: true, keysOnly: true })).kvs
        : []
      if (newest === undefined) return [[], Option.none()] as const
      const second = Number.parseInt(Client.keyText(newest.key).slice(folder.length))
      return [[yield* ofSecond(store, folder, second)], Option.some(folder + timePart(second))] as const
    })
  )
}

const ofSecond = ({ client }: Store, folder: string, second: number): Effect.Effect<List["runs"], ClientError> =>
  Effect.map(
    Stream.runCollect(client.stream({ prefix: `${folder}${timePart(second)}/` })),
    (lists) => lists.flatMap((stored) => Records.decode<List>(stored).runs)
  )

const sumOf = (
  { client }: Store,
  range: Records.Range | { readonly prefix: string }
): Effect.Effect<number, ClientError> =>
  Stream.runFold(
    client.stream({ ...range, keysOnly: true, timeout: Limits.scanMillis }),
    () => 0,
    (sum, { key }) => sum + Number(/\d+$/.exec(Client.keyText(key))?.[0] ?? 0)
  )

const secondOf = (millis: number): number => Math.floor(Math.max(millis, 0) / 1000) * 1000

const secondAt = (layout: Layout, type: string, startedAt: number): string =>
  `${layout.sharedLists}${part(type)}/${timePart(secondOf(startedAt))}`
