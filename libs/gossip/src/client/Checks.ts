/** What a client checks in the answers of a member, which it does not trust. */
import { Clock, Effect } from "effect"
import { bufferOf, type Hash } from "../Bytes.ts"
import type { Built, Calls } from "../control/Calls.ts"
import { GossipError } from "../GossipError.ts"
import * as Entity from "../grants/Entity.ts"
import * as Proof from "../grants/Proof.ts"
import * as Rule from "../grants/Rule.ts"
import type { Write } from "../grants/Value.ts"
import * as Limits from "../Limits.ts"

const untrusted = (message: string): GossipError => new GossipError({ reason: "Untrusted", message })

export type GetKey = (calls: Calls["Service"], key: string) => Effect.Effect<Proof.Proven | undefined, GossipError>

/** Reads a key, and verifies its signature and its chain. */
export const getKey = (root: Entity.PublicKey): GetKey => {
  const verified = new Set<Hash>()
  return Effect.fnUntraced(function*(calls, key) {
    const found = yield* calls.getKey(key)
    if (found === undefined) return undefined
    if (verified.size > Limits.cachedSignaturesMax) verified.clear()
    // The member's clock may be behind, and then it still serves what has just expired.
    const now = (yield* Clock.currentTimeMillis) - Limits.aheadMillisMax
    const fault = found.key === key ? Proof.fault(root, found, now, verified) : "it belongs to another key"
    if (fault === undefined) return found
    return yield* untrusted(`the value for ${key} is refused: ${fault}. Check the root key, the clocks and the member`)
  })
}

export const sameRoot = (root: Entity.PublicKey, theirs: Hash): Effect.Effect<void, GossipError> =>
  theirs === root.id ? Effect.void : untrusted(
    `the member has the root ${Entity.shortId(theirs)}, and this client has ${
      Entity.shortId(root.id)
    }: use the same key`
  )

export const signed = (root: Entity.PublicKey, grant: Rule.Grant): Effect.Effect<void, GossipError> =>
  Entity.verify(Rule.claimOf(root, grant))
    ? Effect.void
    : untrusted(`the grant ${Entity.shortId(grant.id)} has a wrong signature: check the root key and the member`)

/** The transaction must be the one that was asked for, with a time near `now`. */
export const built = (asked: Omit<Write, "time">, answer: Built, now: number): Effect.Effect<void, GossipError> => {
  const isSameValue = asked.value === undefined || answer.value === undefined
    ? asked.value === answer.value
    : bufferOf(asked.value).equals(answer.value)
  if (answer.key !== asked.key || !isSameValue) {
    return untrusted("the member offers another key or value to sign: nothing was signed. Use another member")
  }
  const offset = answer.time - now
  return Math.abs(offset) <= Limits.offeredTimeMillisMax ? Effect.void : untrusted(
    `the member offers a time ${Math.round(Math.abs(offset) / 1000)} s ${offset > 0 ? "ahead of" : "behind"} this ` +
      "machine's clock: nothing was signed. Check both clocks, and the time of the key's present value"
  )
}
