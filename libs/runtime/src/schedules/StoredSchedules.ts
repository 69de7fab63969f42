/** A schedule in the store. Its actor, deploys and operators all write its one key, each on the condition that it has not changed. */
import { Effect, Option } from "effect"
import type { Client, ClientError } from "@dkv/client"
import type { Changes } from "@dkv/shards/storage/Changes"
import { type Message, tag } from "@dkv/shards/storage/encoding/Message"
import { type Address, type Layout, scheduleType } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import type { Progress } from "./Progress.ts"

export const type: string = scheduleType

export interface Stored {
  /** That of its actor, because an operator cannot compute it. */
  readonly shardId: Address["shardId"]
  readonly progress: Progress
}

export interface Found extends Stored {
  readonly revision: number
}

export const decode = (stored: Client.KeyValue): Found => ({
  ...Records.decode<Stored>(stored),
  revision: stored.modRevision
})

export const read = ({ client, layout }: Store, name: string): Effect.Effect<Found | undefined, ClientError> =>
  Effect.map(client.get(layout.schedule(name)), (stored) => Option.getOrUndefined(Option.map(stored, decode)))

/** Adds a change from outside of its actor to a commit, with a message that wakes the actor. `revision` is 0 for a new schedule. */
export const write = (layout: Layout, changes: Changes, found: Found, id: string): void => {
  const { progress, revision, shardId } = found
  const key = layout.schedule(progress.name)
  changes.expected.set(key, revision)
  changes.writes.set(key, Records.encode({ shardId, progress } satisfies Stored))
  wake(layout, changes, found, id)
}

export const wake = (layout: Layout, changes: Changes, { progress, shardId }: Stored, id: string): void => {
  const name = { requestId: id, address: { shardId, entityType: type, entityId: progress.name }, tag }
  const payload: Message = { name: "tick", input: 0 }
  const message: Records.Request = { envelope: { _tag: "Request", ...name, payload, headers: {} }, isSingle: true }
  changes.writes.set(layout.pending(name), Records.encode(message))
}
