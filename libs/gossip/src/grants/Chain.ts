/**
 * The one rule of authorization. A chain is valid for a key and a signer if:
 *
 * 1. the root has issued its first grant, the holder of each grant has issued the next, and the signer holds the last;
 * 2. each grant but the last may be passed on;
 * 3. each grant matches the key, and has not expired;
 * 4. no grant was revoked by its own issuer or by an issuer before it;
 * 5. it has at most 8 grants. The root needs none.
 *
 * The search starts at the root and follows only grants that match the key. So only those who may write the key can
 * make it reach a limit. Signatures are not checked here.
 */
import type { Hash } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import * as Pattern from "./Pattern.ts"
import type { Grant } from "./Rule.ts"

export type Chain = ReadonlyArray<Grant>

/** Grants by the id of their issuer. */
export type Graph = ReadonlyMap<Hash, ReadonlyArray<Grant>>

export interface Revoked {
  readonly isRevokedBy: (grant: Grant, entity: Hash) => boolean
  /** Whether the entity has revoked anything. */
  readonly hasRevoked: (entity: Hash) => boolean
}

export interface Question {
  readonly root: Hash
  readonly signer: Hash
  readonly key: string
  readonly now: number
}

export const noneRevoked: Revoked = { isRevokedBy: () => false, hasRevoked: () => false }

/** The order is fixed, so that all members find the same chain. Grants that last longer come first. */
export const graphOf = (grants: ReadonlyArray<Grant>): Graph =>
  Map.groupBy(
    grants.toSorted((a, b) => a.expiry === b.expiry ? (a.id < b.id ? -1 : 1) : b.expiry - a.expiry),
    (grant) => grant.issuer.id
  )

interface Way {
  readonly to: Hash
  readonly chain: Chain
  /** The entities on it whose revocations count from here on. */
  readonly revokers: ReadonlyArray<Hash>
}

/** Returns a shortest valid chain. */
export const find = (graph: Graph, revoked: Revoked, { key, now, root, signer }: Question): Chain | undefined => {
  if (signer === root) return []
  const ways: Array<Way> = [{ to: root, chain: [], revokers: [root] }]
  const waysTo = new Map<Hash, ReadonlyArray<Way>>()
  const meter: Pattern.Meter = { steps: 0 }
  for (const way of ways) {
    for (const grant of graph.get(way.to) ?? []) {
      if (grant.expiry <= now) continue
      if (way.revokers.some((entity) => revoked.isRevokedBy(grant, entity))) continue
      if (meter.steps > Limits.searchStepsMax) return undefined
      if (!Pattern.matches(grant.pattern, key, meter)) continue
      const to = grant.holder.id
      const chain = [...way.chain, grant]
      if (to === signer) return chain
      if (!grant.mayPassOn || to === root || chain.length === Limits.chainGrantsMax) continue
      const next: Way = { to, chain, revokers: revoked.hasRevoked(to) ? [...way.revokers, to] : way.revokers }
      const known = waysTo.get(to) ?? []
      if (known.length >= Limits.waysMax || known.some((other) => isAsGood(other, next))) continue
      waysTo.set(to, [...known, next])
      ways.push(next)
    }
  }
  return undefined
}

const isAsGood = (earlier: Way, later: Way): boolean => earlier.revokers.every((id) => later.revokers.includes(id))
