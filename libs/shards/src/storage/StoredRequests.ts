/** Reads, resets and removes the requests in the store. Any process can do so. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import type { ClusterError } from "effect/cluster"
import * as Limits from "../base/Limits.ts"
import type { Changes } from "./Changes.ts"
import { type Commits, orPersistenceError } from "./Commits.ts"
import type { Entity, Layout } from "./Layout.ts"
import * as Records from "./Records.ts"
import type { Store } from "./Store.ts"
import { ranks } from "./space/Thresholds.ts"

export const request = (
  { client, layout }: Store,
  entity: Entity,
  tag: string,
  key: string
): Effect.Effect<Option.Option<Records.Request>, ClientError> =>
  Effect.map(client.get(layout.keyed(entity, tag, key)), Option.map(Records.decode<Records.Request>))

export const requests = (
  { client, layout }: Store,
  entity: Entity,
  tag?: string
): Stream.Stream<Records.Request, ClientError> =>
  Stream.map(client.stream({ prefix: layout.requests(entity, tag) }), Records.decode<Records.Request>)

/** Those that exist. */
export const replies = (
  { client, layout }: Store,
  requestIds: ReadonlyArray<string>
): Effect.Effect<Array<Records.Replies>, ClientError> =>
  Effect.map(
    client.getMany(requestIds.map((id) => layout.replies(id))),
    ({ kvs }) => kvs.flatMap(Option.toArray).map(Records.decode<Records.Replies>)
  )

/** The same without the chunks that were acknowledged. */
export const unacknowledged = Effect.fnUntraced(function*(store: Store, requestIds: ReadonlyArray<string>) {
  const all = yield* replies(store, requestIds)
  const { kvs } = yield* store.client.getMany(all.map((name) => store.layout.pending(name)))
  return all.flatMap(({ replies }, at) =>
    Records.unacknowledged(replies, Option.getOrUndefined(Option.map(kvs[at]!, Records.decode<Records.Pending>)))
  )
})

/** Puts a finished request into its inbox again, unless its reply is another than the expected one. Returns whether it did. */
export const reset = Effect.fnUntraced(function*(
  { client, layout }: Store,
  commits: Commits,
  requestId: string,
  expectedReplyId?: string,
  rank: number = ranks.newWork
) {
  const key = layout.replies(requestId)
  while (true) {
    const stored = yield* client.get(key)
    if (Option.isNone(stored)) return false
    const name = Records.decode<Records.Replies>(stored.value)
    const exit = Records.exitOf(name)
    if (exit === undefined || exit.id !== (expectedReplyId ?? exit.id)) return false
    const request = yield* client.get(layout.request(name))
    // The reply of a replaced run stays for a while, but its key has the next run.
    if (Option.isNone(request) || Records.decode<Records.Request>(request.value).envelope.requestId !== requestId) {
      return false
    }
    const isReset = yield* commits.attempt((changes) => {
      changes.rank = rank
      changes.expected.set(key, stored.value.modRevision)
      changes.writes.set(key, undefined).set(layout.pending(name), request.value.value)
    })
    if (isReset) return true
  }
}, orPersistenceError)

export interface Clearing {
  /** A key and its mod revision. If it changes, the rest stays. */
  readonly unchanged?: readonly [key: string, revision: number]
  /** It stops when this key exists. */
  readonly absent?: string
  /** Keys that go with the last commit. */
  readonly also?: ReadonlyArray<string>
}

/** Removes all requests of an entity with their replies, in the order of their tags. */
export const clear = (
  { client, layout }: Store,
  commits: Commits,
  entity: Entity,
  { absent, also = [], unchanged }: Clearing = {}
): Effect.Effect<void, ClusterError.PersistenceError> =>
  orPersistenceError(Effect.gen(function*() {
    while (true) {
      const { kvs, more } = yield* client.page({ prefix: layout.requests(entity), limit: Limits.batchMax })
      if (kvs.length === 0) return
      const isRemoved = yield* commits.attempt((changes) => {
        if (unchanged !== undefined) changes.expected.set(...unchanged)
        if (absent !== undefined) changes.expected.set(absent, 0)
        for (const key of more ? [] : also) changes.writes.set(key, undefined)
        for (const stored of kvs) remove(layout, changes, stored)
      })
      if (isRemoved && !more) return
      if (!isRemoved && absent !== undefined && Option.isSome(yield* client.get(absent))) return
      if (
        !isRemoved && unchanged && Option.getOrUndefined(yield* client.get(unchanged[0]))?.modRevision !== unchanged[1]
      ) return
    }
  }))

/** Deletes a request with its message, its reply and its timer, unless it has changed. Returns it. */
export const remove = (layout: Layout, { expected, writes }: Changes, stored: Client.KeyValue): Records.Request => {
  const record = Records.decode<Records.Request>(stored)
  const [key, name] = [Client.keyText(stored.key), Records.nameOf(record)]
  const timer = record.deliverAt === undefined ? [] : [layout.timer(name, record.deliverAt)]
  expected.set(key, stored.modRevision)
  for (const each of [key, layout.pending(name), layout.replies(name.requestId), ...timer]) writes.set(each, undefined)
  return record
}

/** Deletes a range of any size in batches, so that other calls go on. It stops when `unchanged` has changed. */
export const removeRange = Effect.fnUntraced(
  function*(
    { client }: Store,
    range: Records.Range,
    unchanged?: Clearing["unchanged"]
  ): Effect.fn.Return<void, ClientError> {
    const conditions = unchanged && [Transaction.modRevision(unchanged[0], "=", unchanged[1])]
    for (let from: Client.Bytes = range.from;;) {
      const page: Client.Page = yield* client.page({ from, to: range.to, limit: Limits.removedMax, keysOnly: true })
      const to = page.more ? page.kvs.at(-1)!.key : range.to
      const { succeeded } = yield* client.transact({
        if: conditions,
        then: { all: Transaction.removeRange({ from, to }) }
      })
      if (!succeeded || !page.more) return
      from = to
    }
  }
)
