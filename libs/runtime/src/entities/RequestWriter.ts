/** Saves requests, and the acknowledgements and interrupts that their callers send. */
import { Clock, Effect, Option } from "effect"
import { type Envelope, MessageStorage, Snowflake } from "effect/cluster"
import * as Limits from "@dkv/shards/base/Limits"
import { patiently } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Commits, orPersistenceError } from "@dkv/shards/storage/Commits"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"

const saved = MessageStorage.SaveResultEncoded.Success()

const duplicate = (requestId: string, replies?: Records.Replies): MessageStorage.SaveResult.Encoded =>
  MessageStorage.SaveResultEncoded.Duplicate({
    originalId: Snowflake.Snowflake(requestId),
    lastReceivedReply: Option.fromUndefinedOr(replies?.replies.at(-1))
  })

export const make = ({ client, layout }: Store, commits: Commits): MessageStorage.Encoded["saveEnvelope"] => {
  const findDuplicate = Effect.fnUntraced(function*(key: string) {
    const first = yield* client.get(key)
    if (Option.isNone(first)) return undefined
    const { requestId } = Records.decode<Records.Request>(first.value).envelope
    const replies = yield* client.get(layout.replies(requestId))
    return duplicate(requestId, Option.getOrUndefined(Option.map(replies, Records.decode<Records.Replies>)))
  })

  const saveRequest = Effect.fnUntraced(function*(record: Records.Request) {
    const name = Records.nameOf(record)
    const value = Records.encode(record)
    if (value.length > Limits.recordBytesMax) return yield* Effect.die(Records.tooLarge(record, value.length))
    const key = layout.request(name)
    const keys = [key, record.deliverAt === undefined ? layout.pending(name) : layout.timer(name, record.deliverAt)]
    const write = (changes: Changes.Changes): void => keys.forEach((each) => changes.writes.set(each, value))
    const transaction = yield* Changes.current
    const writeFirst = (changes: Changes.Changes): void => {
      changes.expected.set(key, 0)
      write(changes)
    }
    if (record.key === undefined) {
      if (transaction === undefined) yield* commits.attempt(writeFirst)
      else write(transaction)
      return saved
    }
    if (transaction !== undefined) {
      const earlier = () => {
        const request = transaction.findKeyed(key)
        return request && duplicate(request.requestId)
      }
      // Another fiber of the transaction may take the key during the read.
      const found = earlier() ?? (yield* patiently(findDuplicate(key))) ?? earlier()
      if (found === undefined) transaction.addKeyed(key, { requestId: name.requestId, keys, value })
      return found ?? saved
    }
    // The first request may be removed between the two steps.
    while (!(yield* commits.attempt(writeFirst))) {
      const found = yield* findDuplicate(key)
      if (found !== undefined) return found
    }
    return saved
  }, orPersistenceError)

  /** It is dropped if its request is finished, or not due yet. */
  const saveSignal = Effect.fnUntraced(function*(signal: Envelope.AckChunkEncoded | Envelope.InterruptEncoded) {
    const key = layout.pending(signal)
    const { id } = signal
    const fields = signal._tag === "Interrupt" ? { interrupt: id } : { ack: { id, replyId: signal.replyId } }
    while (true) {
      const stored = yield* client.get(key)
      if (Option.isNone(stored)) return saved
      const isWritten = yield* commits.attempt((changes) => {
        // The handler cannot end without it.
        changes.rank = ranks.backlog
        changes.expected.set(key, stored.value.modRevision)
        changes.writes.set(key, Records.encode({ ...Records.decode<Records.Pending>(stored.value), ...fields }))
      })
      if (isWritten) return saved
    }
  }, orPersistenceError)

  return ({ deliverAt, envelope, primaryKey }) => {
    if (envelope._tag !== "Request") return saveSignal(envelope)
    const { address: { entityId, entityType }, tag } = envelope
    const key = primaryKey?.slice(`${entityType}/${entityId}/${tag}/`.length)
    return Effect.flatMap(
      Clock.currentTimeMillis,
      (now) => saveRequest({ envelope, key, deliverAt: deliverAt !== null && deliverAt > now ? deliverAt : undefined })
    )
  }
}
