/** What a member keeps in memory: its rules, the version of each key, and the digests of both. Values stay on disk. */
import { Monotonic } from "@dkv/base"
import { Effect } from "effect"
import { type Hash, hex } from "../Bytes.ts"
import { type Refusal, refusal } from "../GossipError.ts"
import { ahead, type Authority } from "../grants/Authority.ts"
import { shortId } from "../grants/Entity.ts"
import type { Rule } from "../grants/Rule.ts"
import * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import * as Pace from "../Pace.ts"
import { DigestTree, type Entry } from "./DigestTree.ts"
import type { Draft } from "./Draft.ts"
import * as Rows from "./Rows.ts"
import { entryOf, type ValueEntry, Versions } from "./Versions.ts"

export interface Digests {
  readonly rules: Hash
  readonly values: Hash
}

export const areEqual = (one: Digests, other: Digests): boolean =>
  one.rules === other.rules && one.values === other.values

export interface RuleEntry extends Entry {
  readonly rule: Rule
}

export const denied = ({ key, signer }: Pick<Value.Body, "key" | "signer">): Refusal =>
  refusal("Denied", `${shortId(signer)} may not write ${key}: no valid chain of grants leads to it. Ask for a grant`)

const outdated = (key: string): Refusal => refusal("Outdated", `${key} has a newer value: sign again with a later time`)

/** Mutable. Only the `Committer` changes it. */
export class Content {
  readonly authority: Authority
  /** The active rules, by their id in hexadecimal. */
  readonly rules: DigestTree<RuleEntry> = new DigestTree()
  readonly versions: Versions = new Versions()
  /** The active values and tombstones. */
  readonly values: DigestTree<ValueEntry> = this.versions.active
  /** The running review of values, and what the next one has to look at. */
  private pass: Iterator<string | undefined> | undefined
  private due = { signers: new Set<Hash>(), before: 0 }
  /** Keys whose read did not agree with `values`. The rules may change back before a review reaches them. */
  private readonly readEarly = new Set<string>()

  constructor(authority: Authority) {
    this.authority = authority
  }

  digests(): Digests {
    return { rules: this.rules.digest(), values: this.values.digest() }
  }

  /** The time for a new value of the key. */
  nextTime(key: string, now: number): number {
    return this.authority.earliestTime(key, Math.max(now, ...this.versions.of(key).map(({ time }) => time + 1)))
  }

  has(key: string, hash: Hash): boolean {
    return this.values.entries.get(key)?.hash === hash
  }

  /** Why a value is refused, apart from its chain and its signature. */
  objection({ key, time }: Value.Body, hash: Hash, now: number): Refusal | undefined {
    const stored = this.values.entries.get(key)
    if (stored !== undefined && Value.isNewer(stored, { time, hash })) {
      return outdated(key)
    }
    if (this.authority.earliestTime(key, time) > time) {
      return refusal("Outdated", `the value is older than a cut-off for ${key}: sign again with a later time`)
    }
    if (stored === undefined && !this.hasRoomFor(key)) {
      return refusal("Full", `the limit of ${Limits.keysMax} keys and tombstones is reached: sign a cut-off`)
    }
    return ahead(time, now)
  }

  /** Takes a value with a verified signature, or returns why not. */
  put(value: Value.Value, hash: Hash, now: number, draft: Draft): Refusal | undefined {
    const refused = this.objection(value, hash, now)
    if (refused !== undefined) return refused
    const chain = this.authority.chainFor(value.signer, value.key, now)
    if (chain === undefined) return denied(value)
    // All entries of a signer share the string of its id.
    const entry = entryOf(value, hash, this.authority.signerOf(chain).id)
    draft.values.set(hash, value)
    this.arrange(value.key, now, draft, entry)
    const surplus = this.versions.surplus()
    if (surplus !== undefined) this.change(surplus, [], false, draft)
    return this.has(value.key, hash) ? undefined : outdated(value.key)
  }

  /** Takes a version from the storage: of each key, the main one first. It is hidden until it is reviewed. */
  load(head: Value.Head): void {
    this.versions.set(head.key, [...this.versions.of(head.key), entryOf(head, Value.hashOf(head), head.signer)], false)
    this.due.before = Infinity
  }

  /** Applies new rules and the time to the digest of the rules, and notes which values need a review. */
  settle(now: number, draft: Draft): Effect.Effect<void> {
    return Effect.flatMap(Pace.run(() => this.authority.settle(now)), ({ added, removed, rules, signers }) => {
      for (const rule of added) draft.writes.push(Rows.putRule(rule))
      for (const rule of removed) draft.writes.push(Rows.deleteRule(rule))
      for (const rule of added) if (rule._tag === "CutOff") this.due.before = Math.max(this.due.before, rule.time)
      for (const signer of signers) if (this.versions.hasSigner(signer)) this.due.signers.add(signer)
      return Pace.forEach(rules, (rule) => {
        if (this.authority.isActive(rule)) this.rules.set({ name: hex(rule.id), hash: rule.id, rule })
        else this.rules.delete(hex(rule.id))
      })
    })
  }

  get needsReview(): boolean {
    return this.pass !== undefined || this.due.signers.size > 0 || this.due.before > 0
  }

  /** A read checks the chain itself. If its result differs, the watches of the key are notified after its review. */
  noteRead(key: string, isAuthorized: boolean): void {
    if (isAuthorized !== this.values.entries.has(key)) this.readEarly.add(key)
  }

  get hasEarlyReads(): boolean {
    return this.readEarly.size > 0
  }

  /**
   * Hides, shows and removes values by the present rules, for one slice of time. So a long review holds up neither
   * writes nor the next revocation. Reads do not depend on it.
   */
  review(now: number, draft: Draft): Effect.Effect<void> {
    return Effect.clockWith((clock) =>
      Pace.run(() => {
        const end = Monotonic.millis(clock) + Limits.sliceMillis
        while (this.needsReview && Monotonic.millis(clock) < end) {
          const next = (this.pass ??= this.startPass()).next()
          if (next.done === true) this.pass = undefined
          else if (next.value !== undefined) this.arrange(next.value, now, draft)
        }
        if (this.needsReview) return
        for (const key of this.readEarly) draft.keys.push(key)
        this.readEarly.clear()
      })
    )
  }

  /** Hidden keys make room, but not during a review, which may show them again. */
  private hasRoomFor(key: string): boolean {
    if (!this.needsReview) return this.values.entries.size < Limits.keysMax
    return this.versions.keyCount < Limits.keysMax || this.versions.of(key).length > 0
  }

  private startPass(): Iterator<string | undefined> {
    const { before, signers } = this.due
    this.due = { signers: new Set(), before: 0 }
    return this.versions.all().map(({ name, signer, time }) => time < before || signers.has(signer) ? name : undefined)
  }

  /** Makes the newest authorized version the active one. `added` is known to be authorized. */
  private arrange(key: string, now: number, draft: Draft, added?: ValueEntry): void {
    const { authority } = this
    const all = this.versions.of(key)
    if (added !== undefined && all.length === 0) return this.change(key, [added], true, draft)
    const stored = all.filter(({ time }) => authority.earliestTime(key, time) === time)
    const newest = (added === undefined ? stored : [added, ...stored]).toSorted((a, b) => Value.isNewer(a, b) ? -1 : 1)
      .filter(({ signer }, at, sorted) => sorted.findIndex((other) => other.signer === signer) === at)
    const active = newest.find((entry) => entry === added || authority.chainFor(entry.signer, key, now) !== undefined)
    if (active === undefined) return this.change(key, stored, false, draft)
    const spares = newest.filter((entry) => entry !== active && (entry.isDeleted || Value.isNewer(entry, active)))
    this.change(key, [active, ...this.trimmed(spares, now)], true, draft)
  }

  /**
   * Keeps the newest spare and the newest authorized tombstone, and then those with the shortest chains. So a delegate
   * cannot displace the root's tombstone. `spares` has the newest first.
   */
  private trimmed(spares: ReadonlyArray<ValueEntry>, now: number): ReadonlyArray<ValueEntry> {
    if (spares.length <= Limits.sparesMax) return spares
    const none = Limits.chainGrantsMax + 1
    const ranked = spares.map((entry) => ({
      entry,
      length: this.authority.chainFor(entry.signer, entry.name, now)?.length ?? none
    }))
    const tombstone = ranked.find(({ length }) => length < none)
    const kept = new Set([ranked[0]!, tombstone ?? ranked[0]!, ...ranked.toSorted((a, b) => a.length - b.length)])
    return Array.from(kept.values().take(Limits.sparesMax), ({ entry }) => entry)
  }

  private change(key: string, entries: ReadonlyArray<ValueEntry>, isActive: boolean, draft: Draft): void {
    const wasReadEarly = this.hasEarlyReads && this.readEarly.delete(key)
    if (wasReadEarly || this.values.entries.get(key) !== (isActive ? entries[0] : undefined)) draft.keys.push(key)
    draft.move(key, this.versions.set(key, entries, isActive), entries)
  }
}
