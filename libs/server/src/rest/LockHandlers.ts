/** Serves locks and elections. */
import { Bytes } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"
import { invalid } from "../http/Failures.ts"
import * as Limits from "../Limits.ts"
import { Api } from "./Api.ts"
import * as Json from "./Json.ts"
import type { Holder } from "./LeaseApi.ts"
import { ask, RestRequest } from "./RestRequest.ts"
import { millisOf } from "./Schemas.ts"

const holderOf = (place: Operation.KeyValue): typeof Holder.Type => ({
  ...Json.fromKeyValue(place),
  token: place.createRevision
})

export const layer = HttpApiBuilder.group(Api, "locks", (handlers) =>
  handlers.handleAll({
    take: Effect.fnUntraced(function*({ payload }) {
      const { call, key: name } = yield* RestRequest
      const { lease, tryOnce = false, wait } = payload
      const rival = { name, lease, value: (yield* Json.bytesOf(payload, "value")) ?? Bytes.empty }
      if (tryOnce && wait !== undefined && millisOf(wait) > 0) {
        return yield* Effect.fail(invalid("give wait or tryOnce, not both"))
      }
      const waitMillis = wait === undefined ? Limits.restLockWaitMillis : millisOf(wait)
      const waiting = { waitMillis, onWait: () => call.markLasting() }
      return holderOf(yield* ask(({ locks }) => tryOnce ? locks.tryTake(rival) : locks.take(rival, waiting)))
    }),
    holder: () => RestRequest.use(({ key }) => Effect.map(ask(({ locks }) => locks.holder(key)), holderOf)),
    release: ({ query }) => RestRequest.use(({ key }) => ask(({ locks }) => locks.release(key, query.lease)))
  }))
