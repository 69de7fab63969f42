/** Lists a sent message as failed. It stays in that list until an operator retries or discards it. */
import * as MessageTroubles from "./MessageTroubles.ts"
import { Effect, Option } from "effect"
import type { Reply } from "effect/cluster"
import * as Limits from "@dkv/shards/base/Limits"
import { patiently } from "@dkv/shards/base/Retries"
import * as NamedTimers from "@dkv/shards/delivery/outbox/NamedTimers"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Changes } from "@dkv/shards/storage/Changes"
import { Blocked } from "@dkv/shards/storage/encoding/Blocked"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import { repeats } from "@dkv/shards/storage/encoding/Message"
import * as Records from "@dkv/shards/storage/Records"
import * as FinalReplies from "../../retention/FinalReplies.ts"
import type { Sent } from "./Job.ts"

export const listIsFull: string =
  `it has failed, and the list of failed messages is at its limit of ${Limits.failedMessagesMax}: ` +
  "see dkvctl actors failed, and make room with dkvctl actors retry or purge-failed"

/** Adds that to a commit. If the list is full, the message is blocked, and so holds its inbox. */
export const add = Effect.fnUntraced(
  function*(
    sender: Sender,
    changes: Changes,
    job: Sent,
    defect: unknown,
    isDeclared: boolean
  ): Effect.fn.Return<void, Blocked> {
    const { client, layout } = sender.store
    const { entry: { created, key, record }, message, verdict } = job
    const { address, requestId } = record.envelope
    const reply: Reply.WithExitEncoded = {
      _tag: "WithExit",
      id: sender.nextId(),
      requestId,
      exit: { _tag: "Failure", cause: [{ _tag: "Die", defect: Codecs.encodeDefectWithStack(defect) }] }
    }
    const listing = FinalReplies.listingOf(layout, "failed", reply)
    const last = repeats(message.timer) && verdict?.isCancelled !== true
      ? yield* NamedTimers.noteFailure(
        sender,
        changes,
        address,
        message.timer.name,
        listing.slice(layout.prefix.length)
      )
      : undefined
    const earlierTicks = last === undefined ? 0 : yield* removeTicks(sender, changes, layout.prefix + last)
    if (earlierTicks === 0 && verdict?.isCancelled !== true) {
      const count = yield* patiently(client.count({ prefix: layout.allFinished("failed") }))
      if (count >= Limits.failedMessagesMax) return yield* new Blocked({ message: listIsFull })
    }
    changes.created.set(key, created)
    // A timer has gone on without this message, so a retry must not take it for a replaced one.
    const payload = { ...message, timer: undefined, hasFailed: true }
    FinalReplies.fail(layout, changes, { ...record, envelope: { ...record.envelope, payload } }, reply)
    // An operator knows of a message that is cancelled, and the first failed tick stands for the later ones.
    if (earlierTicks === 0 && verdict?.isCancelled !== true) {
      const stop = { status: "failed", name: message.name, error: defect, isDeclared } as const
      MessageTroubles.report(sender, changes, record, stop)
    }
    if (earlierTicks === 0) return
    const listed = Records.decode<Records.Finished>({ value: changes.writes.get(listing)! })
    changes.writes.set(listing, Records.encode({ ...listed, ticks: earlierTicks + 1 } satisfies Records.Finished))
  }
)

/** Removes the failed message of earlier ticks, and returns their number. An operator may have retried or discarded it. */
const removeTicks = Effect.fnUntraced(
  function*({ store: { client, layout } }: Sender, changes: Changes, listing: string): Effect.fn.Return<number> {
    const stored = yield* changes.read(client, listing)
    if (Option.isNone(stored)) return 0
    const { keys, ticks = 1 } = Records.decode<Records.Finished>(stored)
    if (Option.isNone(yield* changes.read(client, layout.prefix + keys[0]))) return 0
    for (const key of [listing, ...keys.map((key) => layout.prefix + key)]) changes.writes.set(key, undefined)
    return ticks
  }
)
