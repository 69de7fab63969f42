/** Serves keys, transactions and watches. */
import { Status } from "@dkv/http2"
import { Bytes, KeyBounds } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import { HttpServerResponse } from "effect/http"
import { HttpApiBuilder } from "effect/http-api"
import type { Changed } from "../backend/ConditionalChange.ts"
import { invalid, noKey } from "../http/Failures.ts"
import * as Preconditions from "../http/Preconditions.ts"
import * as RestKeys from "../http/RestKeys.ts"
import { Api } from "./Api.ts"
import * as Json from "./Json.ts"
import { type Content, examples } from "./KeyApi.ts"
import * as Mistakes from "./Mistakes.ts"
import { responseOf } from "./Responses.ts"
import { ask, type Handled, parameter, RestRequest } from "./RestRequest.ts"
import * as WatchEvents from "./WatchEvents.ts"

const end = Bytes.empty
const changed = Status.make(
  "Aborted",
  "the key has another revision than ifRevision, so nothing was changed: read it again"
)

const everything = KeyBounds.ofPrefix(Bytes.empty)
const nothing: KeyBounds.Bounds = { key: Uint8Array.of(1), end: Uint8Array.of(1) }

const bounds: Handled<KeyBounds.Bounds> = Effect.map(Json.boundsFrom(parameter), (given) => given ?? everything)

const read = (range: Operation.Range): Handled<Operation.RangeResult> =>
  RestRequest.use(({ call }) =>
    Effect.flatMap(RestKeys.consistencyOf(call), (consistency) => ask(({ keys }) => keys.run(range, consistency)))
  )

/** Changes the key under the conditions of the request. Undefined if those in its headers are not met. */
const change = Effect.fnUntraced(function*(
  change: Operation.Change,
  ifRevision: number | undefined
): Effect.fn.Return<Changed | undefined, Status.Status, RestRequest> {
  const { headers } = (yield* RestRequest).call.exchange
  const allowed = Preconditions.intersection(
    yield* Effect.fromResult(Preconditions.forWrite(headers)),
    ifRevision === undefined ? Preconditions.anyRevision : Preconditions.exactly(ifRevision)
  )
  const done = yield* ask(({ keys }) => keys.change(change, allowed))
  return done !== undefined || Preconditions.areGiven(headers) ? done : yield* Effect.fail(changed)
})

/** The key with the revision of the read. */
const find = Effect.fnUntraced(function*(revision: number | undefined) {
  const { call, calls, key } = yield* RestRequest
  if (!revision) return yield* RestKeys.get(calls, call, key)
  const page = yield* read(Json.rangeOf({ key, end }, { revision }))
  return { ...page.kvs[0] ?? (yield* Effect.fail(noKey)), revision }
})

const putOfJson = Effect.fnUntraced(function*(key: Uint8Array, json: typeof Content.Type) {
  const named = yield* Json.bytesOf(json, "key")
  if (named !== undefined && Buffer.compare(named, key) !== 0) {
    return yield* Effect.fail(invalid("the body names another key than the path: leave the field key out"))
  }
  return yield* Json.putOf(key, yield* Json.required(json, "value"), json)
}, Mistakes.at([], examples.content))

const onlyRaw = invalid(`lease and ttl are in the query only with raw. Example of a body: {"value":"up","ttl":"30s"}`)

export const layer = HttpApiBuilder.group(Api, "keys", (handlers) =>
  handlers.handleAll({
    get: Effect.fnUntraced(function*({ query }) {
      const found = yield* find(query.revision)
      const headers = Preconditions.etag(found.modRevision)
      return (yield* RestRequest).isRaw
        ? HttpServerResponse.uint8Array(found.value, { headers, contentType: "application/octet-stream" })
        : HttpServerResponse.jsonUnsafe({ ...Json.fromKeyValue(found), revision: found.revision }, { headers })
    }),
    put: Effect.fnUntraced(function*({ payload, query: { ifRevision, ...lifetime } }) {
      const { call, isRaw, key } = yield* RestRequest
      if (!isRaw && Object.keys(lifetime).length > 0) return yield* Effect.fail(onlyRaw)
      const done = yield* change(
        yield* isRaw ? Json.putOf(key, call.body, lifetime) : putOfJson(key, payload),
        ifRevision
      )
      return done === undefined
        ? responseOf(Preconditions.failed)
        : HttpServerResponse.jsonUnsafe({ revision: done.revision }, { headers: Preconditions.etag(done.revision) })
    }),
    delete: Effect.fnUntraced(function*({ query: { ifRevision } }) {
      const done = yield* change({ _tag: "Delete", key: (yield* RestRequest).key, end }, ifRevision)
      return done ?? responseOf(Preconditions.failed)
    }),
    list: Effect.fnUntraced(function*({ query }) {
      const after = yield* parameter("after")
      if (after !== undefined && (query.sortBy ?? "key") !== "key") {
        return yield* Effect.fail(invalid("after needs the order of the keys: leave sortBy out"))
      }
      const range = after?.length
        ? KeyBounds.after(yield* bounds, after, query.reverse === true) ?? nothing
        : yield* bounds
      const page = yield* read(Json.rangeOf(range, query))
      return { ...Json.fromPage(page), revision: query.revision || page.revision }
    }),
    deleteRange: Effect.fnUntraced(function*({ query }) {
      const range = yield* bounds
      return KeyBounds.isZero(range.key) && KeyBounds.isZero(range.end) && query.all !== true
        ? yield* Effect.fail(invalid("this would delete every key: give a prefix, from and to, or all=true"))
        : yield* ask(({ keys }) => keys.run({ _tag: "Delete", ...range }))
    }),
    transact: ({ payload }) =>
      Json.transactionOf(payload).pipe(
        Effect.flatMap((transaction) => ask(({ keys }) => keys.run(transaction))),
        Effect.map(Json.fromOutcome)
      ),
    watch: ({ query }) => Effect.flatMap(bounds, (range) => WatchEvents.open(range, query))
  }))
