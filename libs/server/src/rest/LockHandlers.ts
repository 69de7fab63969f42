/** Serves locks and elections. */
import { Bytes } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import { invalid } from "../http/Failures.ts"
import { orStatus } from "../http/HttpCalls.ts"
import * as Limits from "../Limits.ts"
import type { Api } from "./Api.ts"
import type { Handlers } from "./Handler.ts"
import * as Input from "./Input.ts"
import * as Json from "./Json.ts"
import type { Holder } from "./LeaseApi.ts"
import * as Overviews from "./Overviews.ts"
import { millisOf } from "./Schemas.ts"

const holderOf = (place: Operation.KeyValue): typeof Holder.Type => ({
  ...Json.fromKeyValue(place),
  token: place.createRevision
})

export const handlers: Handlers<typeof Api.groups.locks> = {
  take: Effect.fnUntraced(function*({ call, calls, key: name, payload }) {
    const { lease, tryOnce = false, wait } = payload
    const rival = { name, lease: Json.leaseOf(lease), value: (yield* Json.bytesOf(payload, "value")) ?? Bytes.empty }
    if (tryOnce && wait !== undefined && millisOf(wait) > 0) {
      return yield* Effect.fail(invalid("give wait or tryOnce, not both"))
    }
    const waitMillis = wait === undefined ? Limits.restLockWaitMillis : millisOf(wait)
    const markLasting = () => call.markLasting()
    const waiting = { waitMillis, onWait: markLasting, onLongSearch: markLasting }
    return holderOf(yield* orStatus(tryOnce ? calls.locks.tryTake(rival) : calls.locks.take(rival, waiting)))
  }),
  list: Effect.fnUntraced(function*({ call, calls, query: { after } }) {
    const name = yield* Effect.fromResult(Input.bytesOf(call.target, "name"))
    const { locks, next } = name === undefined
      ? yield* orStatus(Overviews.locks(calls, after === undefined ? undefined : Json.leaseOf(after)))
      : { locks: yield* orStatus(Overviews.lock(calls, name)), next: undefined }
    return {
      locks: locks.map(({ more, name, places }) => ({
        ...Json.field("name", name),
        queue: places.map(holderOf),
        more
      })),
      ...next !== undefined && { next: String(next) }
    }
  }),
  holder: ({ calls, key }) => Effect.map(orStatus(calls.locks.holder(key)), holderOf),
  release: ({ calls, key, query }) => orStatus(calls.locks.release(key, Json.leaseOf(query.lease)))
}
