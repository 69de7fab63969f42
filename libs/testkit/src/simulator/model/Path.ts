/** The operations that the conditions of a transaction choose, and the size that their result may have. */
import { Operation } from "@dkv/protocol"
import * as Keys from "./Keys.ts"

export type Leaf = Exclude<Operation.Step, Operation.Transaction>
export type Put = Extract<Leaf, { readonly _tag: "Put" }>

/** Calls `run` with each chosen operation, in order. All conditions see `keys`. */
export const walk = (
  keys: Keys.Keys,
  { conditions, failure, success }: Operation.Transaction,
  run: (step: Leaf) => Operation.StepResult
): Operation.TransactionResult => {
  const succeeded = conditions.every((condition) => Keys.holds(keys, condition))
  const results = (succeeded ? success : failure).map((step) =>
    step._tag === "Transaction" ? walk(keys, step, run) : run(step)
  )
  return { _tag: "Transaction", revision: 0, succeeded, results }
}

export const chosen = (keys: Keys.Keys, { conditions, failure, success }: Operation.Transaction): Array<Leaf> =>
  (conditions.every((condition) => Keys.holds(keys, condition)) ? success : failure).flatMap((step) =>
    step._tag === "Transaction" ? chosen(keys, step) : [step]
  )

/** The value that a put writes. It is `NaN` as text for an increment of a value that is no number. */
export const valueOf = (keys: Keys.Keys, { increment, keepValue, key, value }: Put): Uint8Array => {
  const before = keys.get(Keys.text(key))?.value
  if (increment === undefined) return keepValue === true ? before ?? value : value
  return Keys.bytes(String((before === undefined ? 0 : Number(Keys.text(before) || NaN)) + increment))
}

/** The estimate that is compared with `answerBytesMax`. All members and all versions must have the same one. */
export const answerBytes = (keys: Keys.Keys, steps: ReadonlyArray<Leaf>): number => {
  const putsOf = (steps: ReadonlyArray<Leaf>) =>
    steps.flatMap((step) => step._tag === "Put" ? [{ key: step.key, value: valueOf(keys, step) }] : [])
  const changes = steps.some((step) =>
    step._tag === "Put" || (step._tag === "Delete" && Keys.within(keys, step).length > 0) ||
    (step._tag === "Revoke" && keys.values().some(({ lease }) => lease === step.id))
  )
  return sum(steps.map((step, at) => {
    if (step._tag === "Grant" || step._tag === "Revoke" || !Operation.returnsKeys(step)) return 0
    const found = Keys.within(keys, { end: Keys.bytes(""), ...step })
    if (step._tag !== "Range") return sum(found.map(Keys.sizeOf))
    const { keysOnly, revision = 0, sortBy } = step.details ?? {}
    const sizeOf = (one: Pick<Operation.KeyValue, "key" | "value">) =>
      Keys.sizeOf(keysOnly === true ? Keys.withoutValue(one) : one)
    if (revision > 0) return Infinity
    if (step.end.length === 0) {
      const put = putsOf(steps.slice(0, at)).filter(({ key }) => Buffer.compare(key, step.key) === 0)
      return sum([...put, ...found].slice(0, 1).map(sizeOf))
    }
    if (!changes) {
      const details = { ...step.details, keysOnly: keysOnly === true && sortBy !== "value" }
      return sum(Keys.read(keys, { ...step, details }).kvs.map(Keys.sizeOf))
    }
    const sizes = [...putsOf(steps), ...found].map(sizeOf)
    return Math.min(sum(sizes), step.limit === 0 ? Infinity : step.limit * Math.max(0, ...sizes))
  }))
}

const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((all, one) => all + one, 0)
