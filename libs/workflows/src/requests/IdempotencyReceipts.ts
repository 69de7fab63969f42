/**
 * The idempotency keys of events and starts. A _receipt_ shows that one with its key was stored. That of an event outlasts the round
 * that has taken it, and that of a start outlasts its run.
 */
import { Client, type ClientError } from "@dkv/client"
import { Effect, Option } from "effect"
import { untilAnswered } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { clockOf, type Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"

export interface Keyed {
  readonly idempotencyKey?: string | undefined
  /** The step that sends the event. The key stays until that has a result. */
  readonly step?: Records.StepOfRun | undefined
}

export interface Receipt {
  readonly exists: boolean
  /** Adds it to the commit of the event with this id. That fails if another sender comes first. */
  readonly put: (changes: Changes.Changes, id: string) => void
}

const none: Receipt = { exists: false, put: () => {} }

export const read = Effect.fnUntraced(
  function*(
    store: Store,
    run: Entity,
    name: string,
    { idempotencyKey, step }: Keyed
  ): Effect.fn.Return<Receipt, ClientError> {
    if (idempotencyKey === undefined) return none
    const { client, layout } = store
    const key = layout.result(run, JSON.stringify([name, idempotencyKey]))
    const clock = yield* clockOf(store)
    const transaction = yield* Changes.current
    if (transaction?.handler !== undefined) {
      transaction.handler.usesOtherKeys = true
      yield* transaction.handler.settled
    }
    const reading = client.getMany([key, layout.keyed(run, "run", ""), layout.removed(run)])
    const { kvs } = yield* transaction === undefined ? reading : untilAnswered(reading)
    const [stored, start, removed] = kvs.map(Option.getOrUndefined)
    const runId = start && Records.decode<Format.Row>(start).envelope.requestId
    return {
      exists: (stored !== undefined && (name === Format.startPrefix || isCurrent(stored, runId, removed))) ||
        transaction?.chain.some(({ writes }) => writes.has(key)) === true,
      put: ({ expected, writes }, id) => {
        const listed: Records.Finished = { keys: [key.slice(layout.prefix.length)], step }
        expected.set(key, stored?.modRevision ?? 0)
        writes.set(key, Buffer.from(runId ?? ""))
        writes.set(layout.finished("idempotencyKeys", clock.forRecords(), id), Records.encode(listed))
      }
    }
  }
)

/** A receipt may outlast its run, and must not drop an event for the next run with that key. That of an early event names no run. */
const isCurrent = (
  { modRevision, value }: Client.KeyValue,
  runId: string | undefined,
  removed: Client.KeyValue | undefined
): boolean => value.length === 0 ? modRevision > (removed?.modRevision ?? 0) : Client.text(value) === runId
