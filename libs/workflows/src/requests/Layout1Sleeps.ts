/** In layout 1, each sleep of a run is a delayed message to an entity of its own, whose type is `Format.clockType`. */
import type { ClientError } from "@dkv/client"
import { Effect, Stream } from "effect"
import { persistently } from "@dkv/shards/base/Retries"
import type { InboxEntry, Mailboxes } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as RunRequests from "./RunRequests.ts"

/** The entity that has the sleeps of a run. */
export const entityOf = (run: Address): Address => ({ ...run, entityType: Format.clockType })

/** The sleeps that have no entry in the journal. */
export const list = (
  store: Store,
  { entries, events, start }: Journal
): Effect.Effect<Array<Format.Entry>, ClientError> =>
  StoredRequests.requests(store, entityOf(start!.envelope.address)).pipe(
    Stream.filter(({ key }) => !entries.has(`sleep/${key}`)),
    Stream.map(({ deliverAt, envelope, key = "" }): Format.Entry => ({
      kind: "sleep",
      name: key,
      startedAt: Format.timeOf(envelope.requestId),
      dueAt: deliverAt,
      exit: events.get(Format.clockPrefix + key)?.exit
    })),
    Stream.runCollect
  )

/** A sleep that is due becomes an event for its run. */
export const end = Effect.fnUntraced(
  function*(shared: RunRequests.Access & { readonly mailboxes: Mailboxes }, message: InboxEntry) {
    const { layout } = shared.store
    const { address, payload } = message.record.envelope
    const { name, workflowName } = payload as { readonly name: string; readonly workflowName: string }
    yield* RunRequests.signal(shared, Format.entityOf({ workflowName, executionId: address.entityId }), {
      name: Format.clockPrefix + name,
      exit: Exits.success()
    })
    yield* shared.commits.attempt(({ writes }) =>
      writes.set(message.key, undefined).set(layout.request(Records.nameOf(message.record)), undefined)
    )
    shared.mailboxes.finish(message)
  },
  persistently("end the sleep of a workflow")
)
