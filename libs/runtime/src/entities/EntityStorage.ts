/** Effect's `MessageStorage`, put together from its parts. */
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import { Effect, Option, Stream } from "effect"
import { MessageStorage, Snowflake } from "effect/cluster"
import type { Inbox } from "@dkv/shards/delivery/inbox/Inbox"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Commits, orPersistenceError } from "@dkv/shards/storage/Commits"
import type { Store } from "@dkv/shards/storage/Store"
import * as ReplyWriter from "./ReplyWriter.ts"
import * as Format from "@dkv/workflows/journal/Format"
import * as Seeds from "@dkv/workflows/requests/Seeds"
import * as Retention from "../retention/Retention.ts"
import * as RequestWriter from "./RequestWriter.ts"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"

export const make = Effect.fnUntraced(function*(
  store: Store,
  commits: Commits,
  inbox: Inbox,
  sender: Sender
): Effect.fn.Return<MessageStorage.MessageStorage["Service"], never, Snowflake.Generator> {
  const storage = yield* MessageStorage.makeEncoded({
    ...inbox.claims,
    ...ReplyWriter.make(store, commits, inbox, sender),
    saveEnvelope: RequestWriter.make(store, commits),
    repliesFor: (ids) => orPersistenceError(StoredRequests.unacknowledged(store, ids)),
    repliesForUnfiltered: (ids) =>
      Effect.map(
        orPersistenceError(StoredRequests.replies(store, ids)),
        (all) => all.flatMap(({ replies }) => replies)
      ),
    clearReplies: (id, options) =>
      Effect.asVoid(StoredRequests.reset(store, commits, String(id), options?.expectedReplyId?.toString())),
    requestIdForPrimaryKey: () => Effect.die(new Error("a primary key is looked up by its parts")),
    requestsForAddress: ({ address, tag }) =>
      orPersistenceError(
        Stream.runCollect(Stream.map(StoredRequests.requests(store, address, tag), ({ envelope }) => envelope))
      ),
    clearAddress: Effect.fnUntraced(function*(address) {
      // Its key is free afterwards, whether the run has finished or not.
      const runs = Format.isPart(address) ? [{ run: address, revision: Number.MAX_SAFE_INTEGER }] : []
      yield* orPersistenceError(Seeds.beforeRemoval(store, runs, "retention"))
      yield* StoredRequests.clear(store, commits, address)
    }),
    deleteProcessed: ({ completedBefore, entityType, limit }) =>
      Retention.removeOfType(store, entityType, completedBefore, limit)
  })
  return {
    ...storage,
    // Effect joins the parts with slashes, and they may have slashes of their own.
    requestIdForPrimaryKey: Effect.fnUntraced(function*({ address, id, tag }) {
      const key = store.layout.keyed(address, tag, id)
      const own = (yield* Changes.current)?.findKeyed(key)
      if (own !== undefined) return Option.some(Snowflake.Snowflake(own.requestId))
      const stored = yield* orPersistenceError(StoredRequests.request(store, address, tag, id))
      return Option.map(stored, ({ envelope }) => Snowflake.Snowflake(envelope.requestId))
    })
  }
})
