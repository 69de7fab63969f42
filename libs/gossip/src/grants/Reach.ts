/**
 * The grants to which a chain leads from the root at one time, whatever the key. Only these are stored and passed to
 * other members. The result depends on the set of rules, not on their order.
 *
 * A revocation removes a grant if its issuer is on every way to that grant: a dominator, found by iteration (Allen,
 * "Control Flow Analysis", 1970). If it is only on some ways, the grant stays, and `Chain` avoids these ways.
 */
import type { Hash } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import type { Revoked } from "./Chain.ts"
import type { Grant } from "./Rule.ts"

export interface Rules extends Revoked {
  readonly issuedBy: (entity: Hash) => Iterable<Grant>
}

interface Issuer {
  /** The grants on the shortest way to it. */
  readonly depth: number
  /** The entities on every way to it, itself included. */
  readonly dominators: ReadonlyArray<Hash>
}

/** Mutable. It only grows: after a revocation or an expiry, make a new one. */
export class Reach {
  readonly grants: Set<Grant> = new Set()
  /** The first expiry among `grants`. */
  until = Infinity
  readonly time: number
  private readonly rules: Rules
  private readonly issuers = new Map<Hash, Issuer>()

  constructor(root: Hash, rules: Rules, time: number) {
    this.rules = rules
    this.time = time
    this.issuers.set(root, { depth: 0, dominators: [root] })
    this.extend(rules.issuedBy(root))
  }

  /** Undefined if the entity may not issue anything. */
  depthOf(entity: Hash): number | undefined {
    return this.issuers.get(entity)?.depth
  }

  dominatorsOf(entity: Hash): ReadonlyArray<Hash> {
    return this.issuers.get(entity)?.dominators ?? []
  }

  isRevoked(grant: Grant): boolean {
    return this.dominatorsOf(grant.issuer.id).some((id) => this.rules.isRevokedBy(grant, id))
  }

  /** Returns the grants that were added: among these, and behind them. */
  extend(grants: Iterable<Grant>): Array<Grant> {
    const added: Array<Grant> = []
    const waiting = [...grants]
    for (const grant of waiting) {
      const from = this.issuers.get(grant.issuer.id)
      if (from === undefined || grant.expiry <= this.time || this.isRevoked(grant)) continue
      if (!this.grants.has(grant)) added.push(grant)
      this.grants.add(grant)
      this.until = Math.min(this.until, grant.expiry)
      if (!grant.mayPassOn || !this.improve(grant.holder.id, from)) continue
      for (const next of this.rules.issuedBy(grant.holder.id)) waiting.push(next)
    }
    return added
  }

  /** Notes a way to the holder. False if it changes nothing. */
  private improve(holder: Hash, from: Issuer): boolean {
    if (from.depth + 1 >= Limits.chainGrantsMax) return false
    const known = this.issuers.get(holder)
    const depth = Math.min(from.depth + 1, known?.depth ?? Infinity)
    const dominators = known?.dominators.filter((id) => id === holder || from.dominators.includes(id)) ??
      from.dominators.concat(holder)
    this.issuers.set(holder, { depth, dominators })
    return depth !== known?.depth || dominators.length !== known.dominators.length
  }
}
