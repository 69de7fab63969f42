/**
 * The leases of etcd in dkv, with the same ids and full times. The mirror renews each one until it has ended in etcd and the
 * deletes of its keys are copied. So keys leave dkv only by changes of etcd, also while etcd does not answer.
 */
import { Transaction } from "@dkv/client"
import { Limits as WireLimits, Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import * as Limits from "../Limits.ts"
import type { Change } from "./Entry.ts"
import { fromDkv, type MirrorError } from "./Errors.ts"
import type { Source } from "./Source.ts"
import type { Target } from "./Target.ts"

/** Mutable: a lease that dkv has. */
interface Held {
  readonly ttlMillis: number
  renewAt: number
  /** etcd has had the lease with this time. */
  isChecked: boolean
  /** The lease has ended in etcd at this revision or before. */
  endedAt?: number | undefined
}

/** Mutable. Only `keepAlive` may run beside its other effects. */
export class Leases {
  private readonly source: Source
  private readonly target: Target
  private readonly held = new Map<bigint, Held>()

  constructor(source: Source, target: Target) {
    this.source = source
    this.target = target
  }

  get count(): number {
    return this.held.size
  }

  /** Finds the leases that dkv has, and renews them all. */
  readonly load: Effect.Effect<void, MirrorError> = Effect.gen({ self: this }, function*() {
    const ids = (yield* Effect.mapError(this.target.dkv.allLeases(), fromDkv)).map(BigInt)
    const now = yield* Monotonic.now
    const times = yield* this.renew(ids)
    const before = new Map(this.held)
    this.held.clear()
    for (const [at, id] of ids.entries()) {
      const ttlMillis = times[at]!
      const isChecked = before.get(id)?.isChecked === true && before.get(id)?.ttlMillis === ttlMillis
      if (ttlMillis > 0) this.held.set(id, { ttlMillis, renewAt: dueAfter(now, ttlMillis), isChecked })
    }
  })

  /** Grants the leases that these changes need. */
  prepare(changes: ReadonlyArray<Change>): Effect.Effect<void, MirrorError> {
    const ids = new Set(changes.map(({ entry }) => entry?.lease ?? 0n))
    return this.align([...ids].filter((id) => id !== 0n && !this.held.has(id)))
  }

  /** Grants the leases that are new in etcd, also those without keys, and revokes those that have ended. */
  readonly sweep: Effect.Effect<void, MirrorError> = Effect.gen({ self: this }, function*() {
    const { held, source, target } = this
    const listed = new Set(yield* source.leases)
    const added = [...listed].filter((id) => held.get(id)?.isChecked !== true)
    const missing = [...held].flatMap(([id, { endedAt }]) => listed.has(id) || endedAt !== undefined ? [] : [id])
    yield* this.align([...added, ...missing])
    const { isWhole, revision } = target.position
    const over = [...held].flatMap(([id, { endedAt = Infinity }]) => isWhole && endedAt <= revision ? [id] : [])
    yield* this.revoke(over)
  })

  readonly keepAlive: Effect.Effect<never> = Effect.gen({ self: this }, function*() {
    yield* Effect.sleep(Limits.mirrorRenewalMillis)
    const now = yield* Monotonic.now
    const due = [...this.held].filter(([, { renewAt }]) => renewAt <= now)
    const times = yield* this.renew(due.map(([id]) => id))
    for (const [at, [id, lease]] of due.entries()) {
      lease.renewAt = dueAfter(now, lease.ttlMillis)
      if (times[at] === 0 && this.held.get(id) === lease) this.held.delete(id)
    }
  }).pipe(
    Effect.catch(({ message }) => Effect.logWarning(`leases could not be renewed: ${message}`)),
    Effect.forever
  )

  /** Asks etcd for these leases, and makes dkv have them with the same times. */
  private readonly align = Effect.fnUntraced(
    { self: this },
    function*(ids: ReadonlyArray<bigint>): Effect.fn.Return<void, MirrorError> {
      const { held, source, target } = this
      const times = yield* Effect.forEach(ids, source.ttlMillis, { concurrency: Limits.mirrorLeaseConcurrency })
      const endedAt = times.includes(undefined) ? (yield* source.head).revision : undefined
      // An id can be used again, with another time.
      yield* this.revoke(
        ids.filter((id, at) => held.has(id) && (times[at] ?? 0) > 0 && held.get(id)!.ttlMillis !== times[at])
      )
      const now = yield* Monotonic.now
      const leases = ids.map((id, at): readonly [bigint, Held] => {
        const ttlMillis = times[at] ?? held.get(id)?.ttlMillis ?? Limits.mirrorEndedLeaseMillis
        const renewAt = held.get(id)?.renewAt ?? dueAfter(now, ttlMillis)
        const isChecked = times[at] !== undefined
        return [id, { ttlMillis, renewAt, isChecked, endedAt: isChecked ? undefined : endedAt }]
      })
      const grants = leases.flatMap(([id, { ttlMillis }]) => held.has(id) ? [] : [Transaction.grant(id, ttlMillis)])
      yield* target.changeLeases(grants)
      for (const [id, lease] of leases) held.set(id, lease)
    }
  )

  private revoke(ids: ReadonlyArray<bigint>): Effect.Effect<void, MirrorError> {
    return Effect.map(this.target.changeLeases(ids.map((id) => Transaction.revoke(id))), () => {
      for (const id of ids) this.held.delete(id)
    })
  }

  /** Returns the full time of each lease, or 0 if dkv does not have it. The client sends the renewals together. */
  private renew(ids: ReadonlyArray<bigint>): Effect.Effect<ReadonlyArray<number>, MirrorError> {
    const { renewLease } = this.target.dkv
    return Effect.mapError(
      Effect.forEach(ids, (id) => renewLease(id), { concurrency: WireLimits.leaseRenewalsMax }),
      fromDkv
    )
  }
}

const dueAfter = (now: number, ttlMillis: number): number => now + Limits.mirrorRenewalShare * ttlMillis
