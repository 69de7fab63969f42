/** Reads the journal of a run from the store. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Folded from "./Folded.ts"
import * as Format from "./Format.ts"
import { Journal } from "./Journal.ts"
import type { UnreadEvents } from "./UnreadEvents.ts"
import * as Layout1Activities from "./Layout1Activities.ts"

/** With the id of the request that has started the run, a short journal takes one read. Unread events that are given are not read again. */
export const load = Effect.fnUntraced(
  function*(
    store: Store,
    entity: Entity,
    startId?: string,
    unread?: UnreadEvents
  ): Effect.fn.Return<Journal, ClientError> {
    const { client, layout } = store
    startId ??= Option.getOrUndefined(yield* StoredRequests.request(store, entity, "run", ""))?.envelope.requestId ??
      "0"
    const [prefix, replyKey] = [layout.requests(entity), layout.replies(startId)]
    const to = KeyBounds.ofPrefix(Buffer.from(prefix)).end
    const from = `${prefix}${Format.queuedTag}${unread === undefined ? "/" : "0"}`
    const read = yield* client.transact({
      then: { rows: Transaction.page({ from, to, limit: Limits.batchMax }), reply: Transaction.get(replyKey) }
    })
    if (!read.succeeded) return yield* Effect.die("a transaction without conditions has failed")
    const { results: { reply, rows }, revision } = read
    const journal = new Journal(revision, unread)
    const layout1: Array<Format.Row> = []
    const add = (stored: Client.KeyValue): void => {
      const row = Records.decode<Format.Row>(stored)
      if (row.queued !== undefined) return journal.unread.add(row.queued, stored.modRevision)
      journal.add(Client.keyText(stored.key), row, stored.modRevision)
      journal.count(stored.value)
      if (Layout1Activities.isActivity(row)) layout1.push(row)
    }
    rows.kvs.forEach(add)
    if (rows.more) {
      const rest = { from: KeyBounds.successor(rows.kvs.at(-1)!.key), to, revision }
      yield* Stream.runForEachArray(client.stream(rest), (some) => Effect.sync(() => some.forEach(add)))
    }
    if (journal.start === undefined) return journal
    if (journal.start.envelope.requestId !== startId) {
      return yield* load(store, entity, journal.start.envelope.requestId)
    }
    Object.assign(
      journal,
      Format.endOf(journal.start, Option.getOrUndefined(Option.map(reply, Records.decode<Records.Replies>)))
    )
    if (Option.isSome(reply)) journal.revisions.set(replyKey, reply.value.modRevision)
    for (const entry of Folded.entriesOf(journal.start, journal.head)) journal.set(entry)
    if (layout1.length > 0) yield* Layout1Activities.addActivities(store, journal, layout1)
    return journal
  }
)
