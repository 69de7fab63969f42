/**
 * Decides from the rules of a member who may write what. It does no input or output, and trusts that signatures were
 * verified.
 *
 * A rule or a value is *active* while a chain leads to it. Only then is it visible, part of a digest, and sent to other
 * members. What an expiry or a revocation has ended is *hidden*: it stays on disk for a while, because the grant that
 * replaces the old one may still be on its way. All else is *void*, and is removed.
 */
import type { Hash } from "../Bytes.ts"
import { type Refusal, refusal } from "../GossipError.ts"
import * as Limits from "../Limits.ts"
import * as Chain from "./Chain.ts"
import { type PublicKey, shortId } from "./Entity.ts"
import * as Pattern from "./Pattern.ts"
import { Reach } from "./Reach.ts"
import type { CutOff, Grant, Revocation, Rule } from "./Rule.ts"
import { RuleSet } from "./RuleSet.ts"
import type { Body } from "./Value.ts"

export type Standing = "active" | "hidden" | "void"

export type Written = Pick<Body, "key" | "signer" | "time">

/** What has changed since the last `settle`. Mutable. */
export class Changes {
  readonly added: Array<Rule> = []
  readonly removed: Array<Rule> = []
  /** Rules that may have become active, or ceased to be. */
  readonly rules: Set<Rule> = new Set()
  /** Signers whose values may have lost a chain, and whose hidden values may have got one. */
  readonly losers: Set<Hash> = new Set()
  readonly gainers: Set<Hash> = new Set()
}

export const ahead = (time: number, now: number): Refusal | undefined =>
  time <= now + Limits.aheadMillisMax ? undefined : refusal(
    "Ahead",
    `its time is ${Math.ceil((time - now) / 1000)} s ahead of the member's clock, and the limit is ` +
      `${Limits.aheadMillisMax / 1000} s: check the clocks of both machines`
  )

/** Mutable. */
export class Authority {
  readonly root: PublicKey
  readonly rules: RuleSet = new RuleSet()
  private active: Reach
  /** Reaches the hidden grants too. */
  private kept: Reach
  private latestIssue = 0
  private hasNewRevocation = false
  private changes = new Changes()

  constructor(root: PublicKey, stored: Iterable<Rule>, now: number) {
    this.root = root
    for (const rule of stored) this.insert(rule)
    this.active = new Reach(root.id, this.rules, now)
    this.kept = this.keptAt(now)
    this.removeUnreached()
  }

  /** `offered` are grants that are not stored. */
  chainFor(signer: Hash, key: string, now: number, offered?: ReadonlyArray<Grant>): Chain.Chain | undefined {
    if (signer === this.root.id) return []
    return Chain.find(this.rules.graphTo(signer, offered), this.rules, { root: this.root.id, signer, key, now })
  }

  /** The chain of an active value. */
  proofOf({ key, signer, time }: Written, now: number): Chain.Chain | undefined {
    return this.earliestTime(key, time) > time ? undefined : this.chainFor(signer, key, now)
  }

  signerOf(chain: Chain.Chain): PublicKey {
    return chain.at(-1)?.holder ?? this.root
  }

  standingOf({ key, signer, time }: Written, now: number): Standing {
    if (this.earliestTime(key, time) > time) return "void"
    if (this.chainFor(signer, key, now) !== undefined) return "active"
    const question = { root: this.root.id, signer, key, now: this.kept.time }
    return Chain.find(this.rules.graphTo(signer), this.kept.rules, question) === undefined ? "void" : "hidden"
  }

  /** The first time from `time` on that no cut-off forbids for the key. */
  earliestTime(key: string, time: number): number {
    let earliest = time
    for (const cut of this.rules.cutOffs) {
      if (cut.time > earliest && Pattern.matches(cut.pattern, key)) earliest = cut.time
    }
    return earliest
  }

  /** Whether the rule would end a value that is active. */
  wouldEnd(rule: Revocation | CutOff, { key, signer, time }: Written, now: number): boolean {
    if (rule._tag === "CutOff") return time < rule.time && Pattern.matches(rule.pattern, key)
    const revoked: Chain.Revoked = {
      hasRevoked: (id) => id === rule.issuer.id || this.rules.hasRevoked(id),
      isRevokedBy: (grant, id) =>
        (grant.id === rule.grant && id === rule.issuer.id) || this.rules.isRevokedBy(grant, id)
    }
    return Chain.find(this.rules.graphTo(signer), revoked, { root: this.root.id, signer, key, now }) === undefined
  }

  isActive({ id }: Rule): boolean {
    const rule = this.rules.byId.get(id)
    return rule?._tag === "Grant" ? this.active.grants.has(rule) : rule !== undefined && this.mayIssue(rule.issuer.id)
  }

  /** Whether its issuer is on a chain to the grant. If not, a revocation has no effect. */
  isOnChain({ granter, issuer }: Revocation): boolean {
    if (issuer.id === this.root.id || issuer.id === granter) return true
    return this.rules.graphTo(granter).has(issuer.id) && !this.kept.dominatorsOf(issuer.id).includes(granter)
  }

  mayIssue(entity: Hash): boolean {
    return this.active.depthOf(entity) !== undefined
  }

  /** In this order, another member gets each rule after those that it depends on, and a revocation before its grant. */
  rankOf(rule: Rule): number {
    return 2 * (this.active.depthOf(rule.issuer.id) ?? Limits.chainGrantsMax) + (rule._tag === "Grant" ? 1 : 0)
  }

  /** Why a rule is refused. With `isLinked`, its issuer is assumed to hold a grant that may be passed on. */
  objection(rule: Rule, now: number, isLinked = false): Refusal | undefined {
    const isOfRoot = rule.issuer.id === this.root.id
    if (rule._tag === "CutOff") {
      return isOfRoot ? this.cutOffObjection(rule, now) : refusal("Denied", "only the root can sign a cut-off")
    }
    if (!isLinked && !this.mayIssue(rule.issuer.id)) {
      return refusal(
        "Denied",
        `the issuer ${shortId(rule.issuer.id)} is not the root, and has no grant that it may pass on within a chain ` +
          `of ${Limits.chainGrantsMax}: sign with another key`
      )
    }
    const isRescue = isOfRoot && rule._tag === "Revocation"
    if (this.rules.byId.size >= Limits.rulesMax * (isRescue ? 2 : 1)) {
      return refusal(
        "Full",
        `the limit of ${Limits.rulesMax} grants and revocations is reached: let the root revoke an issuer of many`
      )
    }
    if (rule._tag === "Revocation") return undefined
    if (rule.expiry <= now) return refusal("Denied", "the grant has expired: issue a new one")
    if (this.active.isRevoked(rule)) return refusal("Denied", "the grant was revoked: issue a new one")
    return ahead(rule.time, now)
  }

  /** Adds a verified rule, or returns why not. It counts for `chainFor` at once. */
  add(rule: Rule, now: number): Refusal | undefined {
    if (this.isActive(rule)) return undefined
    const refused = this.objection(rule, now)
    if (refused !== undefined || this.rules.byId.has(rule.id)) return refused
    const replaced = rule._tag === "CutOff" ? this.cutOffFor(rule.pattern) : undefined
    if (replaced !== undefined) this.remove(replaced)
    this.insert(rule)
    this.changes.added.push(rule)
    if (rule._tag === "Grant") {
      this.kept.extend([rule])
      for (const grant of this.active.extend([rule])) this.note(grant, this.changes.gainers)
    } else if (rule._tag === "Revocation" && this.rules.byId.has(rule.grant)) {
      this.hasNewRevocation = true
      this.changes.losers.add(rule.holder)
    }
    return undefined
  }

  /** Whether a grant has expired since the last `settle`, the clock was set back, or hidden rules must go. */
  isDue(now: number): boolean {
    return now >= this.active.until || now < this.active.time ||
      this.horizon(now) >= this.kept.time + Limits.purgeMillis ||
      (this.isCrowded() && this.kept.grants.size > this.active.grants.size)
  }

  /** Applies new revocations and the time to the other rules. */
  settle(now: number): Changes {
    const { changes } = this
    const isStale = this.hasNewRevocation || this.isDue(now)
    if (isStale) {
      const before = this.active
      this.active = new Reach(this.root.id, this.rules, now)
      this.kept = this.keptAt(now)
      for (const grant of before.grants.difference(this.active.grants)) this.note(grant, changes.losers)
      for (const grant of this.active.grants.difference(before.grants)) this.note(grant, changes.gainers)
      this.removeUnreached()
    }
    for (const entities of [changes.losers, changes.gainers]) {
      this.rules.addDelegates(entities)
      for (const entity of entities) for (const rule of this.rules.revokedBy(entity)) changes.rules.add(rule)
    }
    this.hasNewRevocation = false
    this.changes = new Changes()
    return changes
  }

  /** What ended before this time is void. A signed time must confirm the clock, so a wrong clock destroys nothing. */
  private horizon(now: number): number {
    return Math.min(now, this.latestIssue) - Limits.hiddenMillis
  }

  private isCrowded(): boolean {
    return this.rules.byId.size >= Limits.crowdedRules
  }

  private keptAt(now: number): Reach {
    return this.isCrowded()
      ? new Reach(this.root.id, this.rules, now)
      : new Reach(this.root.id, this.rules.asOf(this.horizon(now)), this.horizon(now))
  }

  /** The revocations of a former issuer stay while there is room, because it may get a new grant. */
  private removeUnreached(): void {
    const stored = [...this.rules.byId.values()]
    for (const rule of stored) if (rule._tag === "Grant" && !this.kept.grants.has(rule)) this.remove(rule)
    if (!this.isCrowded()) return
    for (const rule of stored) {
      if (rule._tag === "Revocation" && this.kept.depthOf(rule.issuer.id) === undefined) this.remove(rule)
    }
  }

  private cutOffObjection(rule: CutOff, now: number): Refusal | undefined {
    const former = this.cutOffFor(rule.pattern)
    if (former !== undefined && former.time > rule.time) return refusal("Outdated", "the pattern has a later cut-off")
    return former === undefined && this.rules.cutOffs.size >= Limits.cutOffsMax
      ? refusal("Full", `the limit of ${Limits.cutOffsMax} patterns with a cut-off is reached: use one of them again`)
      : ahead(rule.time, now)
  }

  private cutOffFor(pattern: string): CutOff | undefined {
    return this.rules.cutOffs.values().find((cut) => cut.pattern === pattern)
  }

  private note(grant: Grant, entities: Set<Hash>): void {
    this.changes.rules.add(grant)
    entities.add(grant.holder.id)
  }

  private insert(rule: Rule): void {
    this.rules.add(rule)
    this.changes.rules.add(rule)
    if (rule._tag === "Grant") this.latestIssue = Math.max(this.latestIssue, rule.time)
  }

  private remove(rule: Rule): void {
    this.rules.delete(rule)
    this.changes.removed.push(rule)
    this.changes.rules.add(rule)
    if (rule._tag === "Grant") this.changes.losers.add(rule.holder.id)
  }
}
