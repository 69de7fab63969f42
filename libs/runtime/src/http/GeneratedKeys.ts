/**
 * A start can be repeated, because each key has one run. That is not so if the schema generates the key:
 *
 *     With `id: z.uuid().default(randomUUID)`, each `POST /start` of `{}` has another key.
 *
 * So the first payload of such a request is stored under its idempotency key, and each repeat starts that one.
 */
import { Transaction } from "@dkv/client"
import { Effect, Option } from "effect"
import { hash } from "node:crypto"
import { Actors } from "../actors/ActorsService.ts"
import { clockOf } from "@dkv/shards/storage/Store"
import type { RelayedOperation } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import type { Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { entityOf } from "@dkv/workflows/journal/Format"

/** Returns `generated`, or the payload of an earlier request with the same idempotency key and the same body. */
export const firstPayload = Effect.fnUntraced(
  function*(operation: RelayedOperation, generated: unknown): Effect.fn.Return<unknown, Problem.Problem, Actors> {
    const { sender, store: { client, layout } } = yield* Actors
    const key = placeOf(layout, operation)
    const listed: Records.Finished = { keys: [key.slice(layout.prefix.length)] }
    const outcome = yield* Effect.mapError(
      client.transact({
        if: [Transaction.isMissing(key)],
        then: {
          payload: Transaction.put(key, JSON.stringify(generated)),
          listing: Transaction.put(
            layout.finished("idempotencyKeys", (yield* clockOf(sender.store)).forRecords(), sender.nextId()),
            Records.encode(listed)
          )
        },
        else: { first: Transaction.get(key) }
      }),
      Problem.ofClient
    )
    return outcome.succeeded ? generated : Records.decode(Option.getOrThrow(outcome.results.first))
  }
)

/** The key in the store that has the first payload. */
export const placeOf = (
  layout: Layout,
  { idempotencyKey, payload, type }: Pick<RelayedOperation, "idempotencyKey" | "payload" | "type">
): string =>
  layout.result(
    entityOf({ workflowName: type, executionId: "start" }),
    hash("sha256", JSON.stringify([idempotencyKey, payload]))
  )
