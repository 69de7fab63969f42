/** Finds the messages that have paused their inboxes, and lets them run again. It reads the inboxes, so it needs no runner. */
import { Client, type ClientError } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as AdminKeys from "./AdminKeys.ts"
import { attempt, type Failure } from "./Application.ts"
import * as Pages from "./Pages.ts"
import * as Shards from "./Shards.ts"

export interface Paused {
  readonly key: string
  readonly record: Records.Pending
  readonly revision: number
}

/** Those of these actors. A pause changes its message, so only the values of changed keys are read. */
export const all = (store: Store, filter: AdminKeys.Filter): Stream.Stream<Paused, Failure> => {
  const keysOf = (shard: string): Stream.Stream<Client.KeyValue, ClientError> => {
    const prefix = store.layout.inbox(shard) + AdminKeys.startOf(filter)
    return store.client.stream({ prefix, keysOnly: true, timeout: Limits.scanMillis })
  }
  return Stream.fromIterableEffect(Shards.inUse(store)).pipe(
    Stream.flatMap(keysOf, { concurrency: Limits.readsMax }),
    Stream.filter(({ createRevision, modRevision }) => modRevision > createRevision),
    Stream.mapEffect(({ key }) => read(store, Client.keyText(key)), { concurrency: Limits.readsMax }),
    Stream.filter((paused) => paused !== undefined)
  )
}

/** A message with a reply is not paused, so it needs no search. */
export const find = Effect.fnUntraced(
  function*(store: Store, id: string): Effect.fn.Return<Paused | undefined, Failure> {
    if ((yield* Pages.read(store, store.layout.replies(id))) !== undefined) return undefined
    const found = Stream.filter(all(store, {}), ({ record }) => record.envelope.requestId === id)
    return Option.getOrUndefined(yield* Stream.runHead(found))
  }
)

/** The message keeps its place, and gets all its attempts again. Returns false if it has changed meanwhile. */
export const resume = (store: Store, { key, record, revision }: Paused): Effect.Effect<boolean, ClientError> =>
  attempt(store, ({ expected, writes }) => {
    expected.set(key, revision)
    writes.set(key, Records.encode({ ...record, paused: undefined }))
  })

const read = (store: Store, key: string): Effect.Effect<Paused | undefined, ClientError> =>
  Effect.map(Pages.read(store, key), (stored) => {
    const record = stored && Records.decodePending(stored)
    return record?.paused && { key, record, revision: stored!.modRevision }
  })
