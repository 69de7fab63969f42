/**
 * Joins the calls on keys of all connections. Those of one kind and one user that arrive in one turn of the event loop become
 * one group, with one fiber and one proposal or read barrier. The native protocol has groups of its own (`GroupRunner`).
 */
import { AnswerLimits, BatchReply, BatchRequest, Limits as WireLimits, Monotonic, Operation } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import { Effect, FiberSet } from "effect"
import type { Scope } from "effect"
import * as Limits from "../Limits.ts"
import { type Item, type Kind, Lane, type Runtime } from "./KeyLane.ts"
import { Account, type MemoryBudget, readKindOf } from "./MemoryBudget.ts"
import type { Monitor } from "./Monitor.ts"
import type { Store } from "./Parts.ts"
import * as Sizes from "./Sizes.ts"

export interface KeyGroups {
  readonly add: (item: Item) => void
}

export const make = Effect.fnUntraced(function*(
  store: Store,
  budget: MemoryBudget,
  monitor: Monitor
): Effect.fn.Return<KeyGroups, never, Scope.Scope> {
  const now = yield* Monotonic.reader
  const runtime: Runtime = { budget, account: new Account(), monitor, now, fork: yield* FiberSet.makeRuntime() }
  const write: Kind = {
    busyCount: Limits.apiBusyWrites,
    weightOf: () => 1,
    weightMax: Infinity,
    name: "write",
    keyOf: ({ user }) => user,
    permitOf: () => undefined,
    send: (writes, { user }, timeoutMillis, timeline) =>
      store.write(writes, { caller: user, timeoutMillis: timeFor(writes, timeoutMillis), timeline })
  }
  const transaction: Kind = {
    ...write,
    weightOf: (operation) => BatchReply.answerBound(operation as Operation.Transaction),
    weightMax: WireLimits.answerBoundsMax,
    name: "transaction",
    send: (transactions, { user }, timeoutMillis, timeline) =>
      store.transact(transactions, { caller: user, timeoutMillis: timeFor(transactions, timeoutMillis), timeline })
  }
  const get: Kind = {
    ...write,
    busyCount: Infinity,
    name: "read",
    keyOf: readerOf,
    send: (keys, { consistency, user }, timeoutMillis, timeline) =>
      store.read(keys, { caller: user, consistency, timeoutMillis, timeline, answerBytesMax: Limits.answerBytesMax })
  }
  const numberOf = numbering()
  const writes = new Lane(write, runtime)
  const transactions = new Lane(transaction, runtime)
  const changing: TransactionLanes = {
    limited: new Lane(transaction, runtime),
    small: new Lane(transaction, runtime),
    large: new Lane({ ...transaction, busyCount: Infinity, permitOf: () => "transaction" }, runtime)
  }
  const gets = new Lane(get, runtime)
  const scan: Kind = {
    ...get,
    weightMax: Limits.scanReadsMax,
    // The ranges of a group are read one after the other. So a slow one delays only its own client.
    keyOf: (item) => `${numberOf(item.connection ?? item)} ${readerOf(item)}`,
    permitOf: ({ consistency }) => readKindOf(consistency),
    send: (ranges, { consistency, user }, timeoutMillis, timeline) =>
      store.read(ranges, { caller: user, consistency, timeoutMillis, timeline })
  }
  const scans = new Lane(scan, runtime)
  const short: Kind = { ...scan, permitOf: ({ consistency }) => `short ${readKindOf(consistency)}` }
  const shortRanges = new Lane(short, runtime)
  const readingLanes = (kind: Pick<Kind, "keyOf" | "permitOf">): TransactionLanes => {
    const lane = new Lane({
      ...transaction,
      ...kind,
      name: "read",
      busyCount: Infinity,
      send: (transactions, { consistency, user }, timeoutMillis, timeline) =>
        Effect.mapError(store.transact(transactions, { caller: user, consistency, timeoutMillis, timeline }), ofRead)
    }, runtime)
    return { limited: lane, small: lane, large: lane }
  }
  // A cluster below the level for limits refuses a whole group in which one transaction has a limit.
  const isLimited = ({ operation }: Item): boolean => "answerBytesMax" in operation
  const reading = {
    short: readingLanes({ keyOf: (item) => `${isLimited(item)} ${readerOf(item)}`, permitOf: short.permitOf }),
    scan: readingLanes({ keyOf: (item) => `${isLimited(item)} ${scan.keyOf(item)}`, permitOf: scan.permitOf })
  }

  const laneOf = (range: Operation.Range): Lane => {
    const effort = BatchRequest.effortOf(range)
    return effort === "scan" ? scans : effort === "key" && range.details === undefined ? gets : shortRanges
  }

  const limits = new AnswerLimits()
  /** `exceeded` is the limit that was too small for its result, or 0. */
  const addTransaction = (item: Item, operation: Operation.Transaction, exceeded: number): void => {
    const bound = BatchReply.answerBound(operation)
    const lanes = Operation.onlyReads(operation) ? reading[BatchRequest.effortOfTransaction(operation)] : changing
    if (bound === 0 && lanes === changing) return transactions.add(item)
    const limit = limits.choose(bound, Sizes.ofOperation(operation), lanes.limited.size + 1, exceeded, now())
    if (limit === undefined) return (bound <= Limits.smallAnswerBytesMax ? lanes.small : lanes.large).add(item)
    const again = (isExceeded: boolean): void => {
      if (!isExceeded) limits.refused(now())
      addTransaction(item, operation, isExceeded ? limit : exceeded)
    }
    return lanes.limited.add({ ...item, operation: { ...operation, answerBytesMax: limit }, again })
  }

  return {
    add: (item) => {
      const { operation } = item
      if (operation._tag === "Transaction") return addTransaction(item, operation, 0)
      return (operation._tag === "Range" ? laneOf(operation) : writes).add(item)
    }
  }
})

/** For transactions with a limit for their result, and for others by the size that it can have. */
type TransactionLanes = Readonly<Record<"limited" | "small" | "large", Lane>>

const timeFor = (changes: ReadonlyArray<Operation.Operation>, usualMillis: number): number =>
  changes.some(removesMany) ? Limits.apiRemovalMillis : usualMillis

const removesMany = (step: Operation.Operation | Operation.Step): boolean =>
  step._tag === "Transaction"
    ? step.success.some(removesMany) || step.failure.some(removesMany)
    : step._tag === "Revoke" || (step._tag === "Delete" && step.end.length > 0)

/** A witness sends a transaction that only reads through the log. Without an answer it can be repeated. */
const ofRead = (error: RaftError): RaftError =>
  error.reason === "Unknown"
    ? new RaftError({ reason: "NoLeader", message: "the leader has not answered the read: try again" })
    : error

const readerOf = ({ consistency, user }: Item): string | number => {
  const kind = typeof consistency === "string" ? consistency : consistency.maxStalenessMillis
  return user === undefined ? kind : `${kind} ${user}`
}

/** Returns a function that gives each object a number of its own. */
const numbering = (): (object: object) => number => {
  const numbers = new WeakMap<object, number>()
  let last = 0
  return (object) => {
    if (!numbers.has(object)) numbers.set(object, ++last)
    return numbers.get(object)!
  }
}
