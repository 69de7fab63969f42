/** Writes beyond the limit of a full store (`SpaceLimit` of @dkv/protocol). The runtime of actors needs them to make room. */
import { SpaceLimit } from "@dkv/protocol/internal"
import { Effect, Semaphore } from "effect"
import type { ClientError } from "../ClientError.ts"
import type { Client } from "../Client.ts"
import * as OverdraftField from "../keys/OverdraftField.ts"
import * as Transaction from "../keys/Transaction.ts"

type Service = Client["Service"]

/**
 * The same client. If the store is full, `transact` and `put` try again with so many parts of its overdraft. So the usual write
 * is one that all members know, and a cluster of a lower level only refuses it.
 */
export const allow = (client: Service, parts: number): Service => {
  const orElse = <A>(usual: Effect.Effect<A, ClientError>, beyond: () => Effect.Effect<A, ClientError>) =>
    Effect.catchIf(
      usual,
      ({ detail }) => detail === "NoSpace",
      (refusal) => Effect.flatMap(isKnownTo(client), (is) => is ? beyond() : Effect.fail(refusal))
    )
  const beyond: Service["transact"] = (transaction, options) =>
    client.transact(OverdraftField.set(transaction, parts), options)
  return parts === 0 ? client : {
    ...client,
    transact: (transaction, options) =>
      orElse(client.transact(transaction, options), () => beyond(transaction, options)),
    put: (key, value, options) =>
      orElse(client.put(key, value, options), () =>
        Effect.map(
          beyond({ then: { put: Transaction.put(key, value, options) } }, { timeout: options?.timeout }),
          ({ revision }) => ({ _tag: "Put", revision })
        ))
  }
}

/** By the effect `status`, which the copies of a client share. */
const lookups = new WeakMap<Service["status"], { readonly turn: Semaphore.Semaphore; isKnown: boolean }>()

/** A level never falls, so a thousand refused kills need one call. */
const isKnownTo = ({ status }: Service): Effect.Effect<boolean, ClientError> => {
  const lookup = lookups.get(status) ?? { turn: Semaphore.makeUnsafe(1), isKnown: false }
  lookups.set(status, lookup)
  const look = Effect.map(status, ({ level = 0 }) => lookup.isKnown = level >= SpaceLimit.overdraftLevel)
  return lookup.turn.withPermit(Effect.suspend(() => lookup.isKnown ? Effect.succeed(true) : look))
}
