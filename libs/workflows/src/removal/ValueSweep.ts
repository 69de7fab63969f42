/**
 * Removes the large values that no record names. That is the only way in which they go, so it covers crashed writes, retention,
 * restarts and `continueWith` alike. It only deletes, so it works on a full store.
 *
 * A value without a pin and without a record at one revision stays so, unless its header changes:
 *
 * 1. A commit that brings a new reference needs a pin, and each pin is written with the header (`large/Uploads.ts`).
 * 2. Any other commit copies a reference from a record that still exists then.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import { type Entity, part, shardOf } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import { idIn } from "../requests/RunRequests.ts"
import * as Undelivered from "../requests/Undelivered.ts"
import type { Header } from "../large/Uploads.ts"

/** By the key of a header, a condition that holds while a record that names its value is unchanged. It saves the next search. */
export type Holders = Map<string, Transaction.Condition>

export interface Swept {
  readonly revision: number
  /** The values that are left. */
  readonly left: number
}

interface Value extends Header {
  readonly key: string
  readonly hash: string
  readonly modRevision: number
}

/** Looks at the values of one run, or of all. */
export const sweep = Effect.fnUntraced(function*(
  store: Store,
  run?: Entity,
  holders: Holders = new Map()
): Effect.fn.Return<Swept, ClientError> {
  const { client, layout } = store
  const prefix = run === undefined ? layout.allLarge : layout.large(run, "")
  const { kvs: some, revision } = yield* client.page({ prefix, limit: 1, keysOnly: true })
  const stored = some.length === 0 ? [] : yield* Stream.runCollect(client.stream({ prefix, revision }))
  // A pin is empty.
  const { headers = [], pins = [] } = Object.groupBy(stored, ({ value }) => value.length === 0 ? "pins" : "headers")
  const pinned = new Set(pins.map(({ key }) => Client.keyText(key).replace(/\/[^/]*$/, "")))
  const all = headers.map(valueOf)
  yield* forgetChanged(store, holders)
  const unknown = (values: ReadonlyArray<Value>): Array<Value> =>
    values.filter(({ key }) => !pinned.has(key) && !holders.has(key))
  const search = (records: Stream.Stream<Client.KeyValue, ClientError>, values: ReadonlyArray<Value>) =>
    Stream.runForEachWhile(records, ({ key, modRevision, value }) =>
      Effect.sync(() => {
        const text = Buffer.from(value.buffer, value.byteOffset, value.length)
        for (const one of unknown(values)) {
          if (text.includes(one.hash)) {
            holders.set(one.key, Transaction.modRevision(Client.keyText(key), "=", modRevision))
          }
        }
        return unknown(values).length > 0
      }))
  const ofRuns = [...Map.groupBy(unknown(all), ({ address }) => layout.large(address, "")).values()]
  yield* Effect.forEach(ofRuns, (values) => search(recordsOf(store, values[0]!, revision), values), { discard: true })
  const rest = unknown(all)
  if (rest.length > 0) yield* search(undelivered(store, rest, revision), rest)
  const unnamed = unknown(rest)
  for (const { address, hash, key, modRevision } of unnamed) {
    yield* client.transact({
      if: [Transaction.modRevision(key, "=", modRevision)],
      then: { parts: Transaction.removeRange({ prefix: layout.parts(address, hash) }), header: Transaction.remove(key) }
    })
  }
  return { revision, left: all.length - unnamed.length }
})

const valueOf = (stored: Client.KeyValue): Value => {
  const key = Client.keyText(stored.key)
  return { ...Records.decode<Header>(stored), key, hash: key.split("/").at(-1)!, modRevision: stored.modRevision }
}

const forgetChanged = Effect.fnUntraced(function*({ client }: Store, holders: Holders) {
  for (const some of Arr.chunksOf(holders, Limits.batchMax)) {
    const outcome = yield* client.transact({ then: stepsOf(some.map(([, one]) => Transaction.nested({ if: [one] }))) })
    for (const [at, [key]] of some.entries()) {
      if (outcome.succeeded && !outcome.results[at]!.succeeded) holders.delete(key)
    }
  }
})

/** All records of a run that may have a reference. The shared journal has none. */
const recordsOf = (
  { client, layout }: Store,
  { address }: Header,
  revision: number
): Stream.Stream<Client.KeyValue, ClientError> => {
  const reply = Effect.gen(function*() {
    const id = idIn(Option.getOrUndefined(yield* client.get(layout.keyed(address, "run", ""), { revision })))
    return id === undefined ? [] : Option.toArray(yield* client.get(layout.replies(id), { revision }))
  })
  return Stream.concat(
    Stream.fromIterableEffect(reply),
    Stream.flatMap(
      Stream.make(layout.requests(address), layout.startRequests(address), layout.mailbox(address)),
      (prefix) => client.stream({ prefix, revision })
    )
  )
}

/** An operator may still deliver these events and starts. Their messages are in the shards of their runs until they have failed. */
const undelivered = (
  { client, layout }: Store,
  values: ReadonlyArray<Value>,
  revision: number
): Stream.Stream<Client.KeyValue, ClientError> => {
  const inboxes = new Set(values.map(({ address }) => `${layout.inbox(shardOf(address))}${part(Undelivered.type)}/`))
  return Stream.flatMap(
    Stream.make(layout.requestsOfType(Undelivered.type), ...inboxes),
    (prefix) => client.stream({ prefix, revision })
  )
}
