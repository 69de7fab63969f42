/** A simple model of the store over a map, and random operations for it. */
import type { Operation } from "@dkv/protocol"
import { Option } from "effect"
import { type Kv, Limits } from "../src/index.ts"
import { bytes, del, put, range, remove, swap, text } from "./Harness.ts"

interface Entry {
  readonly value: string
  readonly create: number
  readonly mod: number
  readonly version: number
}

export class Model {
  revision = 1
  /** Random reads leave out the revisions before this one. */
  oldest = 1
  keys = new Map<string, Entry>()
  /** The keys as they were at each revision. */
  readonly history: Array<Map<string, Entry>> = [new Map(), new Map()]

  write(op: Kv.WriteOp): Kv.WriteResult {
    const key = text(op.key)
    const present = this.keys.get(key)
    switch (op._tag) {
      case "Put":
        this.put(key, text(op.value))
        return { _tag: "Put", revision: this.revision }
      case "Delete": {
        const gone = this.inRange(key, text(op.end), this.keys)
        if (gone.length > 0) this.remove(gone)
        return { _tag: "Delete", revision: this.revision, deleted: gone.length }
      }
      default: {
        if ((present?.mod ?? 0) !== op.expected) {
          return {
            _tag: "Compared",
            revision: this.revision,
            succeeded: false,
            current: present === undefined ? Option.none() : Option.some(foundKey(key, present))
          }
        }
        if (op._tag === "CompareAndSwap") this.put(key, text(op.value))
        else if (present !== undefined) this.remove([key])
        return { _tag: "Compared", revision: this.revision, succeeded: true, current: Option.none() }
      }
    }
  }

  read(op: Kv.RangeOp): Kv.RangeResult {
    const { count = false, countOnly = false, keysOnly = false, revision = 0, ...details } = op.details ?? {}
    const keys = revision === 0 ? this.keys : this.history[revision]!
    const all = this.inRange(text(op.key), text(op.end), keys)
    const found = countOnly
      ? []
      : all.map((key) => keyValue(key, keys.get(key)!)).filter((kv) => isBetween(kv, details))
    const { sortBy = "key" } = details
    const order = (kv: Kv.KeyValue) => sortBy === "key" ? 0 : sortBy === "value" ? text(kv.value) : kv[sortBy]
    if (sortBy !== "key") {
      found.sort((a, b) => order(a) === order(b) ? 0 : (order(a) < order(b) ? -1 : 1) * (op.reverse ? -1 : 1))
    } else if (op.reverse) found.reverse()
    const limit = op.limit === 0 ? found.length : op.limit
    return {
      _tag: "Range",
      revision: this.revision,
      kvs: found.slice(0, limit).map((kv) => keysOnly ? { ...kv, value: bytes("") } : kv),
      more: found.length > limit,
      ...count || countOnly ? { count: all.length } : {}
    }
  }

  transact(transaction: Kv.Transaction): Kv.TransactionResult {
    const main = this.revision + 1
    let changed = false
    const choose = ({ conditions, failure, success }: Kv.Transaction): Chosen => {
      const succeeded = conditions.every((condition) => this.holds(condition))
      const steps = succeeded ? success : failure
      return { succeeded, steps: steps.map((step) => step._tag === "Transaction" ? choose(step) : step) }
    }
    const revision = () => changed ? main : main - 1
    const run = (step: Chosen["steps"][number]): Operation.StepResult => {
      if ("steps" in step) return carryOut(step)
      if (step._tag === "Grant" || step._tag === "Revoke") throw new Error("the model has no leases")
      const key = text(step.key)
      if (step._tag === "Range") return { ...this.read(step) as Operation.RangeResult, revision: revision() }
      if (step._tag === "Put") {
        const before = this.keys.get(key)
        const previous = step.previous === true
          ? { previous: before === undefined ? Option.none() : Option.some(keyValue(key, before)) }
          : {}
        changed = true
        this.keys.set(key, {
          value: text(step.value),
          create: before?.create ?? main,
          mod: main,
          version: (before?.version ?? 0) + 1
        })
        return { _tag: "Put", revision: main, ...previous }
      }
      const gone = this.inRange(key, text(step.end), this.keys)
      const previous = step.previous === true ? { previous: gone.map((name) => this.now(name)) } : {}
      for (const name of gone) this.keys.delete(name)
      changed ||= gone.length > 0
      return { _tag: "Delete", revision: revision(), deleted: gone.length, ...previous }
    }
    const carryOut = ({ steps, succeeded }: Chosen): Operation.TransactionResult => {
      const results = steps.map(run)
      return { _tag: "Transaction", revision: revision(), succeeded, results }
    }
    const result = carryOut(choose(transaction))
    if (changed) {
      this.revision = main
      this.history.push(new Map(this.keys))
    }
    return result
  }

  private now(key: string): Kv.KeyValue {
    return keyValue(key, this.keys.get(key)!)
  }

  private holds({ end, expected, key, relation, target }: Operation.Condition): boolean {
    const found = this.inRange(text(key), text(end), this.keys).map((name) => this.now(name))
    const compare = (one: number | string, other: number | string) =>
      relation === "="
        ? one === other
        : relation === "!="
        ? one !== other
        : relation === "<"
        ? one < other
        : one > other
    if (typeof expected === "object") {
      return found.length > 0 && found.every(({ value }) => compare(text(value), text(expected)))
    }
    const numbers = target === "value" ? [] : found.map((kv) => kv[target])
    return (numbers.length === 0 ? [0] : numbers).every((number) => compare(number, Number(expected)))
  }

  at(key: string, revision: number): Option.Option<Kv.KeyValue> {
    const entry = this.history[revision]!.get(key)
    return entry === undefined ? Option.none() : Option.some(keyValue(key, entry))
  }

  private inRange(key: string, end: string, keys: Map<string, Entry>): Array<string> {
    const all = Array.from(keys.keys()).sort()
    if (end === "") return all.filter((name) => name === key)
    return all.filter((name) => name >= key && (end === "\0" || name < end))
  }

  private put(key: string, value: string): void {
    const before = this.keys.get(key)
    this.revision++
    this.keys.set(key, {
      value,
      create: before?.create ?? this.revision,
      mod: this.revision,
      version: (before?.version ?? 0) + 1
    })
    this.history.push(new Map(this.keys))
  }

  private remove(keys: ReadonlyArray<string>): void {
    this.revision++
    for (const key of keys) this.keys.delete(key)
    this.history.push(new Map(this.keys))
  }
}

interface Chosen {
  readonly succeeded: boolean
  readonly steps: ReadonlyArray<Exclude<Operation.Step, Operation.Transaction> | Chosen>
}

const isBetween = ({ createRevision, modRevision }: Kv.KeyValue, details: Kv.RangeDetails): boolean =>
  modRevision >= (details.minModRevision ?? 0) && modRevision <= (details.maxModRevision || Infinity) &&
  createRevision >= (details.minCreateRevision ?? 0) && createRevision <= (details.maxCreateRevision || Infinity)

const keyValue = (key: string, entry: Entry): Kv.KeyValue => ({
  key: bytes(key),
  value: bytes(entry.value),
  createRevision: entry.create,
  modRevision: entry.mod,
  version: entry.version,
  lease: 0
})

const foundKey = (key: string, entry: Entry): Kv.FoundKey => ({
  ...keyValue(key, entry),
  value: entry.value.length > Limits.inlineValueBytesMax ? Option.none() : Option.some(bytes(entry.value))
})

/** A repeatable source of random numbers (mulberry32). */
export class Dice {
  private state: number
  constructor(seed: number) {
    this.state = seed
  }
  /** A random integer from 0 up to, but not including, `sides`. */
  roll(sides: number): number {
    this.state = (this.state + 0x6d2b79f5) | 0
    let t = Math.imul(this.state ^ (this.state >>> 15), 1 | this.state)
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t
    return ((t ^ (t >>> 14)) >>> 0) % sides
  }
  pick<A>(choices: ReadonlyArray<A>): A {
    return choices[this.roll(choices.length)]!
  }
}

const names = ["a", "a\0", "a\xff", "b", "ba", "bb", "c\r\n", "k1", "k2", "k3", "k4", "k5", "x\x80", "z", "\xff\xff"]
const values = [
  "",
  "v",
  "\0",
  "line\r\n",
  "\xff\xfe\xfd",
  "i".repeat(Limits.inlineValueBytesMax),
  "o".repeat(Limits.inlineValueBytesMax + 1),
  "large".repeat(4000)
]

export const randomValue = (dice: Dice): string => dice.pick(values) + dice.roll(1000)

export const randomWrite = (dice: Dice, model: Model): Kv.WriteOp => {
  const key = dice.pick(names)
  const mod = model.keys.get(key)?.mod ?? 0
  const expected = dice.pick([mod, mod, 0, mod + 1, Math.max(0, mod - 1)])
  switch (dice.roll(8)) {
    case 0:
      return del(key)
    case 1:
      return dice.roll(3) === 0 ? del(key, dice.pick([...names, "\0"])) : del(key)
    case 2:
    case 3:
      return swap(key, randomValue(dice), expected)
    case 4:
      return remove(key, expected)
    default:
      return put(key, randomValue(dice))
  }
}

export const randomRange = (dice: Dice): Kv.RangeOp =>
  range(dice.pick(names), dice.pick(["", "", "\0", "b", "k", "l", "z\xff", "a"]), {
    limit: dice.pick([0, 0, 1, 2, 5, 100]),
    reverse: dice.roll(2) === 0
  })

export const randomDetails = (dice: Dice, { oldest, revision }: Model): Kv.RangeDetails => {
  const some = () => dice.roll(4) === 0 ? dice.roll(revision + 2) : 0
  return {
    revision: dice.roll(3) === 0 ? 0 : oldest + dice.roll(revision + 1 - oldest),
    sortBy: dice.pick(["key", "key", "version", "createRevision", "modRevision", "value", undefined]),
    keysOnly: dice.roll(3) === 0,
    count: dice.roll(3) === 0,
    countOnly: dice.roll(6) === 0,
    minModRevision: some(),
    maxModRevision: some(),
    minCreateRevision: some(),
    maxCreateRevision: some()
  }
}

/** A random transaction, which may be invalid. */
export const randomTransaction = (dice: Dice, model: Model, level = 1): Kv.Transaction => {
  const some = <A>(count: number, one: () => A) => Array.from({ length: dice.roll(count) }, one)
  const end = () => bytes(dice.pick(["", "", "", "\0", "b", "l", "a"]))
  const previous = () => dice.roll(3) === 0 ? { previous: true } : {}
  const condition = (): Operation.Condition => {
    const target = dice.pick(["version", "createRevision", "modRevision", "lease", "value"] as const)
    const key = dice.pick(names)
    const present = model.keys.get(key)
    const number = { version: present?.version, createRevision: present?.create, modRevision: present?.mod, lease: 0 }
    return {
      key: bytes(key),
      end: end(),
      target,
      relation: dice.pick(["=", "=", "=", "!=", "<", ">"] as const),
      expected: target === "value" ? bytes(present?.value ?? "v") : number[target] ?? dice.roll(2)
    }
  }
  const step = (): Operation.Step => {
    const key = bytes(dice.pick(names))
    switch (dice.roll(level < 3 ? 8 : 7)) {
      case 0:
        return { _tag: "Delete", key, end: bytes(""), ...previous() }
      case 1:
        return { _tag: "Delete", key, end: end(), ...previous() }
      case 2:
        return { _tag: "Range", ...randomRange(dice) }
      case 3:
        return { _tag: "Range", ...randomRange(dice), details: randomDetails(dice, model) }
      case 7:
        return randomTransaction(dice, model, level + 1)
      default:
        return { _tag: "Put", key, value: bytes(randomValue(dice)), ...previous() }
    }
  }
  return { _tag: "Transaction", conditions: some(3, condition), success: some(5, step), failure: some(4, step) }
}

export { names }
