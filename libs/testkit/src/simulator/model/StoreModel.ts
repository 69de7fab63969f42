/**
 * A sequential model of the store, with a copy of all keys for each revision. It runs the commands of the log. It has no
 * users, times to live, wide lease ids or limits of size. Mutable.
 */
import { Command, Limits } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"
import type { Entry } from "@dkv/raft"
import { Option } from "effect"
import * as Keys from "./Keys.ts"
import * as Path from "./Path.ts"

/** `before` is the key at the revision before, unless this change creates it. `after` is undefined for a delete. */
export interface Change {
  readonly key: string
  readonly before: Operation.KeyValue | undefined
  readonly after: Operation.KeyValue | undefined
}

export interface State {
  readonly keys: Keys.Keys
  readonly changes: ReadonlyArray<Change>
  /** The compacted revision when this one began. */
  readonly compacted: number
}

export type Result = Operation.StepResult | Pick<Operation.Invalid, "_tag" | "reason">

const empty: State = { keys: new Map(), changes: [], compacted: 0 }

export class StoreModel {
  /** By revision. */
  readonly states: Array<State> = [empty, empty]
  compacted = 0
  /** The log index at which each lease began. */
  readonly leases: Map<Operation.LeaseId, number> = new Map()

  get revision(): number {
    return this.states.length - 1
  }

  get keys(): Keys.Keys {
    return this.states.at(-1)!.keys
  }

  /** Runs a command. Returns the result of a put, a delete or a transaction. */
  run({ data, index, term }: Entry.Entry): Result | undefined {
    const numberAt = (at: number) => Number(new DataView(data.buffer, data.byteOffset).getBigUint64(1 + 8 * at))
    const alone = (step: Path.Leaf): Result => {
      const result = this.transact({ _tag: "Transaction", conditions: [], success: [step], failure: [] }, index)
      return result._tag === "Transaction" ? { ...result.results[0]!, revision: result.revision } : result
    }
    switch (data[0]) {
      case Command.tag.put:
      case Command.tag.delete: {
        const key = data.subarray(Command.keyStart(data), Command.keyEnd(data))
        const rest = data.subarray(Command.keyEnd(data))
        return alone(
          data[0] === Command.tag.put ? { _tag: "Put", key, value: rest } : { _tag: "Delete", key, end: rest }
        )
      }
      case Command.tag.transaction:
        return this.transact(Command.transactionOf(data)!, index)
      case Command.tag.compact:
        if (numberAt(0) <= this.revision) this.compacted = Math.max(this.compacted, numberAt(0))
        return undefined
      case Command.tag.expire:
        if (numberAt(0) === term && this.leases.get(numberAt(1)) === numberAt(2)) {
          alone({ _tag: "Revoke", id: numberAt(1) })
        }
        return undefined
      default:
        return undefined
    }
  }

  /** Reads `keys`, unless the range names a revision. */
  read(keys: Keys.Keys, range: Omit<Operation.Range, "_tag">): Operation.RangeResult {
    const revision = range.details?.revision ?? 0
    return Keys.read(revision === 0 ? keys : this.states[revision]!.keys, range)
  }

  private transact(transaction: Operation.Transaction, index: number): Result {
    const before = this.keys
    const reason = this.refusal(Path.chosen(before, transaction), transaction.answerBytesMax)
    if (reason !== undefined) return { _tag: "Invalid", reason }
    const keys = new Map(before)
    const changes: Array<Change> = []
    const change = (key: string, after: Operation.KeyValue | undefined): void => {
      changes.push({ key, before: after?.version === 1 ? undefined : before.get(key), after })
      if (after === undefined) keys.delete(key)
      else keys.set(key, after)
    }
    const remove = (gone: ReadonlyArray<Operation.KeyValue>): Operation.DeleteResult => {
      for (const { key } of gone) change(Keys.text(key), undefined)
      return { _tag: "Delete", revision: 0, deleted: gone.length }
    }
    const result = Path.walk(before, transaction, (step): Operation.StepResult => {
      switch (step._tag) {
        case "Range":
          return this.read(keys, step)
        case "Grant":
          this.leases.set(step.id, index)
          return { _tag: "Grant", revision: 0, ttlMillis: Math.max(step.ttlMillis, Limits.leaseMillisMin) }
        case "Revoke":
          this.leases.delete(step.id)
          return remove(Keys.within(keys, everything).filter(({ lease }) => lease === step.id))
        case "Delete": {
          const gone = Keys.within(keys, step)
          return { ...remove(gone), previous: step.previous === true ? gone : undefined }
        }
        case "Put": {
          const previous = keys.get(Keys.text(step.key))
          const value = Path.valueOf(keys, step)
          change(Keys.text(step.key), {
            key: step.key,
            value,
            createRevision: previous?.createRevision ?? this.revision + 1,
            modRevision: this.revision + 1,
            version: (previous?.version ?? 0) + 1,
            lease: Number((step.keepLease === true ? previous?.lease : step.lease) ?? 0)
          })
          return {
            _tag: "Put",
            revision: 0,
            previous: step.previous === true ? Option.fromUndefinedOr(previous) : undefined,
            sum: step.increment === undefined ? undefined : Number(Keys.text(value))
          }
        }
      }
    })
    if (changes.length > 0) this.states.push({ keys, changes, compacted: this.compacted })
    return { ...result, revision: this.revision }
  }

  private refusal(steps: ReadonlyArray<Path.Leaf>, answerBytesMax = Infinity): Operation.InvalidReason | undefined {
    const keys = new Map(this.keys)
    const leases = new Set(this.leases.keys())
    for (const step of steps) {
      if (step._tag === "Grant") {
        if (leases.has(step.id)) return "LeaseExists"
        leases.add(step.id)
      } else if (step._tag === "Revoke") {
        if (!leases.delete(step.id)) return "LeaseNotFound"
        for (const [key, { lease }] of keys) if (lease === step.id) keys.delete(key)
      } else if (step._tag === "Range") {
        const revision = step.details?.revision || this.revision
        if (revision > this.revision) return "FutureRevision"
        if (revision < this.compacted) return "Compacted"
      } else if (step._tag === "Put") {
        if (step.increment !== undefined) {
          if (Keys.text(Path.valueOf(keys, step)) === "NaN") return "NotANumber"
        } else if ((step.keepValue || step.keepLease) && !keys.has(Keys.text(step.key))) return "KeyNotFound"
        if (step.lease !== undefined && !leases.has(step.lease)) return "LeaseNotFound"
      }
    }
    return Path.answerBytes(this.keys, steps) > answerBytesMax ? "AnswerTooLarge" : undefined
  }
}

const everything = { key: Keys.bytes("\0"), end: Keys.bytes("\0") }
