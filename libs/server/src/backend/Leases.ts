/** Leases: their beginning, their end, and their time. Only the leader has that time, so the store asks it. */
import { Access } from "@dkv/kv"
import type { LeaseView } from "@dkv/kv"
import { Admin, Limits as WireLimits } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect, Option, Random } from "effect"
import { userOf } from "../auth/Caller.ts"
import { type BackendError, refuse } from "../BackendError.ts"
import type { Call, Unguarded } from "./Call.ts"
import { CallerKeys, transactionOf } from "./Keys.ts"
import * as Rights from "./Rights.ts"

export interface Leases {
  /** Without an id, or with 0, it gets a random one. Returns the time that it has in fact. */
  readonly grant: (
    ttlMillis: number,
    id?: number
  ) => Effect.Effect<{ readonly id: number; readonly ttlMillis: number }, BackendError>
  /** Ends a lease, and deletes its keys. */
  readonly revoke: (id: number) => Effect.Effect<Operation.DeleteResult, BackendError>
  /** Gives the leases their full time again. Returns that time for each, or 0 if there is no such lease. */
  readonly renew: (ids: ReadonlyArray<number>) => Effect.Effect<ReadonlyArray<number>, BackendError>
  /** A lease with a page of its keys above `after`. The caller must be allowed to read them. */
  readonly look: (id: number, after: Uint8Array) => Effect.Effect<Option.Option<Admin.LeaseView>, BackendError>
  /** A page of the ids above `after`, of the leases that the caller may see. */
  readonly list: (after: number) => Effect.Effect<ReadonlyArray<number>, BackendError>
}

export const make = (call: Call): Unguarded<Leases> => {
  const { shared: { store: { leases } }, timeoutMillis } = call
  const only = (step: Operation.Step) =>
    Effect.map(new CallerKeys(call).run(transactionOf({ success: [step] })), ({ results }) => results[0]!)
  return {
    grant: Effect.fnUntraced(function*(ttlMillis, given) {
      const id = given || (yield* Random.nextIntBetween(1, WireLimits.leaseIdMax))
      return { id, ttlMillis: ((yield* only({ _tag: "Grant", id, ttlMillis })) as Operation.GrantResult).ttlMillis }
    }),
    revoke: (id) => Effect.map(only({ _tag: "Revoke", id }), (result) => result as Operation.DeleteResult),
    renew: Effect.fnUntraced(function*(ids) {
      return ids.length > WireLimits.leaseRenewalsMax
        ? yield* refuse("Invalid", `one call renews at most ${WireLimits.leaseRenewalsMax} leases`)
        : yield* leases.renew(ids, { timeoutMillis })
    }),
    look: Effect.fnUntraced(function*(id, after) {
      const lease = yield* leases.look(id, { after, bytesMax: WireLimits.leaseKeysBytes, timeoutMillis })
      if (lease === undefined) return Option.none()
      yield* Rights.allow(call, lease.keys)
      return Option.some(pageOf(lease, after))
    }),
    list: Effect.fnUntraced(function*(after) {
      const limit = WireLimits.leaseRenewalsMax
      const ids = yield* leases.list({ after, limit, timeoutMillis, sees: () => filterOf(call) })
      // The member may have learned of authorization only now. The list would then be empty for a wrong reason.
      yield* Rights.allow(call, [])
      return ids.filter((id) => id > after).slice(0, limit)
    })
  }
}

/** Whether the caller sees a lease in the list: one without keys may be that of another user. */
const filterOf = ({ caller, shared }: Call): ((keys: ReadonlySet<string>) => boolean) | undefined => {
  const user = userOf(caller)
  const access = shared.store.accounts.present()
  if (user === undefined || access === undefined || !access.isEnabled) return undefined
  const rights = Access.rightsOf(access, user)
  return (keys) =>
    rights.isRoot || (keys.size > 0 && [...keys].every((key) => rights.mayRead({ from: key, to: `${key}\0` })))
}

/** The lease with those of its keys after `after` that fit into one answer, and at least one. */
const pageOf = ({ keys, leftMillis, ttlMillis }: LeaseView, after: Uint8Array): Admin.LeaseView => {
  const rest = keys.filter((key) => Buffer.compare(key, after) > 0)
  const page: Array<Uint8Array> = []
  let bytes = 0
  for (const key of rest) {
    bytes += key.length + 8
    if (page.length > 0 && bytes > WireLimits.leaseKeysBytes) break
    page.push(key)
  }
  return new Admin.LeaseView({ ttlMillis, leftMillis, keys: page, more: page.length < rest.length })
}
