/** Lists leases with their keys, and the locks that those keys belong to. The store has no list of locks, but each place has a lease. */
import { Bytes, LockKeys, Limits as WireLimits } from "@dkv/protocol"
import type { Admin, Operation } from "@dkv/protocol"
import { Effect, Option } from "effect"
import type { Calls } from "../backend/Backend.ts"
import type { Queue } from "../backend/locks/LockQueues.ts"
import type { BackendError } from "../BackendError.ts"
import * as Limits from "../Limits.ts"

type Read<A> = Effect.Effect<A, BackendError>

export interface Lease {
  readonly id: Operation.LeaseId
  readonly view: Admin.LeaseView
}

export interface Lock extends Queue {
  readonly name: Uint8Array
}

/** The leases with their first keys. One that has ended, or has got a key that the caller may not read, is left out. */
export const leases = (calls: Calls, ids: ReadonlyArray<Operation.LeaseId>): Read<ReadonlyArray<Lease>> => {
  const { look } = calls.leases
  const of = (id: Operation.LeaseId) =>
    ifAllowed(Effect.map(
      look(id, Bytes.empty, Limits.listedKeysBytes),
      (found) => Option.toArray(found).map((view) => ({ id, view }))
    ))
  return Effect.map(Effect.forEach(ids, of, { concurrency: Limits.listedLeasesAtOnce }), (all) => all.flat())
}

/** The lock with this name, unless it is free. */
export const lock = (calls: Calls, name: Uint8Array): Read<ReadonlyArray<Lock>> =>
  Effect.map(calls.locks.queue(name), (queue) => queue.places.length === 0 ? [] : [{ name, ...queue }])

/** The locks in which the leases above `after` have a place, by name. `next` is the last of these leases, if more follow. */
export const locks = Effect.fnUntraced(function*(
  calls: Calls,
  after: Operation.LeaseId | undefined
): Effect.fn.Return<{ readonly locks: ReadonlyArray<Lock>; readonly next: Operation.LeaseId | undefined },
  BackendError>
{
  const all = yield* calls.leases.list(after, true)
  let last = all.slice(0, Limits.lockListLeasesMax).at(-1)
  const names = new Map<string, Uint8Array>()
  for (const { id, view } of yield* leases(calls, all.slice(0, Limits.lockListLeasesMax))) {
    for (const name of view.keys.flatMap((key) => LockKeys.nameOf(key, id) ?? [])) {
      names.set(Buffer.from(name).toString("latin1"), name)
    }
    if (names.size < Limits.lockListLocksMax) continue
    last = id
    break
  }
  const found = yield* Effect.forEach(
    [...names.keys()].sort(),
    (name) => ifAllowed(lock(calls, names.get(name)!)),
    { concurrency: Limits.listedLocksAtOnce }
  )
  const isEnd = last === all.at(-1) && all.length < WireLimits.leaseRenewalsMax
  return { locks: found.flat(), next: isEnd ? undefined : last }
})

const ifAllowed = <A>(read: Read<ReadonlyArray<A>>): Read<ReadonlyArray<A>> =>
  Effect.catchIf(read, ({ reason }) => reason === "PermissionDenied", () => Effect.succeed([]))
