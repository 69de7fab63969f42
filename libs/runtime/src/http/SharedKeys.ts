/**
 * The idempotency keys that 0.3.0 has stored for requests without `authorize`. These requests shared their keys with server code.
 * Today each caller has keys of its own, so a repeat would not find such a key, and would run again.
 *
 * The repeat is refused, and does not get the stored result: that may belong to a private call of server code.
 */
import type { ClientError } from "@dkv/client"
import { Effect, Option } from "effect"
import { Workflow } from "effect/workflow"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as SharedSettings from "@dkv/shards/storage/SharedSettings"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as GeneratedKeys from "./GeneratedKeys.ts"
import type { Request } from "./RequestParsing.ts"

/** Fails if 0.3.0 has stored `key`, as the caller has written it, for the actor or the run of this allowed request. */
export const refuseRepeat = Effect.fnUntraced(
  function*(store: Store, request: Request, key: string): Effect.fn.Return<void, Problem.Problem> {
    const places = yield* placesOf(store, request, key)
    if (places.length > 0 && (yield* Effect.mapError(isOlder(store, places, "stale"), Problem.ofClient))) {
      return yield* Effect.fail(isUsed)
    }
  }
)

const isUsed = Problem.make(
  "aborted",
  "the request has not run, because a request before the upgrade of dkv has used its idempotency key: " +
    "if this is no repeat of that request, give it a new key"
)

const placesOf = Effect.fnUntraced(
  function*(
    { layout }: Store,
    { id, name, payload, prepared, route, type }: Request,
    key: string
  ): Effect.fn.Return<ReadonlyArray<string>> {
    if (route === "call" || route === "send") return [layout.result({ entityType: type, entityId: id }, `=${key}`)]
    if (route !== "emit" && route !== "start" && route !== "execute") return []
    const executionId = yield* Workflow.make(type, { payload: {}, idempotencyKey: () => prepared?.key ?? id })
      .executionId({})
    const receiptOf = (topic: string): string =>
      layout.result(Format.entityOf({ workflowName: type, executionId }), JSON.stringify([topic, key]))
    return route === "emit"
      ? [receiptOf(name)]
      : [receiptOf(Format.startPrefix), GeneratedKeys.placeOf(layout, { type, idempotencyKey: key, payload })]
  }
)

/** A member that has the takeover from 0.3.0 also has all keys of that release. So the leader is asked only before the takeover. */
const isOlder = Effect.fnUntraced(
  function*(
    store: Store,
    places: ReadonlyArray<string>,
    consistency?: "stale"
  ): Effect.fn.Return<boolean, ClientError> {
    const { kvs } = yield* store.client.getMany([store.layout.settings, ...places], { consistency })
    const takeover = SharedSettings.layout5Since(kvs[0]!)
    if (takeover === Infinity && consistency === "stale") return yield* isOlder(store, places)
    return kvs.slice(1).some(Option.exists(({ modRevision }) => modRevision < takeover))
  }
)
