/**
 * Writes the parts of large values. They take many commits, and become visible with the one that stores their reference:
 *
 * 1. The writer puts the _header_ of the value, and a _pin_ on a lease of its own. `removal/ValueSweep.ts` leaves a value that has a pin.
 * 2. It writes the parts that are missing, each on the condition that the pin exists.
 * 3. The commit of the reference has the same condition. So no record ever names a value that a sweep has taken.
 * 4. It revokes the lease. After a crash, the lease ends by itself.
 */
import { Client, ClientError, Lease, Transaction } from "@dkv/client"
import { Effect, type Scope } from "effect"
import { PayloadError } from "@dkv/shards/base/errors/PayloadError"
import * as Limits from "@dkv/shards/base/Limits"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as Changes from "@dkv/shards/storage/Changes"
import { type Commits, lostPin, orPersistenceError, type Pin, Pins } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as SharedSettings from "@dkv/shards/storage/SharedSettings"
import type { Store } from "@dkv/shards/storage/Store"
import type { ClusterError } from "effect/cluster"
import * as Text from "./Text.ts"
import * as Values from "./Values.ts"

/** The value of a header. */
export interface Header {
  readonly address: Address
  readonly bytes: number
}

export interface Uploaded {
  readonly pin: Pin
  /** All parts were there at this revision. */
  readonly revision: number
}

/** Stores a value from `Values.pack`. Its pin lasts as long as the scope. */
export const upload = (
  store: Store,
  run: Address,
  reference: Values.Reference
): Effect.Effect<Uploaded, ClientError, Scope.Scope> =>
  Lease.make({ ttl: Limits.pinMillis }).pipe(
    Effect.provideService(Client.Client, store.client),
    Effect.flatMap(({ id }) => write(store, run, reference, id)),
    RuntimeClock.unskipped
  )

/**
 * Stores these values, and then runs `commit`, which writes their references. Within a transaction, it joins that. A value above the
 * limit is a defect.
 */
export const before = <A, E>(
  { commits, store }: { readonly commits: Commits; readonly store: Store },
  run: Address,
  given: ReadonlyArray<Values.Reference | undefined>,
  commit: Effect.Effect<A, E>
): Effect.Effect<A, E | ClusterError.PersistenceError> => {
  const references = given.filter((one) => one !== undefined).filter((one) => Values.textOf(one) !== undefined)
  return references.length === 0 ? commit : Effect.scoped(Effect.gen(function*() {
    const transaction = yield* Changes.current
    const pins: Array<Pin> = []
    for (const reference of references) {
      const message = Values.excessOf(reference.bytes, `a payload or an event for ${run.entityType}`, "send")
      if (message !== undefined) {
        return yield* Effect.die(new PayloadError({ message, issues: [{ path: [], message }] }))
      }
      // No code runs when a transaction is dropped, so nothing could end the renewal of its lease.
      const stored = transaction === undefined ? upload(store, run, reference) : RuntimeClock.unskipped(
        Effect.flatMap(store.client.grantLease(Limits.handlerPinMillis), ({ id }) => write(store, run, reference, id))
      )
      pins.push((yield* orPersistenceError(commits.whileOwner(stored))).pin)
    }
    if (transaction === undefined) return yield* Effect.provideService(commit, Pins, [...yield* Pins, ...pins])
    for (const { key, revision } of pins) {
      transaction.expected.set(key, revision)
      transaction.removals.push(key)
    }
    return yield* commit
  }))
}

const write = Effect.fnUntraced(function*(
  { client, layout }: Store,
  address: Address,
  reference: Values.Reference,
  lease: number
): Effect.fn.Return<Uploaded, ClientError> {
  const { bytes, hash } = reference
  const [header, prefix] = [layout.large(address, hash), layout.parts(address, hash)]
  const key = `${header}/${lease}`
  const begun = yield* client.transact({
    then: {
      header: Transaction.put(header, Records.encode({ address, bytes } satisfies Header)),
      pin: Transaction.put(key, "", { lease }),
      count: Transaction.count({ prefix }),
      settings: Transaction.get(layout.settings)
    }
  })
  if (!begun.succeeded) return yield* Effect.die("a transaction without conditions has failed")
  if (SharedSettings.layoutIn(begun.results.settings) < SharedSettings.oldestLiveLayout) {
    return yield* olderRunners(bytes)
  }
  const pin = { key, revision: begun.revision }
  const count = Math.ceil(bytes / Limits.partBytes)
  if (begun.results.count === count) return { pin, revision: begun.revision }
  let at = 0
  let { revision } = begun
  for (const part of Text.parts(Values.textOf(reference)!)) {
    const stored = yield* client.transact({
      if: [Transaction.modRevision(key, "=", pin.revision)],
      then: { part: Transaction.put(prefix + String(at++).padStart(4, "0"), part) }
    })
    if (!stored.succeeded) return yield* lostPin()
    revision = stored.revision
  }
  return { pin, revision }
})

/** Such a runner would take the record for one without a value. */
const olderRunners = (bytes: number): ClientError =>
  new ClientError({
    reason: "Refused",
    message: `a value has ${bytes} bytes, and runners of dkv 0.3 take only 1 MiB: finish their upgrade first`
  })
