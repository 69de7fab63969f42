/** The calls of the client about leases. `Lease` renews one by itself. */
import { Admin, Bytes as WireBytes, Limits as WireLimits } from "@dkv/protocol"
import { Effect, Option, Random } from "effect"
import type { Scope } from "effect"
import type * as AdminCalls from "../admin/AdminCalls.ts"
import type { CallOptions } from "../arguments/CallOptions.ts"
import type { Client } from "../ClientService.ts"
import type { ClientError } from "../ClientError.ts"
import * as Renewals from "./Renewals.ts"
import * as Transaction from "../keys/Transaction.ts"

type Service = Client["Service"]

export interface Needs {
  readonly transact: Service["transact"]
  /** Asks a member, and changes nothing. */
  readonly ask: <A>(options: CallOptions | undefined, use: AdminCalls.Use<A>) => Effect.Effect<A, ClientError>
  readonly renew: <A>(timeouts: Renewals.Timeouts, use: AdminCalls.Use<A>) => Effect.Effect<A, ClientError>
  /** Keeps a connection for the renewals of a lease of this time. */
  readonly prepare: (ttlMillis: number) => void
  /** The timeout of a call with these options. */
  readonly timeoutOf: (options: CallOptions | undefined) => number
}

export type LeaseCalls = Pick<Service, "grantLease" | "revokeLease" | "renewLease" | "lease" | "leases">

export const make: (needs: Needs) => Effect.Effect<LeaseCalls, never, Scope.Scope> = Effect.fnUntraced(function*(
  { ask, prepare, renew, timeoutOf, transact }
) {
  const renewLease = yield* Renewals.make((ids, timeouts) =>
    Effect.tap(
      renew(timeouts, (client, timeoutMillis) => client.LeaseRenew({ ids, timeoutMillis })),
      (times) => Effect.sync(() => prepare(Math.max(0, ...times)))
    )
  )

  const grantLease: Service["grantLease"] = Effect.fnUntraced(function*(ttl, options) {
    while (true) {
      const id = options?.id ?? (yield* Random.nextIntBetween(1, WireLimits.leaseIdMax))
      const granted = yield* Effect.result(transact({ then: { ttlMillis: Transaction.grant(id, ttl) } }, options))
      if (granted._tag === "Success" && granted.success.succeeded) {
        const { ttlMillis } = granted.success.results
        prepare(ttlMillis)
        return { id, ttlMillis }
      }
      if (granted._tag === "Failure" && (granted.failure.detail !== "LeaseExists" || options?.id !== undefined)) {
        return yield* granted.failure
      }
    }
  })

  const revokeLease: Service["revokeLease"] = (id, options) =>
    Effect.map(
      transact({ then: { revoked: Transaction.revoke(id) } }, options),
      ({ revision, ...outcome }) => ({
        _tag: "Delete",
        revision,
        deleted: outcome.succeeded ? outcome.results.revoked.deleted : 0
      })
    )

  const lease: Service["lease"] = Effect.fnUntraced(function*(id, options) {
    const keys: Array<Uint8Array> = []
    while (true) {
      const after = keys.at(-1) ?? WireBytes.empty
      const page = yield* ask(options, (client, timeoutMillis) => client.LeaseLook({ id, after, timeoutMillis }))
      if (Option.isNone(page)) return Option.none()
      keys.push(...page.value.keys)
      if (!page.value.more) return Option.some(new Admin.LeaseView({ ...page.value, keys }))
    }
  })

  const leases: Service["leases"] = Effect.fnUntraced(function*(options) {
    const ids: Array<number> = []
    while (true) {
      const after = ids.at(-1) ?? 0
      const page = yield* ask(options, (client, timeoutMillis) => client.LeaseList({ after, timeoutMillis }))
      ids.push(...page)
      if (page.length < WireLimits.leaseRenewalsMax) return ids
    }
  })

  return { grantLease, revokeLease, renewLease: (id, options) => renewLease(id, timeoutOf(options)), lease, leases }
})
