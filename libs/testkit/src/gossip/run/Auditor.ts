/** Checks the safety rules on one member: at each write, after each sync and start, and when asked. */
import { type DigestTree, type Hash, Limits, type Replica, type Rule } from "@dkv/gossip"
import { Effect } from "effect"
import { isOlder, type Signed } from "./Ledger.ts"
import type { Node } from "./Node.ts"
import { aheadMillisMax, keys, type Oracle, type Verdict } from "./Oracle.ts"
import { Retention } from "./Retention.ts"
import type { Scene } from "./Scene.ts"

type Tree = Replica.Replica["Service"]

/** Mutable. Its memory outlives the crashes of the member. */
export class Auditor {
  readonly node: Node
  /** All rules that the member has ever synced. */
  readonly rules: Map<Hash, Rule.Rule> = new Map()
  /** All values that it has written for a key, in order. */
  readonly history: Map<string, ReadonlyArray<Signed>> = new Map()
  /** The latest time of a value, grant or cut-off that it has written. */
  latestTime = 0
  /** What its drive may hold for a key: the synced value, and those written since. */
  private readonly held = new Map<string, ReadonlyArray<Signed | undefined>>()
  private readonly verdicts = new Map<Signed, Verdict>()
  private readonly written = new Set<Signed>()
  private readonly retention: Retention
  /** The time by which the member has last decided. Its write and its sync come later. */
  private turnTime = 0
  private readonly scene: Scene
  private readonly contents: Map<string, string>

  /** All auditors share `contents`, which maps each digest to its content. */
  constructor(scene: Scene, node: Node, contents: Map<string, string>) {
    this.scene = scene
    this.node = node
    this.retention = new Retention(scene.ledger)
    this.contents = contents
    node.tasks.push(({ replica }) => Effect.suspend(() => this.follow(replica)))
  }

  /** Judges by the synced rules, and by those that wait for their sync. */
  oracle({ content }: Tree): Oracle {
    const fresh = content.authority.rules.byId.values().filter(({ id }) => !this.rules.has(id))
    return this.scene.ledger.oracle([...this.rules.values(), ...fresh])
  }

  /** Reads keys as a client would, checks the answers, and returns them. */
  look(wanted: ReadonlyArray<string> = keys): ReadonlyArray<Signed | undefined> {
    const { node, scene: { findings, ledger } } = this
    const oracle = this.oracle(node.running!.replica)
    return node.inspect(({ replica }) => replica.values(wanted)).map((found, at) => {
      const shown = found && ledger.original(found)
      if (found !== undefined) findings.check("forged", shown !== undefined, () => `${node.name} shows ${found.key}`)
      if (shown !== undefined) this.checkCounts(shown, oracle, node.time)
      this.checkKept(this.held.get(wanted[at]!) ?? [], shown, oracle, node.time)
      return shown
    })
  }

  private follow(replica: Tree) {
    const { node, scene: { findings, ledger } } = this
    let digests = replica.digests()
    node.drive.onWrite = () => this.onWrite(replica)
    const review = replica.content.review.bind(replica.content)
    replica.content.review = (now, draft) => review(this.turnTime = now, draft)
    this.turnTime = node.startTime
    for (const [id, rule] of replica.content.authority.rules.byId) this.rules.set(id, rule)
    this.onWrite(replica)
    this.onSync(replica)
    this.look()
    return replica.onCommit((outcomes) => {
      const values = outcomes.flatMap(({ added }) => added.values)
      for (const value of values) {
        findings.check("forged", ledger.original(value) !== undefined, () => `${node.name} stores ${value.key}`)
      }
      const before = digests
      digests = replica.digests()
      const hasNewRules = before.rules !== digests.rules || outcomes.some(({ added }) => added.rules.length > 0)
      if (!hasNewRules && values.length === 0 && before.values === digests.values) return
      this.onSync(replica)
      if (node.running !== undefined) this.look(hasNewRules ? keys : values.map(({ key }) => key))
    })
  }

  private onWrite(replica: Tree): void {
    const { node, scene: { findings, ledger } } = this
    const oracle = this.oracle(replica)
    for (const rule of replica.content.authority.rules.byId.values().filter(({ id }) => !this.rules.has(id))) {
      const text = `${node.name} writes ${ledger.describe(rule)}`
      findings.say(text)
      if (rule._tag !== "Revocation") this.checkTime(rule.time, text)
      findings.check("forged", ledger.isGenuine(rule), () => text)
      findings.check("linked", oracle.isLinked(rule), () => text)
    }
    for (const value of this.signed(replica.content.versions.all())) {
      if (!this.written.has(value)) this.checkTime(value.time, `${node.name} writes ${value.label}`)
      this.written.add(value)
    }
    for (const value of this.signed(replica.content.values.entries.values())) {
      const held = this.held.get(value.key) ?? [undefined]
      const former = held.at(-1)
      if (former === value) continue
      findings.say(`${node.name} writes ${value.label}`)
      const stored = this.signed(replica.content.versions.of(value.key))
      if (stored.length > Limits.sparesMax) this.retention.onFull(value.key, stored)
      this.retention.onWrite(value)
      this.checkCounts(value, oracle, this.turnTime)
      this.checkKept(held, value, oracle, this.turnTime)
      if (former?.time === value.time) findings.event("ties between equal times")
      if (former !== undefined && isOlder(value, former)) findings.event("older values in the place of unset ones")
      this.held.set(value.key, [...held, value])
      this.history.set(value.key, [...this.history.get(value.key) ?? [], value])
    }
  }

  private onSync(replica: Tree): void {
    for (const [id, rule] of replica.content.authority.rules.byId) this.rules.set(id, rule)
    const values = this.signed(replica.content.values.entries.values())
    const oracle = this.oracle(replica)
    for (const value of values) {
      this.held.set(value.key, [value])
      this.retention.versions.add(value)
    }
    for (const kept of replica.content.needsReview ? [] : this.retention.versions) {
      const present = values.find(({ key }) => key === kept.key)
      if (present !== kept) this.checkKept([kept], present, oracle, this.turnTime)
    }
    this.checkDigest(replica.digests().values, values.map(({ label }) => label))
    this.checkDigest(replica.digests().rules, [...replica.content.rules.entries.keys()])
  }

  private signed(entries: Iterable<DigestTree.Entry>): ReadonlyArray<Signed> {
    const { findings, ledger } = this.scene
    return [...entries].flatMap(({ hash, name }) => {
      const signed = ledger.find(name, hash)
      findings.check("forged", signed !== undefined, () => `${this.node.name} takes ${name}`)
      return signed ?? []
    })
  }

  private checkTime(time: number, text: string): void {
    this.latestTime = Math.max(this.latestTime, time)
    this.scene.findings.check("ahead", time <= this.turnTime + aheadMillisMax, () => `${text} at ${this.turnTime}`)
  }

  private checkDigest(digest: Hash, items: ReadonlyArray<string>): void {
    const content = items.toSorted().join(", ")
    const other = this.contents.get(digest)
    this.scene.world.mix(digest.charCodeAt(0))
    if (other === undefined) this.contents.set(digest, content)
    else this.scene.findings.check("digests", other === content, () => `one digest for ${content} and for ${other}`)
  }

  private checkCounts(value: Signed, oracle: Oracle, now: number): void {
    const verdict = this.judge(value, oracle, now)
    for (const rule of ["unauthorized", "expired", "revoked", "cutOff"] as const) {
      this.scene.findings.check(rule, verdict !== rule, () => `${this.node.name} has ${value.label}`)
    }
  }

  /** Only a newer value may take the place of one that counts. */
  private checkKept(
    held: ReadonlyArray<Signed | undefined>,
    present: Signed | undefined,
    oracle: Oracle,
    now: number
  ): void {
    const [synced] = held
    if (synced === undefined) return
    const isExplained = held.some((value) =>
      value === undefined || (present !== undefined && !isOlder(present, value)) ||
      this.judge(value, oracle, now) !== "counts"
    )
    this.scene.findings.check(
      synced.isDeleted && present !== undefined ? "deleted" : "kept",
      isExplained,
      () => `${this.node.name} has ${present?.label ?? "nothing"} after ${synced.label}`
    )
  }

  private judge(value: Signed, oracle: Oracle, now: number): Verdict {
    const { findings } = this.scene
    const before = this.verdicts.get(value)
    const verdict = oracle.judge(value, now)
    this.verdicts.set(value, verdict)
    if (before === "revoked" && verdict === "counts") findings.event("values back after a new grant")
    if (before === "counts" && verdict !== "counts" && verdict !== "unauthorized") {
      findings.event(`values unset: ${verdict}`)
    }
    return verdict
  }
}
