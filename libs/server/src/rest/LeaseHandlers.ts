/** Serves leases. */
import { Status } from "@dkv/http2"
import { Bytes, Limits as WireLimits } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { orAdminStatus, orStatus } from "../http/HttpCalls.ts"
import type { Api } from "./Api.ts"
import type { Handlers } from "./Handler.ts"
import * as Input from "./Input.ts"
import * as Json from "./Json.ts"
import { examples } from "./KeyApi.ts"
import * as Mistakes from "./Mistakes.ts"

const noLease = Effect.fail(Status.make("NotFound", "there is no such lease: it may have ended"))

export const handlers: Handlers<typeof Api.groups.leases> = {
  grant: Effect.fnUntraced(function*({ calls, payload }) {
    const ttlMillis = yield* Json.leaseMillisOf(payload).pipe(Mistakes.at([], examples.grant))
    return yield* orStatus(calls.leases.grant(ttlMillis, payload.id))
  }),
  list: ({ calls, query: { after = 0 } }) =>
    Effect.map(orAdminStatus(calls.leases.list(after)), (ids) => ({
      ids,
      more: ids.length === WireLimits.leaseRenewalsMax
    })),
  get: Effect.fnUntraced(function*({ call, calls, params: { id } }) {
    const after = (yield* Effect.fromResult(Input.bytesOf(call.target, "after"))) ?? Bytes.empty
    const lease = yield* orAdminStatus(calls.leases.look(id, after))
    if (Option.isNone(lease)) return yield* noLease
    return { id, ...lease.value, keys: lease.value.keys.map((key) => Json.field("key", key)) }
  }),
  renew: ({ calls, params: { id } }) =>
    Effect.flatMap(
      orAdminStatus(calls.leases.renew([id])),
      ([ttlMillis]) => ttlMillis ? Effect.succeed({ id, ttlMillis }) : noLease
    ),
  revoke: ({ calls, params: { id } }) => orStatus(calls.leases.revoke(id))
}
