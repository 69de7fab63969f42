/** Serves leases. */
import { Status } from "@dkv/http2"
import { Bytes, LeaseId, Limits as WireLimits } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { orAdminStatus, orStatus } from "../http/HttpCalls.ts"
import * as Limits from "../Limits.ts"
import type { Api } from "./Api.ts"
import type { Handlers } from "./Handler.ts"
import * as Input from "./Input.ts"
import * as Json from "./Json.ts"
import { examples } from "./KeyApi.ts"
import * as ValidationErrors from "./ValidationErrors.ts"
import * as Overviews from "./Overviews.ts"

const noLease = Effect.fail(Status.make("NotFound", "there is no such lease: it may have ended"))

const idOf = (id: LeaseId.LeaseId): { readonly id: number; readonly wideId?: string } => ({
  id: LeaseId.numberOf(id),
  ...LeaseId.isWide(id) && { wideId: String(id) }
})

const detailsOf = ({ id, view }: Overviews.Lease) => ({
  ...idOf(id),
  ...view,
  keys: view.keys.map((key) => Json.field("key", key))
})

export const handlers: Handlers<typeof Api.groups.leases> = {
  grant: Effect.fnUntraced(function*({ calls, payload }) {
    const ttlMillis = yield* Json.leaseMillisOf(payload).pipe(ValidationErrors.at([], examples.grant))
    const granted = yield* orStatus(calls.leases.grant(ttlMillis, Json.leaseOf(payload.id ?? 0)))
    return { ...idOf(granted.id), ttlMillis: granted.ttlMillis }
  }),
  list: Effect.fnUntraced(function*({ calls, query: { after, all = false, details = false } }) {
    const found = yield* orAdminStatus(calls.leases.list(after === undefined ? undefined : Json.leaseOf(after), all))
    const ids = details ? found.slice(0, Limits.restEntries) : found
    return {
      ids: ids.filter((id) => typeof id === "number"),
      ...all && { allIds: ids.map(String) },
      ...details && { leases: (yield* orAdminStatus(Overviews.leases(calls, ids))).map(detailsOf) },
      more: ids.length < found.length || ids.length === WireLimits.leaseRenewalsMax
    }
  }),
  get: Effect.fnUntraced(function*({ call, calls, params }) {
    const after = (yield* Effect.fromResult(Input.bytesOf(call.target, "after"))) ?? Bytes.empty
    for (const id of LeaseId.meaningsOf(Json.leaseOf(params.id))) {
      const lease = yield* orAdminStatus(calls.leases.look(id, after))
      if (Option.isNone(lease)) continue
      return detailsOf({ id, view: lease.value })
    }
    return yield* noLease
  }),
  renew: ({ calls, params: { id } }) =>
    Effect.flatMap(
      orAdminStatus(calls.leases.renew([Json.leaseOf(id)])),
      ([ttlMillis]) => ttlMillis ? Effect.succeed({ ...idOf(Json.leaseOf(id)), ttlMillis }) : noLease
    ),
  revoke: ({ calls, params: { id } }) => orStatus(calls.leases.revoke(Json.leaseOf(id)))
}
