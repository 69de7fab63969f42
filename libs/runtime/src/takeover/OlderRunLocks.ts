/** The locks of the runs that stay behind their shards (`workflows/owner/RunLocks.ts`), as a takeover finds them. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import type * as Format from "@dkv/workflows/journal/Format"
import * as RunIndex from "@dkv/workflows/journal/RunIndex"

export interface RunLock {
  /** That of its runner. The key does not end with it. */
  readonly lease: number
  readonly stored: Client.KeyValue
  /** The key of the run's start in its inbox. */
  readonly pending: string
  readonly start: Format.Row
}

/** No list has them, so this reads one key for each run that is running or blocked. */
export const find = (store: Store, revision: number): Effect.Effect<Array<RunLock>, ClientError> => {
  const { client, layout } = store
  const withStart = Effect.fnUntraced(function*(stored: Client.KeyValue) {
    const { envelope: { address }, lease = 0 } = Records.decode<Format.Row>(stored)
    const found = yield* client.get(layout.keyed(address, "run", ""))
    const starts = lease === 0 ? [] : Option.toArray(found).map(Records.decode<Format.Row>)
    return starts.map((start): RunLock => ({ lease, stored, start, pending: layout.pending(start.envelope) }))
  })
  return RunIndex.withStatus(store, ["running", "blocked"], revision).pipe(
    Stream.grouped(Limits.batchMax),
    Stream.mapEffect((runs) => client.getMany(runs.map((run) => layout.runLock(run))), {
      concurrency: Limits.readsMax
    }),
    Stream.flatMap(({ kvs }) => Stream.fromIterable(kvs.flatMap(Option.toArray))),
    Stream.mapEffect(withStart, { concurrency: Limits.readsMax }),
    Stream.flattenIterable,
    Stream.runCollect
  )
}

export const untilChanged = ({ client }: Store, { stored }: RunLock): Effect.Effect<void, ClientError> => {
  const key = Client.keyText(stored.key)
  return Stream.runDrain(
    Stream.takeWhile(client.follow({ key }), (keys) => keys.get(key)?.modRevision === stored.modRevision)
  )
}

/** Deletes a lock. Its next owner would have seen from it that a step may have begun, so the message of the run says that instead. */
export const breakUp = ({ pending, start, stored }: RunLock): ReadonlyArray<Transaction.Step<unknown>> => [
  Transaction.nested({
    if: [Transaction.modRevision(stored.key, "=", stored.modRevision)],
    then: {
      lock: Transaction.remove(stored.key),
      message: Transaction.nested({
        if: [Transaction.exists(pending)],
        then: { put: Transaction.put(pending, Records.encode({ ...start, isInDoubt: true } satisfies Format.Row)) }
      })
    }
  })
]
