/** The service `Lease`. etcd counts in whole seconds. */
import { Status } from "@dkv/http2"
import { Bytes, LeaseId, Limits as WireLimits } from "@dkv/protocol"
import type { Admin } from "@dkv/protocol"
import { Lease } from "@dkv/protocol/internal/etcd"
import { Array, Effect, Option, Stream } from "effect"
import type { Leases } from "../../backend/locks/Leases.ts"
import * as Limits from "../../Limits.ts"
import { type Call, decode, type Fault, type Gateway, type Method, needsLeader, run } from "../Gateway.ts"
import * as Errors from "../wire/Errors.ts"

const { leaseGrant, leaseKeepAlive, leaseLeases, leaseRevoke, leaseTimeToLive } = Lease.method

export const methods = (gateway: Gateway): ReadonlyArray<Method> => [
  gateway.unary(
    leaseGrant,
    Effect.fnUntraced(function*({ ID, TTL }, { leases }) {
      if (TTL > Limits.etcdLeaseSecondsMax) return yield* Effect.fail(Errors.leaseTooLong)
      // The store raises a short time to its shortest.
      const { id, ttlMillis } = yield* leases.grant(Math.max(1, Number(TTL) * 1000), LeaseId.normal(ID))
      return { ID: BigInt(id), TTL: secondsOf(ttlMillis) }
    })
  ),
  gateway.unary(
    leaseRevoke,
    Effect.fnUntraced(function*({ ID }, { leases }) {
      if (ID === 0n) return yield* Effect.fail(Errors.leaseNotFound)
      const { revision } = yield* leases.revoke(LeaseId.normal(ID))
      gateway.acknowledge(revision)
      return { revision }
    })
  ),
  gateway.method(leaseKeepAlive, (call, _, caller) => {
    const { leases } = gateway.callsOf(call, call.peer.lasting(caller))
    const renewals = Effect.map(keepAlive(gateway, call, leases), () => call.finish())
    run(call, needsLeader(call) ? Effect.raceFirst(renewals, failWhenCutOff(gateway)) : renewals)
  }),
  gateway.unary(
    leaseTimeToLive,
    Effect.fnUntraced(function*({ ID, keys }, { leases }, call) {
      for (const id of ID === 0n ? [] : LeaseId.meaningsOf(LeaseId.normal(ID))) {
        const lease = yield* leases.look(id, Bytes.empty)
        if (Option.isNone(lease)) continue
        const { leftMillis, ttlMillis } = lease.value
        const all = keys ? yield* keysOf(leases, id, lease.value, call) : []
        return { ID, TTL: BigInt(Math.floor(leftMillis / 1000)), grantedTTL: secondsOf(ttlMillis), keys: all }
      }
      return { ID, TTL: -1n }
    })
  ),
  gateway.unary(
    leaseLeases,
    Effect.fnUntraced(function*(_, { leases }) {
      const ids: Array<LeaseId.LeaseId> = []
      for (let page = yield* leases.list(undefined, true);; page = yield* leases.list(ids.at(-1), true)) {
        ids.push(...page)
        if (page.length < WireLimits.leaseRenewalsMax) return { leases: ids.map((id) => ({ ID: BigInt(id) })) }
      }
    })
  )
]

const secondsOf = (millis: number): bigint => BigInt(Math.ceil(millis / 1000))

/** The requests that have arrived together are renewed together. A lease that does not exist has the time 0. */
const keepAlive = (gateway: Gateway, call: Call, leases: Leases): Effect.Effect<void, Fault> =>
  Stream.runForEachArray(
    call.requests!,
    Effect.fnUntraced(function*(messages) {
      for (const some of Array.chunksOf(messages, WireLimits.leaseRenewalsMax)) {
        const requests = yield* Effect.forEach(some, (bytes) => decode(leaseKeepAlive.input, bytes))
        // As in etcd, the lease has existed at this revision if it is renewed.
        const revision = yield* gateway.revision
        const ids = requests.filter(({ ID }) => ID !== 0n).map(({ ID }) => LeaseId.normal(ID))
        const times = (yield* leases.renew(ids)).values()
        for (const { ID } of requests) {
          const TTL = ID === 0n ? 0n : secondsOf(times.next().value!)
          yield* call.send(yield* gateway.encode(leaseKeepAlive.output, { ID, TTL, revision }))
        }
      }
    })
  )

/** Go's client then renews at another member, and does not lose a part of its time at this one. */
const failWhenCutOff = ({ backend }: Gateway): Effect.Effect<never, Fault> =>
  Effect.andThen(backend.untilCutOff ?? Effect.never, Effect.fail(Errors.noLeader))

const keysOf = Effect.fnUntraced(function*(leases: Leases, id: LeaseId.LeaseId, first: Admin.LeaseView, call: Call) {
  const keys: Array<Uint8Array> = []
  let page: Admin.LeaseView | undefined = first
  while (page !== undefined) {
    for (const key of page.keys) keys.push(key)
    if (!page.more) break
    if (!call.reserve(WireLimits.leaseKeysBytes)) return yield* Effect.fail(Status.noMemory)
    page = Option.getOrUndefined(yield* leases.look(id, keys.at(-1)!))
  }
  return keys
})
