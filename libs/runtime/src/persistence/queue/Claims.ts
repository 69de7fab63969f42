/**
 * Moves elements between the queue and its workers. A claim is a key below the lease of its worker. Each outcome has the condition
 * that this key is still there, so a worker whose elements have returned changes nothing.
 */
import { Client, type ClientError, Lease, Transaction } from "@dkv/client"
import { Effect, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import * as Records from "@dkv/shards/storage/Records"
import * as Keys from "./Keys.ts"

export interface Claim {
  readonly lease: number
  readonly place: Keys.Place
  /** The mod revision of the key with which the element waited. It tells two claims of one place apart. */
  readonly revision: number
}

/** Repeats a step until it succeeds. */
export type Repeat = <A>(step: Effect.Effect<A, ClientError>) => Effect.Effect<A>

/** Makes a lease a worker of the queue. */
export const register = ({ client, keys }: Keys.Queue, lease: number): Effect.Effect<unknown, ClientError> =>
  client.transact({
    then: { worker: Transaction.put(keys.worker(lease), ""), alive: Transaction.put(keys.alive(lease), "", { lease }) }
  })

/** Returns the claims that no other worker has made first. */
export const make = Effect.fnUntraced(function*(
  { client, keys }: Keys.Queue,
  lease: number,
  claims: ReadonlyArray<Claim>,
  repeat: Repeat
): Effect.fn.Return<ReadonlyArray<Claim>, ClientError | Lease.LeaseLost> {
  const steps = claims.map((claim) =>
    Transaction.nested({
      if: [Transaction.modRevision(keys.waiting(claim.place), "=", claim.revision)],
      then: {
        left: Transaction.remove(keys.waiting(claim.place)),
        taken: Transaction.put(keys.taken(lease, claim.place), String(claim.revision))
      },
      else: { earlier: Transaction.nested({ if: [holds(keys, claim)] }) }
    })
  )
  const attempt = client.transact({ if: [Transaction.exists(keys.alive(lease))], then: stepsOf(steps) })
  // A claim that its worker does not know of would stay as long as the lease.
  const outcome = yield* Effect.catchIf(
    attempt,
    ({ reason }) => reason === "Unknown",
    () => repeat(attempt)
  )
  if (!outcome.succeeded) return yield* new Lease.LeaseLost({ message: `lease ${lease} has ended` })
  return claims.filter((_, at) => {
    const result = outcome.results[at]!
    return result.succeeded || result.results.earlier.succeeded
  })
})

/** The writes for what has become of a claimed element. */
export type Outcome = Readonly<Record<string, Transaction.Step<unknown>>>

/** The element waits again. */
export const returned = (keys: Keys.Keys, place: Keys.Place): Outcome => ({
  waiting: Transaction.put(keys.waiting(place), "")
})

/** An id that the queue has made is never offered again, so nothing remains of its completed element. */
export const ended = (keys: Keys.Keys, { id }: Keys.Place, element: Keys.Element, end: Keys.End): Outcome => {
  if (end.state === "completed" && !element.isCustomId) return { removed: Transaction.remove(keys.element(id)) }
  const value = end.state === "failed" ? element.value : undefined
  return {
    element: Transaction.put(keys.element(id), Records.encode({ ...element, value, end } satisfies Keys.Element)),
    listed: Transaction.put(keys.ended(id, end), "")
  }
}

/** Ends a claim. Returns false if it has ended before. */
export const settle = (
  { client, keys }: Keys.Queue,
  claim: Claim,
  outcome: Outcome
): Effect.Effect<boolean, ClientError> =>
  Effect.map(
    client.transact({
      if: [holds(keys, claim)],
      then: { ...outcome, claim: Transaction.remove(keys.taken(claim.lease, claim.place)) }
    }),
    ({ succeeded }) => succeeded
  )

/** Watches the workers of a queue, and returns the elements of each one whose lease has ended. Their attempts count. */
export const recover = (queue: Keys.Queue): Effect.Effect<void, ClientError> =>
  Stream.runForEach(queue.client.follow({ prefix: queue.keys.workers }), (workers) => {
    const leases = [...workers.keys()].map((key) => Number(key.slice(queue.keys.workers.length)))
    const dead = leases.filter((lease) => lease > 0 && !workers.has(queue.keys.alive(lease)))
    return Effect.forEach(dead, (lease) => recoverWorker(queue, lease), { discard: true })
  })

const recoverWorker = (queue: Keys.Queue, lease: number): Effect.Effect<unknown, ClientError> => {
  const { client, keys } = queue
  const prefix = keys.allTaken(lease)
  const recoverOne = ({ key, value }: Client.KeyValue) => {
    const place = Keys.placeOf(Client.keyText(key).slice(prefix.length))
    if (place === undefined) return Effect.void
    const claim = { lease, place, revision: Number(Client.text(value)) }
    return Effect.asVoid(settle(queue, claim, returned(keys, { ...place, attempts: place.attempts + 1 })))
  }
  return client.stream({ prefix }).pipe(
    Stream.mapEffect(recoverOne, { concurrency: Limits.batchMax, unordered: true }),
    Stream.runDrain,
    Effect.andThen(client.delete(keys.worker(lease)))
  )
}

const holds = (keys: Keys.Keys, { lease, place, revision }: Claim): Transaction.Condition =>
  Transaction.value(keys.taken(lease, place), "=", String(revision))
