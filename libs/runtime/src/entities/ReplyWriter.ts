/** Saves the replies of an owner, alone or in the transaction of their handler. */
import { decodeDefect } from "@dkv/shards/storage/encoding/Codecs"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import * as MessageTroubles from "../actors/host/MessageTroubles.ts"
import { Effect, Option } from "effect"
import type { MessageStorage, Reply } from "effect/cluster"
import * as SqlError from "effect/sql/SqlError"
import type { Inbox } from "@dkv/shards/delivery/inbox/Inbox"
import type { InboxEntry } from "@dkv/shards/delivery/inbox/Mailboxes"
import * as Limits from "@dkv/shards/base/Limits"
import { untilAnswered, untilSpace } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Commits, type Failure, orPersistenceError, replyTooLarge } from "@dkv/shards/storage/Commits"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as FinalReplies from "../retention/FinalReplies.ts"

export const make = (
  { client, layout }: Store,
  commits: Commits,
  { arrived, mailboxes }: Inbox,
  sender: Sender
): Pick<MessageStorage.Encoded, "saveReply" | "withTransaction"> => {
  /** Effect interrupts the commit of a chunk when it restarts its entity, and goes on after that chunk. So the next reply has it too. */
  const attempted = new WeakMap<InboxEntry, InboxEntry["chunks"]>()

  /** Returns the size of the replies. */
  const addReply = (changes: Changes.Changes, entry: InboxEntry, reply: Reply.Encoded): number => {
    const key = layout.replies(reply.requestId)
    const earlier = Records.unacknowledged(attempted.get(entry) ?? entry.chunks, entry.record).filter(({ sequence }) =>
      reply._tag !== "Chunk" || sequence < reply.sequence
    )
    changes.created.set(entry.key, entry.created)
    if (reply._tag === "Chunk") {
      const replies = [...earlier, reply]
      attempted.set(entry, replies)
      changes.writes.set(key, Records.encode({ ...Records.nameOf(entry.record), replies } satisfies Records.Replies))
      changes.onCommit.push(() => entry.chunks = replies)
    } else {
      FinalReplies.write(layout, changes, entry.record, reply, earlier)
      const died = reply.exit._tag === "Failure" ? reply.exit.cause.find((one) => one._tag === "Die") : undefined
      if (died !== undefined) {
        const stop = { name: entry.record.envelope.tag, error: decodeDefect(died.defect ?? null), isDeclared: false }
        MessageTroubles.report(sender, changes, entry.record, { ...stop, status: "failed" })
      }
      changes.onCommit.push(() => mailboxes.finish(entry))
    }
    return changes.writes.get(key)!.length
  }

  /**
   * Commits replies with the changes of their handler. If a request is gone, nothing is written, and that is no failure.
   *
   * In an outage, the same commit is repeated until the lock is lost. Its condition on the request makes that safe. Effect would
   * repeat a reply with a new id, which the acknowledgement of a chunk does not match, and would run later messages first.
   */
  const commit = (changes: Changes.Changes, replies: ReadonlyArray<Reply.Encoded>): Effect.Effect<void, Failure> =>
    Effect.suspend(() => {
      const entries = replies.flatMap(({ requestId }) => mailboxes.get(requestId) ?? [])
      if (entries.length < replies.length) return Effect.void
      const bytes = Math.max(0, ...replies.map((reply, at) => addReply(changes, entries[at]!, reply)))
      if (entries.length === 0) return commits.commit(changes)
      const committed = Effect.suspend(() =>
        bytes > Limits.recordBytesMax
          ? Effect.fail(replyTooLarge(bytes))
          : commits.commit(changes, entries[0]!.mailbox.shard.name)
      )
      return untilAnswered(Effect.catch(committed, (error) => {
        if (error.reason === "TooLarge") return refuse(entries, replies, error)
        if (error.reason !== "Conflict") return Effect.fail(error)
        return Effect.flatMap(isGone(entries), (is) => is ? Effect.void : Effect.fail(error))
      }))
    })

  const isGone = (entries: ReadonlyArray<InboxEntry>): Effect.Effect<boolean, Failure> =>
    Effect.map(
      client.getMany(entries.map(({ key }) => key)),
      ({ kvs }) =>
        kvs.some((kv, at) => !Option.exists(kv, ({ createRevision }) => createRevision === entries[at]!.created))
    )

  /** The same commit would be too large each time, so the request ends with a defect. */
  const refuse = (entries: ReadonlyArray<InboxEntry>, replies: ReadonlyArray<Reply.Encoded>, { message }: Failure) => {
    for (const entry of entries) attempted.set(entry, entry.chunks = [])
    const cause = [{ _tag: "Die", defect: { name: "Error", message } }] as const
    const defects = replies.map(({ id, requestId }): Reply.Encoded => ({
      _tag: "WithExit",
      id,
      requestId,
      exit: { _tag: "Failure", cause }
    }))
    return Effect.map(commit(new Changes.Changes(), defects), () => {
      // The handler of a stream would wait for the acknowledgement.
      entries.forEach((entry, at) => replies[at]!._tag === "Chunk" && mailboxes.interrupt(entry))
      arrived.raise()
    })
  }

  return {
    saveReply: (reply) =>
      Effect.flatMap(Changes.current, (transaction) =>
        transaction !== undefined && reply._tag === "WithExit"
          ? Effect.sync(() => void transaction.replies.push(reply))
          : orPersistenceError(untilSpace(Effect.suspend(() => commit(new Changes.Changes(), [reply]))))),
    withTransaction: (effect) =>
      Changes.collect(effect, (changes) => Effect.catch(commit(changes, changes.replies), dieRetryably))
  }
}

/**
 * A message runs again after a failed commit. For an entity with `disableFatalDefects`, Effect does that only after a retryable
 * `SqlError`, and stores any other defect as the reply (`ClusterSchema.WithTransaction`).
 */
const dieRetryably = (cause: Failure): Effect.Effect<never> =>
  Effect.die(new SqlError.SqlError({ reason: new SqlError.SerializationError({ cause, message: cause.message }) }))
