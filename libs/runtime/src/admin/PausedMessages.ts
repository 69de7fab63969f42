/** Finds the messages that have paused their inboxes, and lets them run again. Their runners list them among the blocked ones. */
import type { ClientError } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as AdminKeys from "./AdminKeys.ts"
import { attempt, decodeOption, type Failure } from "./Application.ts"
import { firstWaiting } from "./MessageLists.ts"
import * as Pages from "./Pages.ts"

export interface Paused {
  readonly key: string
  readonly record: Records.Pending
  readonly revision: number
}

/** Those of these actors, or only the one with this id. */
export const all = (store: Store, filter: AdminKeys.Filter, message?: string): Stream.Stream<Paused, Failure> =>
  store.client.stream({ prefix: store.layout.notices("blocked") + AdminKeys.startOf(filter) }).pipe(
    Stream.map((stored) => Option.toArray(decodeOption<Records.Notice>(stored))),
    Stream.flattenIterable,
    Stream.filter((notice) => notice.status === "paused" && (message ?? notice.message) === notice.message),
    Stream.mapEffect((notice) => read(store, notice)),
    Stream.filter((paused) => paused !== undefined)
  )

export const find = (store: Store, message: string): Effect.Effect<Paused | undefined, Failure> =>
  Effect.map(Stream.runHead(all(store, {}, message)), Option.getOrUndefined)

/** The message keeps its place, and gets all its attempts again. Returns false if it has changed meanwhile. */
export const resume = (store: Store, { key, record, revision }: Paused): Effect.Effect<boolean, ClientError> =>
  attempt(store, ({ expected, writes }) => {
    expected.set(key, revision)
    writes.set(key, Records.encode({ ...record, paused: undefined }))
  })

/** A notice may be a second old. */
const read = Effect.fnUntraced(
  function*(store: Store, { id, message, type }: Records.Notice): Effect.fn.Return<Paused | undefined, Failure> {
    const first = yield* firstWaiting(store, { entityType: type, entityId: id })
    if (first === undefined) return undefined
    const key = store.layout.pending({ address: first.envelope.address, requestId: message })
    const stored = yield* Pages.read(store, key)
    const record = stored && Records.decodePending(stored)
    return record?.paused && { key, record, revision: stored!.modRevision }
  }
)
