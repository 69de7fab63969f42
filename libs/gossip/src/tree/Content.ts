/** What a member keeps in memory: its rules, the version of each key, and the digests of both. Values stay on disk. */
import type { Storage } from "@dkv/storage"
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
import * as Rows from "./Rows.ts"

export interface Digests {
  readonly rules: Hash
  readonly values: Hash
}

export const areEqual = (one: Digests, other: Digests): boolean =>
  one.rules === other.rules && one.values === other.values

export interface ValueEntry extends Entry, Value.Version {
  readonly signer: Hash
}

export interface RuleEntry extends Entry {
  readonly rule: Rule
}

/** What is changed in memory, and not yet in the storage. Mutable. */
export class Draft {
  readonly writes: Array<Storage.Write> = []
  /** The keys that readers see changed. */
  readonly keys: Array<string> = []
}

export const denied = ({ key, signer }: Pick<Value.Body, "key" | "signer">): Refusal =>
  refusal("Denied", `${shortId(signer)} may not write ${key}: no valid chain of grants leads to it. Ask for a grant`)

/** Mutable. Only the `Committer` changes it. */
export class Content {
  readonly authority: Authority
  /** The active rules, by their id in hexadecimal. */
  readonly rules: DigestTree<RuleEntry> = new DigestTree()
  /** The active values and tombstones. */
  readonly values: DigestTree<ValueEntry> = new DigestTree()
  private readonly hidden = new Map<string, ValueEntry>()
  private changeCount = 0

  constructor(authority: Authority) {
    this.authority = authority
  }

  digests(): Digests {
    return { rules: this.rules.digest(), values: this.values.digest() }
  }

  /** The time for a new value of the key. */
  nextTime(key: string, now: number): number {
    const stored = this.values.entries.get(key) ?? this.hidden.get(key)
    return this.authority.earliestTime(key, Math.max(now, (stored?.time ?? 0) + 1))
  }

  has(key: string, hash: Hash): boolean {
    return this.values.entries.get(key)?.hash === hash
  }

  /** Why a value is refused, apart from its chain and its signature. */
  objection({ key, time }: Value.Body, hash: Hash, now: number): Refusal | undefined {
    const stored = this.values.entries.get(key)
    if (stored !== undefined && Value.isNewer(stored, { time, hash })) {
      return refusal("Outdated", `${key} has a newer value: sign again with a later time`)
    }
    if (this.authority.earliestTime(key, time) > time) {
      return refusal("Outdated", `the value is older than a cut-off for ${key}: sign again with a later time`)
    }
    if (stored === undefined && this.values.entries.size >= Limits.keysMax) {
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
    this.show({ name: value.key, hash, time: value.time, signer: this.authority.signerOf(chain).id })
    draft.writes.push(...Rows.putValue(value))
    draft.keys.push(value.key)
    if (this.values.entries.size + this.hidden.size > Limits.keysMax) {
      this.remove(this.hidden.keys().next().value!, draft)
    }
    return undefined
  }

  /** Takes a value from the storage. */
  load(head: Value.Head, now: number, draft: Draft): void {
    this.review({ name: head.key, hash: Value.hashOf(head), time: head.time, signer: head.signer }, now, draft)
  }

  /** Applies new rules, and the time, to the digest of the rules and to all values. */
  settle(now: number, draft: Draft): Effect.Effect<void> {
    const { added, gainers, losers, removed, rules } = this.authority.settle(now)
    for (const rule of added) draft.writes.push(Rows.putRule(rule))
    for (const rule of removed) draft.writes.push(Rows.deleteRule(rule))
    const cutTime = added.reduce((time, rule) => rule._tag === "CutOff" ? Math.max(time, rule.time) : time, 0)
    const hasLoss = losers.size > 0 || cutTime > 0
    const mayLose = (entry: ValueEntry): boolean => entry.time < cutTime || losers.has(entry.signer)
    return Effect.all([
      Pace.forEach(rules, (rule) => {
        if (this.authority.isActive(rule)) this.rules.set({ name: hex(rule.id), hash: rule.id, rule })
        else this.rules.delete(hex(rule.id))
        this.countChange()
      }),
      Pace.forEach(hasLoss || gainers.size > 0 ? this.hidden.values() : [], (entry) => {
        if (mayLose(entry) || gainers.has(entry.signer)) this.review(entry, now, draft)
      }),
      Pace.forEach(hasLoss ? this.values.entries.values() : [], (entry) => {
        if (mayLose(entry)) this.review(entry, now, draft)
      })
    ], { discard: true })
  }

  private review(entry: ValueEntry, now: number, draft: Draft): void {
    const { name: key, signer, time } = entry
    const standing = this.authority.standingOf({ key, signer, time }, now)
    const wasActive = this.values.entries.has(key)
    if (wasActive !== (standing === "active")) draft.keys.push(key)
    if (standing === "active") return wasActive ? undefined : this.show(entry)
    this.values.delete(key)
    this.countChange()
    if (standing === "hidden") this.hidden.set(key, entry)
    else this.remove(key, draft)
  }

  private remove(key: string, draft: Draft): void {
    this.hidden.delete(key)
    draft.writes.push(...Rows.deleteValue(key))
  }

  private show(entry: ValueEntry): void {
    this.hidden.delete(entry.name)
    this.values.set(entry)
    this.countChange()
  }

  /** Hashes now and then. After very many changes, hashing them all at once would block the process. */
  private countChange(): void {
    if (++this.changeCount % Limits.pageRows === 0) this.digests()
  }
}
