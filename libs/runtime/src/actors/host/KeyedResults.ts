/** The results that an actor stores under idempotency keys. */
import { Client } from "@dkv/client"
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Changes, Source } from "@dkv/shards/storage/Changes"
import type { Message, Outcome } from "@dkv/shards/storage/encoding/Message"
import type { Address, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { clockOf } from "@dkv/shards/storage/Store"
import type { Job } from "./Job.ts"

/** The keys of `resultKeysOf`, and what the store has there. */
export interface Found {
  readonly keys: ReadonlyArray<string>
  readonly stored: ReadonlyArray<Client.KeyValue | undefined>
}

/** Returns `resultOf`. The commit gets the condition that this has not changed. */
export const expect = ({ expected }: Changes, { message }: Job, { keys, stored }: Found): string | undefined => {
  keys.slice(0, 2).forEach((key, at) => expected.set(key, stored[at]?.modRevision ?? 0))
  return resultOf(message, stored)
}

/** The JSON of the outcome that answers a message without its handler. One that does not match the message refuses it. */
export const resultOf = ({ attempt, name }: Message, stored: Found["stored"]): string | undefined => {
  const [first, spare, other] = stored.map((one) => one && Client.text(one.value))
  if (other === undefined) return spare ?? first
  if (attempt === undefined) {
    // The result of a twin is not shown, because it may belong to a private call. One with `of` is from server code of this release.
    const isOlder = (JSON.parse(other) as Outcome).of === undefined
    return spare ?? first ?? (isOlder ? JSON.stringify({ output: null, of: { name, fingerprint: "" } }) : undefined)
  }
  if (attempt.isChosen || spare === undefined) return spare ?? first
  // An attempt repeats its own call if the answer is lost.
  return (JSON.parse(other) as Outcome).markedBy === attempt.id ? spare : other
}

/** Stores the answer to a job, and lists it for retention. */
export const write = Effect.fnUntraced(
  function*(sender: Sender, changes: Changes, job: Job, found: Found, answer: string): Effect.fn.Return<void> {
    const { layout } = sender.store
    const { alias, attempt, heldBy, name, repeatsForMillis, step } = job.message
    const [first, spare, mark] = found.keys as readonly [string, string, string]
    const key = alias !== undefined || found.stored[1] !== undefined ? spare : first
    const keys: [string, ...Array<string>] = [key.slice(layout.prefix.length)]
    changes.writes.set(key, Buffer.from(answer))
    if (alias !== undefined) {
      // A repeat is answered by its alias. So each request that reads this key is another one, and must not match.
      changes.writes.set(first, Records.encode({ output: null, of: { name, fingerprint: "" } } satisfies Outcome))
      keys.push(first.slice(layout.prefix.length))
    }
    if (attempt?.followsOther && found.stored[2] === undefined) {
      const marked: Outcome = { output: null, of: { name, fingerprint: "" }, markedBy: attempt.id }
      changes.writes.set(mark, Records.encode(marked))
      keys.push(mark.slice(layout.prefix.length))
    }
    const now = (yield* clockOf(sender.store)).forRecords()
    // The repeat of a sent message may wait in the inbox for any time.
    const listing = job._tag === "Call" && repeatsForMillis !== undefined
      ? layout.finished("replies", now + repeatsForMillis, sender.nextId())
      : layout.finished("idempotencyKeys", now, sender.nextId())
    changes.writes.set(listing, Records.encode({ keys, step, heldBy } satisfies Records.Finished))
  }
)

/** What the keys of a handler's own calls are derived from. Messages with one key are one request, so they share it. */
export const sourceOf = (layout: Layout, address: Address, job: Job, now: number): Source => {
  const { heldBy, key, name, repeatsForMillis, step } = job.message
  const request = job._tag === "Sent" ? Records.nameOf(job.entry.record) : undefined
  const own = request &&
    [layout.pending(request), layout.request(request)].map((one) => one.slice(layout.prefix.length))
  const ownId = job._tag === "Call" ? job.id : request!.requestId
  const id = JSON.stringify([address.entityType, address.entityId, name, key ?? [ownId]])
  if (job._tag === "Sent") return { id, step, heldBy: own }
  const left = Math.max(0, Math.ceil(job.deadline - now))
  const isBrief = key === undefined && left < Limits.retentionMillis.idempotencyKeys
  return { id, step, heldBy, repeatsForMillis: isBrief ? left : repeatsForMillis }
}
