/** Serves keys, transactions and watches. */
import { Status } from "@dkv/http2"
import { Limits as KvLimits } from "@dkv/kv"
import { Bytes } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"
import { invalid, noKey } from "../api/Failures.ts"
import * as RestKeys from "../api/RestKeys.ts"
import { Api } from "./Api.ts"
import { type Asked, Asking, parameter, read, transact, write } from "./Asking.ts"
import * as Json from "./Json.ts"
import * as WatchEvents from "./WatchEvents.ts"

const end = Bytes.empty
const changed = Status.make(
  "Aborted",
  "the key has another revision than ifRevision, so nothing was changed: read it again"
)

const bounds: Asked<Json.Bounds> = Effect.map(Json.boundsFrom(parameter), (given) => given ?? Json.everything)

const ifUnchanged = <A extends object>(result: A): Effect.Effect<A, Status.Status> =>
  "succeeded" in result && !result.succeeded ? Effect.fail(changed) : Effect.succeed(result)

export const remove = (range: Json.Bounds): Asked<Operation.DeleteResult> =>
  write({ _tag: "Delete", ...range }) as Asked<Operation.DeleteResult>

const nothing: Json.Bounds = { key: Uint8Array.of(1), end: Uint8Array.of(1) }

/** The part of a range that follows a page whose last key is `after`. */
const following = ({ end, key }: Json.Bounds, after: Uint8Array, reverse: boolean): Json.Bounds => {
  if (!reverse) {
    const next = after.length < KvLimits.keyBytesMax ? Buffer.concat([after, Uint8Array.of(0)]) : Json.below(after).end
    return Json.isZero(next) ? nothing : { key: Buffer.compare(after, key) < 0 ? key : next, end }
  }
  // One zero byte as the end would mean all keys.
  if (Json.isZero(after)) return nothing
  return { key, end: Json.isZero(end) || Buffer.compare(after, end) < 0 ? after : end }
}

export const layer = HttpApiBuilder.group(Api, "keys", (handlers) =>
  handlers.handleAll({
    get: Effect.fnUntraced(function*({ query: { revision } }) {
      const { call, key, keys } = yield* Asking
      if (!revision) {
        const found = yield* RestKeys.get(keys, call, key)
        return { ...Json.fromKeyValue(found), revision: found.revision }
      }
      const page = yield* read(Json.rangeOf({ key, end }, { revision }), yield* RestKeys.consistencyOf(call))
      return { ...Json.fromKeyValue(page.kvs[0] ?? (yield* Effect.fail(noKey))), revision }
    }),
    put: Effect.fnUntraced(function*({ payload, query: { ifRevision: expected } }) {
      const put = yield* Json.putOf((yield* Asking).key, payload)
      const { key, lease, ttl, value } = put
      if (lease === undefined && ttl === undefined) {
        return yield* ifUnchanged(
          yield* write(expected === undefined ? put : { _tag: "CompareAndSwap", key, value, expected })
        )
      }
      return yield* ifUnchanged(
        yield* transact({
          conditions: expected === undefined ? [] : [{ key, end, target: "modRevision", relation: "=", expected }],
          success: [put]
        })
      )
    }),
    delete: Effect.fnUntraced(function*({ query: { ifRevision: expected } }) {
      const { key } = yield* Asking
      if (expected === undefined) return yield* remove({ key, end })
      const { revision } = yield* ifUnchanged(yield* write({ _tag: "CompareAndDelete", key, expected }))
      return { revision, deleted: expected === 0 ? 0 : 1 }
    }),
    list: Effect.fnUntraced(function*({ query }) {
      const after = yield* parameter("after")
      if (after !== undefined && (query.sortBy ?? "key") !== "key") {
        return yield* Effect.fail(invalid("after needs the order of the keys: leave sortBy out"))
      }
      const range = after?.length ? following(yield* bounds, after, query.reverse === true) : yield* bounds
      const page = yield* read(Json.rangeOf(range, query), yield* RestKeys.consistencyOf((yield* Asking).call))
      return { ...Json.fromPage(page), revision: query.revision || page.revision }
    }),
    deleteRange: Effect.fnUntraced(function*({ query }) {
      const range = yield* bounds
      return Json.isZero(range.key) && Json.isZero(range.end) && query.all !== true
        ? yield* Effect.fail(invalid("this would delete every key: give a prefix, from and to, or all=true"))
        : yield* remove(range)
    }),
    transact: ({ payload }) => Json.transactionOf(payload).pipe(Effect.flatMap(transact), Effect.map(Json.fromOutcome)),
    watch: ({ query }) => Effect.flatMap(bounds, (range) => WatchEvents.open(range, query))
  }))
