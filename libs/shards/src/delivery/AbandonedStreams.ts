/**
 * Ends persisted streams whose callers are gone. The handler of a stream waits for the acknowledgement of each chunk, and blocks its
 * entity meanwhile.
 *
 * A caller that is not ready for a chunk sends heartbeats: it writes the request in the inbox again. Its lease would not do as a
 * sign of life, because a living process gets a new lease after an outage, and another process may go on by the primary key.
 */
import { Effect, Option } from "effect"
import type { Scope } from "effect"
import { type MessageStorage, Reply, type Sharding, Snowflake } from "effect/cluster"
import type { Inbox } from "./inbox/Inbox.ts"
import type { InboxEntry } from "./inbox/Mailboxes.ts"
import * as Limits from "../base/Limits.ts"
import type { Session } from "../placement/Session.ts"
import type { Name } from "../storage/Layout.ts"
import * as Records from "../storage/Records.ts"
import type { Store } from "../storage/Store.ts"
import * as Warnings from "../base/Warnings.ts"

/** The side of the caller. A heartbeat that meets another write is dropped, because that write counts as one. */
export const heartbeats = (
  { client, layout }: Store,
  request: Pick<Name, "address" | "requestId">
): Effect.Effect<never> =>
  Effect.gen(function*() {
    yield* Effect.sleep(Limits.streamHeartbeatMillis)
    const key = layout.pending(request)
    const stored = yield* client.get(key)
    if (Option.isSome(stored)) yield* client.compareAndSwap(key, stored.value.modRevision, stored.value.value)
  }).pipe(
    Effect.catch(({ message }) =>
      Warnings.warn(
        "a heartbeat of a stream",
        `could not send the heartbeat of a stream, which ends after ${Limits.streamSilenceMillis} ms without one: ${message}`
      )
    ),
    Effect.forever
  )

/** The side of the owner. The count begins again after a doubt about its lease, because no caller can write in an outage. */
export const endAbandoned = Effect.fnUntraced(function*(
  { arrived, mailboxes }: Inbox,
  session: Session,
  storage: MessageStorage.MessageStorage["Service"],
  sharding: Sharding.Sharding["Service"]
): Effect.fn.Return<never, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const ending = new WeakSet<InboxEntry>()

  const end = Effect.fnUntraced(function*(entry: InboxEntry) {
    const { address: { entityId, entityType }, requestId, tag } = entry.record.envelope
    const message = `the stream ${tag} of ${entityType} ${JSON.stringify(entityId)} was ended, because its caller ` +
      `has sent no acknowledgement and no heartbeat for ${Limits.streamSilenceMillis} ms`
    const id = yield* sharding.getSnowflake
    const { modified, state } = entry
    yield* storage.saveReply(
      Reply.ReplyWithContext.fromDefect({ id, requestId: Snowflake.Snowflake(requestId), defect: new Error(message) })
    )
    // An acknowledgement that has come meanwhile starts a handler.
    if (state === "claimed" || entry.modified !== modified) mailboxes.interrupt(entry)
    arrived.raise()
    yield* Warnings.warn("an abandoned stream", message)
  }, (effect, entry) => Effect.catch(effect, () => Effect.sync(() => ending.delete(entry))))

  return yield* session.whileCertain(Effect.gen(function*() {
    const silences = new WeakMap<InboxEntry, { readonly modified: number; readonly millis: number }>()
    while (true) {
      yield* Effect.sleep(Limits.streamHeartbeatMillis)
      for (const entry of [...mailboxes.entries].filter(awaitsAcknowledgement)) {
        const before = silences.get(entry)
        const millis = before?.modified === entry.modified ? before.millis + Limits.streamHeartbeatMillis : 0
        silences.set(entry, { modified: entry.modified, millis })
        if (millis < Limits.streamSilenceMillis || ending.has(entry)) continue
        ending.add(entry)
        // A doubt must not come between the reply and the interrupt of the handler.
        yield* Effect.forkIn(end(entry), scope)
      }
    }
  }))
})

const awaitsAcknowledgement = ({ chunks, record, state }: InboxEntry): boolean =>
  state !== "done" && Records.unacknowledged(chunks, record).length > 0
