/** Compares results, reads and the changes of watches with a `StoreModel` that follows the log. Mutable. */
import type { Watch } from "@dkv/client"
import { Command, Outcome } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"
import type { Entry, LogIndex } from "@dkv/raft"
import { Option } from "effect"
import type { Rule, Rules } from "../rules/Rules.ts"
import * as Keys from "./Keys.ts"
import * as Path from "./Path.ts"
import { type Result, StoreModel } from "./StoreModel.ts"

const agrees: Rule = "results agree with a sequential model"
const once: Rule = "a transaction takes effect at most once, and not after a refusal"

const markKey = "no such key"

/** What a read must show at least. */
export interface Floor {
  readonly revision: number
  readonly compacted: number
}

/** A condition that is always met. As the first one, it identifies the commands of a call. */
export const mark = (call: number): Operation.Condition => ({
  key: Keys.bytes(markKey),
  end: Keys.bytes(""),
  target: "version",
  relation: "<",
  expected: call
})

export class Audit {
  readonly model: StoreModel = new StoreModel()
  private readonly rules: Rules
  /** Results that no member has returned yet. */
  private readonly expected = new Map<LogIndex, Result>()
  /** By the number of the call: its result if it has taken effect, or that its caller got a refusal. */
  private readonly fates = new Map<number, Result | "refused">()

  constructor(rules: Rules) {
    this.rules = rules
  }

  /** Takes the next command of the log. Returns its result. */
  committed(entry: Entry.Entry): Result | undefined {
    const result = this.model.run(entry)
    if (result !== undefined) this.expected.set(entry.index, result)
    if (result?._tag !== "Transaction") return result
    // A witness sends transactions that only read through the log. They have no mark.
    const [first] = Command.transactionOf(entry.data)!.conditions
    if (first !== undefined && Keys.text(first.key) === markKey) this.decide(Number(first.expected), result)
    return result
  }

  applied({ data, index }: Entry.Entry, outcome: Uint8Array): void {
    const expected = this.expected.get(index)
    if (expected === undefined) return
    this.expected.delete(index)
    const actual = data[0] === Command.tag.transaction ? Outcome.decodeTransaction(outcome) : Outcome.decode(outcome)
    this.same(agrees, `entry ${index}`, describeWhole(actual), describeWhole(expected))
  }

  answered(call: number, result: Operation.TransactionResult): void {
    const fate = this.fates.get(call)
    this.same(agrees, `call ${call}`, describeWhole(result), typeof fate === "object" ? describeWhole(fate) : "nothing")
  }

  refused(call: number): void {
    this.decide(call, "refused")
  }

  /** Checks the result of a range, or of a transaction that only reads. */
  read(
    floor: Floor,
    read: Operation.Range | Operation.Transaction,
    result: Operation.RangeResult | Operation.TransactionResult
  ): void {
    const { model, rules } = this
    const { revision } = result
    const state = model.states[revision]
    const isRecent = state !== undefined && revision >= floor.revision
    rules.check(agrees, isRecent, () => `a read shows revision ${revision}, not ${floor.revision} to ${model.revision}`)
    if (!isRecent) return
    const compacted = Math.max(floor.compacted, state.compacted)
    const steps = read._tag === "Range" ? [read] : Path.chosen(state.keys, read)
    const gone = steps.flatMap(revisionsIn).find((wanted) => wanted < compacted || wanted > revision)
    rules.check(
      agrees,
      gone === undefined,
      () => `revision ${gone} was read from a store with ${compacted} to ${revision}`
    )
    if (gone !== undefined) return
    const expected = read._tag === "Range"
      ? model.read(state.keys, read)
      : Path.walk(state.keys, read, (step) => model.read(state.keys, step as Operation.Range))
    this.same(agrees, `a read at revision ${revision}`, describe(result), describe(expected))
  }

  /** No member has lost history, so only a compaction or a revision in the future can refuse a read. */
  readRefused(floor: Floor, read: Operation.Step, reason: string | undefined, message: string): void {
    const isRight = revisionsIn(read).some((wanted) =>
      reason === "Compacted" ? wanted < this.model.compacted : reason === "FutureRevision" && wanted > floor.revision
    )
    this.rules.check(agrees, isRight && !message.includes("damage"), () => `a read is refused: ${message}`)
  }

  /** Checks what a watch delivers next, after the revision `after`. */
  delivered(prefix: string, after: number, { changes, revision }: Watch.Changes): void {
    const { model, rules } = this
    const changesAt = (at: number) => model.states[at]?.changes.filter(({ key }) => key.startsWith(prefix)) ?? []
    const what = `revision ${revision} of "${prefix}"`
    rules.check("a watch delivers each revision once, in order", revision > after, () => `${what} comes after ${after}`)
    for (let at = after + 1; at < revision; at++) {
      rules.check("a watch misses no change", changesAt(at).length === 0, () => `${what} comes without ${at}`)
    }
    const actual = changes.map((change) =>
      `${change._tag === "Put" ? line(change) : Keys.text(change.key)} was ${
        line(Option.getOrUndefined(change.previous))
      }`
    )
    const expected = changesAt(revision).map(({ after, before, key }, at) => {
      const mayLack = revision <= model.compacted && changes[at]?.previous._tag === "None"
      return `${after === undefined ? key : line(after)} was ${line(mayLack ? undefined : before)}`
    })
    this.same("a watch delivers what was written", what, actual.join("\n"), expected.join("\n"))
  }

  private decide(call: number, fate: Result | "refused"): void {
    const before = this.fates.get(call)
    const problem = before === "refused" || fate === "refused" ? "and was refused" : "twice"
    this.rules.check(once, before === undefined, () => `call ${call} has taken effect ${problem}`)
    this.fates.set(call, fate)
  }

  private same(rule: Rule, what: string, actual: string, expected: string): void {
    this.rules.check(rule, actual === expected, () => {
      const [ones, others] = [actual.split("\n"), expected.split("\n")]
      const at = ones.concat("").findIndex((one, at) => one !== others[at])
      return `${what} has "${ones[at]?.slice(0, 200)}" in line ${at + 1}, but the model has "${
        others[at]?.slice(0, 200)
      }"`
    })
  }
}

const revisionsIn = (step: Operation.Step): ReadonlyArray<number> =>
  step._tag === "Transaction"
    ? [...step.success, ...step.failure].flatMap(revisionsIn)
    : step._tag === "Range" && step.details?.revision
    ? [step.details.revision]
    : []

const line = (one: Operation.KeyValue | undefined): string =>
  one === undefined
    ? "none"
    : `${Keys.text(one.key)} ${one.createRevision} ${one.modRevision} ${one.version} ${one.lease} ${
      Keys.text(one.value)
    }`

const describeWhole = (result: Result | Operation.Result): string =>
  `${describe(result)}\nat ${"revision" in result ? result.revision : "no revision"}`

/** A result as lines of text, without its revision. */
const describe = (result: Result | Operation.Result): string => {
  switch (result._tag) {
    case "Transaction":
      return [`succeeded ${result.succeeded}`, ...result.results.map(describe), "end"].join("\n")
    case "Range":
      return [`range of ${result.count}, more ${result.more}`, ...result.kvs.map(line)].join("\n")
    case "Put": {
      const { previous, sum } = { previous: undefined, sum: undefined, ...result }
      return `put ${sum} over ${previous && line(Option.getOrUndefined(previous))}`
    }
    case "Delete":
      return [`deleted ${result.deleted}`, ...("previous" in result ? result.previous ?? [] : []).map(line)].join("\n")
    case "Grant":
      return `granted ${result.ttlMillis}`
    case "Compared":
      return `compared ${result.succeeded}`
    default:
      return `${result._tag} ${result.reason}`
  }
}
