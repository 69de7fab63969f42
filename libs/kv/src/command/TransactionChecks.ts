/**
 * Checks of a transaction before it reaches the log. The rules are those of etcd: a key may be put once on each path
 * through the transaction, and not also be deleted there, so that the order of these operations does not matter.
 */
import type { Operation } from "@dkv/protocol"
import { TransactionSize } from "@dkv/protocol/internal"
import { toText } from "../format/Bytes.ts"
import * as Checks from "./Checks.ts"
import type { Invalid } from "../Types.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import { boundsOf, type Range } from "../format/KeyRange.ts"

const refuse = (message: string): Invalid => ({ _tag: "Invalid", reason: "TransactionInvalid", message })

/** Undefined if the transaction may be proposed. */
export const check = (transaction: Operation.Transaction): Invalid | undefined => {
  const excess = TransactionSize.faultOf(transaction)
  if (excess !== undefined) return refuse(excess)
  const fault = partsFault(transaction, Limits.transactionOperationsMax)
  if (fault !== undefined) return fault
  return changesOf(transaction.success) === undefined || changesOf(transaction.failure) === undefined
    ? refuse("the transaction puts a key twice, or puts and deletes it: write each key once")
    : undefined
}

/** `left` is how many operations this level and the ones in it may have. */
const partsFault = ({ conditions, failure, success }: Operation.Transaction, left: number): Invalid | undefined => {
  const count = Math.max(conditions.length, success.length, failure.length)
  if (count > left) {
    return refuse(
      `the transaction has too many operations: each list may have ${Limits.transactionOperationsMax}, and with transactions in it less`
    )
  }
  for (const condition of conditions) {
    const fault = Checks.keys(condition.key, condition.end) ?? expectedFault(condition)
    if (fault !== undefined) return fault
  }
  for (const steps of [success, failure]) {
    for (const step of steps) {
      const fault = step._tag === "Transaction" ? partsFault(step, left - count) : stepFault(step)
      if (fault !== undefined) return fault
    }
  }
  return undefined
}

const expectedFault = ({ expected, target }: Operation.Condition): Invalid | undefined => {
  if (target === "value") return undefined
  if (target === "lease" && typeof expected === "bigint") return expected === 0n ? undefined : Checks.lease(expected)
  return Checks.revisionFault(expected as number)
}

const stepFault = (step: Exclude<Operation.Step, Operation.Transaction>): Invalid | undefined => {
  if (step._tag === "Grant") return Checks.lease(step.id) ?? Checks.leaseTime(step.ttlMillis)
  if (step._tag === "Revoke") return Checks.lease(step.id)
  if (step._tag === "Put") {
    const { lease, ttl } = step
    return Checks.write(step) ?? optionsFault(step) ?? (lease === undefined ? undefined : Checks.lease(lease)) ??
      (ttl === undefined ? undefined : Checks.leaseTime(ttl * 1000))
  }
  return step._tag === "Range" ? Checks.range(step) : Checks.write(step)
}

const optionsFault = (
  { increment, keepLease, keepValue, lease, ttl, value }: Extract<Operation.Step, { readonly _tag: "Put" }>
): Invalid | undefined => {
  if (increment !== undefined && !Number.isSafeInteger(increment)) {
    return refuse(`${increment} is not a valid increment: it must be an integer between -(2^53 - 1) and 2^53 - 1`)
  }
  if ((keepValue === true ? 1 : 0) + (increment === undefined ? 0 : 1) + (value.length > 0 ? 1 : 0) > 1) {
    return refuse("a put has a value, or keeps the value, or increments it: give only one of these")
  }
  return keepLease === true && (lease ?? ttl) !== undefined
    ? refuse("a put that keeps the lease cannot also have a lease or a time to live: give only one of these")
    : undefined
}

interface Changes {
  readonly puts: ReadonlySet<string>
  /** Single keys are apart from ranges, so that a put is not compared with each of them. */
  readonly deletes: ReadonlySet<string>
  readonly ranges: ReadonlyArray<Range>
}

const noChanges: Changes = { puts: new Set(), deletes: new Set(), ranges: [] }

/** What the operations may change on any path. Undefined if they change a key twice. */
const changesOf = (steps: ReadonlyArray<Operation.Step>): Changes | undefined => {
  if (steps.length === 0) return noChanges
  const puts = new Set<string>()
  const deletes = new Set<string>()
  const ranges: Array<Range> = []
  for (const step of steps) {
    // As in etcd, a delete without an upper bound does not count. The order of the operations then matters.
    if (step._tag !== "Delete" || Layout.isUnbounded(step.end)) continue
    if (step.end.length === 0) deletes.add(toText(step.key, 0, step.key.length))
    else ranges.push(boundsOf(step))
  }
  const isTaken = (key: string) =>
    puts.has(key) || deletes.has(key) || ranges.some(({ from, to }) => key >= from && key < to)
  for (const step of steps) {
    if (step._tag !== "Transaction") continue
    const paths = [changesOf(step.success), changesOf(step.failure)]
    // The two paths exclude each other, so both may change the same key.
    const found = new Set<string>()
    for (const path of paths) {
      if (path === undefined) return undefined
      for (const key of path.puts) {
        if (isTaken(key)) return undefined
        found.add(key)
      }
    }
    for (const key of found) puts.add(key)
    for (const path of paths) {
      for (const key of path!.deletes) deletes.add(key)
      ranges.push(...path!.ranges)
    }
  }
  for (const step of steps) {
    if (step._tag !== "Put") continue
    const key = toText(step.key, 0, step.key.length)
    if (isTaken(key)) return undefined
    puts.add(key)
  }
  return { puts, deletes, ranges }
}
