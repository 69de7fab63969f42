/** Random ranges and transactions. They look at the model, so that most of them find keys, leases and revisions. */
import { Limits } from "@dkv/kv"
import { Operation } from "@dkv/protocol"
import type { Prng } from "@dkv/world/Prng"
import { bytes } from "../model/Keys.ts"
import type { StoreModel } from "../model/StoreModel.ts"

export const prefix = "r/"

/** Each group of keys fills about one page of the index. */
export const groups: ReadonlyArray<string> = ["a", "b", "c", "d", "e"].map((name) => `${prefix}${name}/`)
const groupKeys = 24
const keyBytes = 64

const none = bytes("")

export class Requests {
  private readonly prng: Prng
  private readonly model: StoreModel
  private values = 0
  /** Whether the cluster has the level for puts that depend on their key, and for old revisions in the log. */
  isExtended = false

  constructor(prng: Prng, model: StoreModel) {
    this.prng = prng
    this.model = model
  }

  /** The first keys of a group are used most, so that they have long histories. */
  key(
    group: string = this.prng.pick(groups),
    number: number = this.prng.below(this.prng.pick([3, groupKeys]))
  ): Uint8Array {
    return bytes(`${group}${String(number).padStart(2, "0")}`.padEnd(keyBytes, "k"))
  }

  /** Most are numbers. Some are too long for the current row, and a few of the longest exceed the limit of an answer. */
  value(): Uint8Array {
    const { prng } = this
    const length = prng.chance(0.9) ? 0 : prng.chance(0.85) ? Limits.inlineValueBytesMax + 1 : 20_000
    return bytes(String(++this.values).padEnd(length, "x"))
  }

  /** A part of a group, a group, or several groups. */
  bounds(): Pick<Operation.Range, "key" | "end"> {
    const { prng } = this
    if (prng.chance(0.2)) return { key: bytes(prefix), end: bytes(prng.pick(["\0", "s"])) }
    if (prng.chance(0.4)) return this.whole(prng.pick(groups))
    const [key, end] = [this.key(), this.key()].sort(Buffer.compare)
    return { key: key!, end: end! }
  }

  /** A revision that the store has, or one that is just outside. */
  revision(): number {
    const { model: { compacted, revision }, prng } = this
    return Math.max(1, compacted - 1 + prng.below(revision - compacted + 3))
  }

  range(mayBeOld = true): Operation.Range {
    const { prng } = this
    const bound = () => prng.chance(0.08) ? this.revision() : 0
    const details: Operation.RangeDetails = {
      revision: mayBeOld && prng.chance(0.5) ? this.revision() : 0,
      sortBy: prng.chance(0.5) ? "key" : prng.pick(Operation.sortKeys),
      keysOnly: prng.chance(0.3),
      count: prng.chance(0.4),
      countOnly: prng.chance(0.1),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound()
    }
    return {
      _tag: "Range",
      ...prng.chance(0.25) ? { key: this.key(), end: none } : this.bounds(),
      limit: prng.pick([0, 0, 1, 3, 20]),
      reverse: prng.chance(0.3),
      ...prng.chance(0.8) && { details }
    }
  }

  reading(): Operation.Transaction {
    return this.transaction(() => this.some(3, () => this.prng.chance(0.1) ? this.reading() : this.range()))
  }

  /** Puts most keys of a group, perhaps with a lease. */
  fill(): Operation.Transaction {
    const { prng } = this
    const group = prng.pick(groups)
    const id = 1 + prng.below(3)
    const lease = prng.chance(0.5) ? id : undefined
    const puts = Array.from({ length: groupKeys }, (_, number): Operation.Step => (
      { _tag: "Put", key: this.key(group, number), value: this.value(), lease }
    )).filter((_, number) => number === 0 || prng.chance(0.8))
    const grant: Operation.Step = { _tag: "Grant", id, ttlMillis: prng.pick([2000, 8000]) }
    const success = lease === undefined || this.model.leases.has(id) ? puts : [grant, ...puts]
    return { _tag: "Transaction", conditions: [], success, failure: [] }
  }

  /** A transaction with a write on each path. A path writes to a group once, so that it is valid. */
  writing(free: ReadonlyArray<string> = groups): Operation.Transaction {
    const { prng } = this
    return this.transaction(() => {
      const [first, second, ...others] = prng.shuffled(free)
      return prng.shuffled([
        this.write(first!),
        ...prng.chance(0.5) ? [this.write(second!)] : [],
        ...others.length > 1 && prng.chance(0.15) ? [this.writing(others)] : [],
        ...prng.chance(0.5) ? this.some(2, () => this.range(this.isExtended && prng.chance(0.5))) : []
      ])
    })
  }

  private write(group: string): Operation.Step {
    const { model, prng } = this
    const previous = prng.chance(0.4)
    const leases = [...model.leases.keys()]
    const lease = leases.length > 0 ? prng.pick(leases) : undefined
    const put = { _tag: "Put", key: this.key(group), value: none, previous } as const
    const roll = prng.next()
    if (roll < 0.08) return { _tag: "Delete", ...this.whole(group), previous }
    if (roll < 0.2) return { _tag: "Delete", key: put.key, end: none, previous }
    if (roll < 0.25 && lease !== undefined) return { _tag: "Revoke", id: lease }
    const owner = this.isExtended && prng.chance(0.3) ? { keepLease: true } : prng.chance(0.2) ? { lease } : {}
    if (!this.isExtended || roll < 0.6) return { ...put, ...owner, value: this.value() }
    return roll < 0.7 ? { ...put, ...owner, keepValue: true } : { ...put, ...owner, increment: prng.below(9) - 2 }
  }

  private transaction(path: () => ReadonlyArray<Operation.Step>): Operation.Transaction {
    const conditions = this.prng.chance(0.3) ? [] : this.some(2, () => this.condition())
    return { _tag: "Transaction", conditions, success: path(), failure: path() }
  }

  private condition(): Operation.Condition {
    const { prng } = this
    const target = prng.pick(Operation.conditionTargets)
    return {
      ...prng.chance(0.4) ? { key: this.key(), end: none } : this.bounds(),
      target,
      relation: prng.pick(Operation.relations),
      expected: target === "value"
        ? bytes(String(prng.below(this.values)))
        : target === "version" || target === "lease"
        ? prng.below(4)
        : this.revision()
    }
  }

  private whole(group: string): Pick<Operation.Range, "key" | "end"> {
    return { key: bytes(group), end: bytes(`${group}~`) }
  }

  private some<A>(countMax: number, make: () => A): Array<A> {
    return Array.from({ length: 1 + this.prng.below(countMax) }, make)
  }
}
