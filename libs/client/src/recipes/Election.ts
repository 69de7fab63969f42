/**
 * One leader among many candidates. The first candidate leads until it resigns or its lease ends, and then the next in
 * the queue. What holds for locks holds here, too: see `Lock` about the `token`.
 *
 * **Example** (Lead, or wait for that)
 *
 * ```ts
 * import { Election } from "dkv/client"
 * import { Effect } from "effect"
 *
 * const lead = Election.withLeadership("scheduler", "10.0.0.7:8080", (leader) =>
 *   Effect.gen(function*() {
 *     yield* Effect.log(`leading with token ${leader.token}`)
 *     yield* Effect.never // the work of the leader
 *   })
 * )
 * ```
 */
import { LockKeys } from "@dkv/protocol"
import { Effect, Exit, Option, Scope, Stream } from "effect"
import * as KeyText from "../arguments/KeyText.ts"
import { Client } from "../Client.ts"
import type { KeyValue } from "../Client.ts"
import type { ClientError } from "../ClientError.ts"
import { LeaseLost } from "./Lease.ts"
import type { Bytes } from "../keys/Range.ts"
import * as Transaction from "../keys/Transaction.ts"
import * as LockQueue from "./LockQueue.ts"

export type Options = LockQueue.Options

export interface Leader extends LockQueue.Held {
  /** Changes the value that the others see. Fails with `LeaseLost` if another candidate leads. */
  readonly proclaim: (value: Bytes) => Effect.Effect<void, ClientError | LeaseLost>
  /** Ends the leadership before the scope closes. */
  readonly resign: Effect.Effect<void>
}

/**
 * Waits until this candidate is elected. It leads until the scope closes, and the others see `value`, such as its
 * address.
 */
export const campaign = Effect.fnUntraced(function*(
  name: string,
  value: Bytes,
  options: Options = {}
): Effect.fn.Return<Leader, ClientError | LeaseLost, Client | Scope.Scope> {
  return leaderOf(yield* Client, name, yield* LockQueue.takeApart(name, value, options))
})

/** The same, but returns none at once if another candidate leads. Fails with `Unavailable` if the cluster does not answer. */
export const tryCampaign = Effect.fnUntraced(function*(
  name: string,
  value: Bytes,
  options: Options = {}
): Effect.fn.Return<Option.Option<Leader>, ClientError | LeaseLost, Client | Scope.Scope> {
  const client = yield* Client
  return Option.map(yield* LockQueue.tryTake(name, value, options), (taken) => leaderOf(client, name, taken))
})

const leaderOf = (
  client: Client["Service"],
  name: string,
  [holder, scope]: readonly [LockQueue.Held, Scope.Closeable]
): Leader => {
  const proclaim = Effect.fnUntraced(function*(value: Bytes) {
    const { succeeded } = yield* client.transact({
      if: [holder.isHeld],
      then: { put: Transaction.put(holder.key, value, { lease: holder.lease }) }
    })
    if (!succeeded) return yield* new LeaseLost({ message: `the leadership of ${name} is lost` })
  })
  return { ...holder, proclaim, resign: Scope.close(scope, Exit.void) }
}

/** Runs an effect while this candidate leads, and interrupts it when the leadership is lost. */
export const withLeadership = <A, E, R>(
  name: string,
  value: Bytes,
  use: Effect.Effect<A, E, R> | ((leader: Leader) => Effect.Effect<A, E, R>),
  options: Options = {}
): Effect.Effect<A, E | ClientError | LeaseLost, Exclude<R, Scope.Scope> | Client> =>
  Effect.scoped(Effect.flatMap(
    campaign(name, value, options),
    (leader) => leader.whileHeld(typeof use === "function" ? use(leader) : use)
  ))

/** The present leader with its value. None if no candidate leads. */
export const leader = (name: string): Effect.Effect<Option.Option<KeyValue>, ClientError, Client> =>
  Effect.gen(function*() {
    const client = yield* Client
    const prefix = LockKeys.prefixOf(name)
    const read = (search: LockKeys.Search) => client.page({ prefix, ...search })
    const { place, revision } = yield* LockKeys.find(KeyText.bytesOf(prefix).length, "first", read)
    return place === undefined ? Option.none() : yield* client.get(place.key, { revision })
  })

/** The present leader, and again whenever it changes or proclaims another value. */
export const observe = (name: string): Stream.Stream<Option.Option<KeyValue>, ClientError, Client> =>
  Stream.unwrap(Effect.map(Client, (client) =>
    client.follow({ prefix: LockKeys.prefixOf(name) }).pipe(
      Stream.map((keys) =>
        Option.fromUndefinedOr(
          [...keys.values()].filter((kv) => LockQueue.isPlace(name, kv)).reduce<KeyValue | undefined>(older, undefined)
        )
      ),
      Stream.changesWith((before, after) => revisionOf(before) === revisionOf(after))
    )))

const older = (one: KeyValue | undefined, other: KeyValue): KeyValue =>
  one === undefined || other.createRevision < one.createRevision ? other : one

/** The last change of the leader's key; 0 without a leader. */
const revisionOf = (leader: Option.Option<KeyValue>): number => Option.isNone(leader) ? 0 : leader.value.modRevision
