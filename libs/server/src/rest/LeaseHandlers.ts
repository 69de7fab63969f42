/** Serves leases. */
import { Status } from "@dkv/http2"
import { Bytes, Limits as WireLimits } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { HttpApiBuilder } from "effect/http-api"
import { Api } from "./Api.ts"
import * as Json from "./Json.ts"
import { examples } from "./KeyApi.ts"
import * as Mistakes from "./Mistakes.ts"
import { admin, ask, parameter } from "./RestRequest.ts"

const noLease = Effect.fail(Status.make("NotFound", "there is no such lease: it may have ended"))

export const layer = HttpApiBuilder.group(Api, "leases", (handlers) =>
  handlers.handleAll({
    grant: Effect.fnUntraced(function*({ payload }) {
      const ttlMillis = yield* Json.leaseMillisOf(payload).pipe(Mistakes.at([], examples.grant))
      return yield* ask(({ leases }) => leases.grant(ttlMillis, payload.id))
    }),
    list: ({ query: { after = 0 } }) =>
      Effect.map(admin(({ leases }) => leases.list(after)), (ids) => ({
        ids,
        more: ids.length === WireLimits.leaseRenewalsMax
      })),
    get: Effect.fnUntraced(function*({ params: { id } }) {
      const after = (yield* parameter("after")) ?? Bytes.empty
      const lease = yield* admin(({ leases }) => leases.look(id, after))
      if (Option.isNone(lease)) return yield* noLease
      return { id, ...lease.value, keys: lease.value.keys.map((key) => Json.field("key", key)) }
    }),
    renew: ({ params: { id } }) =>
      Effect.flatMap(
        admin(({ leases }) => leases.renew([id])),
        ([ttlMillis]) => ttlMillis ? Effect.succeed({ id, ttlMillis }) : noLease
      ),
    revoke: ({ params: { id } }) => ask(({ leases }) => leases.revoke(id))
  }))
