/** Removes a finished run whose key gets the next one. Its result and its streams stay for some minutes, for those who follow it. */
import { Client } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as DeferredDeletes from "@dkv/shards/storage/DeferredDeletes"
import type { Changes } from "@dkv/shards/storage/Changes"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { clockOf } from "@dkv/shards/storage/Store"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import { indexIn, indexKeyOf, rangeOf } from "@dkv/shards/streams/Format"
import * as Format from "../journal/Format.ts"
import * as Labels from "../journal/Labels.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import * as StartRequests from "./StartRequests.ts"

export interface Access extends RunRequests.Access {
  readonly addressOf: (run: Format.Reference) => Address
}

/**
 * Deletes the rows that one commit cannot. Returns what that commit must do, and the starts whose events the next run takes over.
 * The result is undefined if the run has changed meanwhile.
 *
 * @param since the revision from which on events are for the next run
 * @param isReplaced the next run is a replacement, so it gets the unread event with which this one has begun
 */
export const clear = Effect.fnUntraced(
  function*(access: Access, found: RunRequests.Found, since: number, isReplaced: boolean) {
    const { addressOf, commits, nextId, store, store: { client, layout } } = access
    const { head, replied, replyId, start, start: { envelope: { address, requestId } } } = found
    const replyKey = layout.replies(requestId)
    const restartKey = layout.keyed(address, "deferred", Format.control.restart)
    const indexKey = indexKeyOf(layout, address)
    const [reply, index, restart] = (yield* client.getMany([replyKey, indexKey, restartKey])).kvs.map(
      Option.getOrUndefined
    )
    if (reply?.modRevision !== replied) return undefined
    // A parent that still waits must turn to the next run.
    const wake = (changes: Changes, parent: Format.Reference): void =>
      RunRequests.wake(layout, changes, nextId(), addressOf(parent), address.entityId)
    const remove = (changes: Changes, rows: ReadonlyArray<Client.KeyValue>): void => {
      changes.expected.set(replyKey, replied)
      for (const stored of rows) {
        const { envelope } = StoredRequests.remove(layout, changes, stored)
        if (envelope.tag === "parent") wake(changes, envelope.payload as Format.Reference)
      }
    }
    const inherited: Array<string> = []
    const isForNext = (stored: Client.KeyValue): boolean => {
      const { envelope: { tag }, key = "", queued } = Records.decode<Format.Row>(stored)
      if (queued?.start === undefined) {
        return (queued !== undefined || (tag === "deferred" && !Format.isControl(key))) && stored.modRevision >= since
      }
      if (StartRequests.isPending(queued, start)) return true
      if (isReplaced) inherited.push(queued.start)
      return isReplaced
    }
    const rest: Array<Client.KeyValue> = []
    const last = [layout.keyed(address, "run", ""), layout.keyed(address, "head", ""), indexKey, restartKey]
    const conflict = yield* client.stream({ prefix: layout.requests(address) }).pipe(
      Stream.filter((stored) => !last.includes(Client.keyText(stored.key)) && !isForNext(stored)),
      Stream.filterEffect((stored) =>
        rest.push(stored) < Limits.batchMax
          ? Effect.succeed(false)
          : Effect.map(commits.attempt((changes) => remove(changes, rest.splice(0))), (isDone) => !isDone)
      ),
      Stream.runHead
    )
    if (Option.isSome(conflict)) return undefined
    const now = (yield* clockOf(store)).forRecords()
    const fill = (changes: Changes): void => {
      const { expected, writes } = changes
      const [output, endedAt, parent] = [indexIn(index), Format.timeOf(replyId!), Format.firstParentOf(start)]
      remove(changes, rest)
      expected.set(restartKey, restart?.modRevision ?? 0)
      for (const key of [
        ...last,
        ...Labels.keysOf(layout, address, requestId, head?.labels),
        ...Format.statuses.map((status) => RunRequests.listingOf(layout, start, status)),
        layout.ended(Format.nameOf(address), endedAt, requestId),
        layout.finished("workflows", endedAt, requestId)
      ]) writes.set(key, undefined)
      if (parent !== undefined && parent.detached !== true) wake(changes, parent)
      // The new revision of the reply also keeps retention from taking the next run for this one.
      const kept: Format.Replaced = {
        ...Records.decode<Records.Replies>(reply),
        replaced: { labels: head?.labels, output }
      }
      const listed: Records.Finished = { keys: [replyKey.slice(layout.prefix.length)] }
      // With a retention of 0, `Removal.mark` lists its mark under the id of the run, and at the same time.
      writes.set(replyKey, Records.encode(kept)).set(layout.finished("replies", now, nextId()), Records.encode(listed))
      if (output === undefined) return
      DeferredDeletes.add(
        layout,
        changes,
        nextId(),
        rangeOf(layout, address, output.id),
        now + Limits.retentionMillis.replies
      )
    }
    return { fill, inherited }
  }
)
