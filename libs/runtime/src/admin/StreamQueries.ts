/** Lists and reads the streams of any actor or run, also those that are not exposed. */
import { Effect, type Scope, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as SharedWatches from "@dkv/shards/delivery/relay/SharedWatches"
import type { Store } from "@dkv/shards/storage/Store"
import { indexIn, indexKeyOf, type Kept, keptIn } from "@dkv/shards/streams/Format"
import type { Entry } from "@dkv/shards/streams/Reader"
import type { Failure } from "./Application.ts"
import * as RunQueries from "./runs/RunQueries.ts"
import * as Subscriptions from "./Subscriptions.ts"
import * as Pages from "./Pages.ts"

export type { Kept }

export type Owner = Pick<Subscriptions.Wanted, "kind" | "type" | "id">

export interface Page {
  readonly items: ReadonlyArray<Entry>
  /** The `after` of the next read. An empty page has one too. */
  readonly position: string
  readonly hasMore: boolean
}

/** A stream exists from its first entry on. */
export const list = Effect.fnUntraced(
  function*(store: Store, { id, kind, type }: Owner): Effect.fn.Return<Array<Kept>, Failure> {
    const owner = kind === "workflow"
      ? (yield* RunQueries.find(store, { name: type, id })).start.envelope.address
      : { entityType: type, entityId: id }
    const index = indexIn(yield* Pages.read(store, indexKeyOf(store.layout, owner)))
    return index === undefined ? [] : keptIn(index)
  }
)

/** It has all attempts, and does not wait for entries. Its size has the limits of a list. */
export const page = Effect.fnUntraced(
  function*(
    store: Store,
    wanted: Omit<Subscriptions.Wanted, "follow">,
    limit: number = Limits.listDefault
  ): Effect.fn.Return<Page, Failure, Scope.Scope> {
    yield* Pages.checkLimit(limit)
    const source = { store, follow: yield* SharedWatches.make(store) }
    const { entries, position } = yield* Subscriptions.stream(source, { ...wanted, follow: false, allAttempts: true })
    let length = 0
    let hasMore = false
    const items = yield* Stream.runCollect(Stream.takeWhile(entries, (entry, at) => {
      hasMore = at === limit || length >= Limits.listLengthMax
      length += JSON.stringify(entry).length
      return !hasMore
    }))
    return { items, position: items.at(-1)?.position ?? position, hasMore }
  },
  Effect.scoped
)
