/** What memory the answers of some operations may need, and how urgently. All protocols use these rules. */
import { type BatchRequest, Limits as WireLimits, Operation } from "@dkv/protocol"
import { Limits as KvLimits } from "@dkv/kv"
import * as Limits from "../../Limits.ts"
import { sliceBytes } from "./EventBytes.ts"

/** The connection that a call came on. */
export interface Connection {
  /** Bytes of answers that its client has not received. */
  readonly unsentBytes: number
  /** The same for all connections of its protocol. */
  readonly serverUnsentBytes?: number
}

/** The kind of a read is how stale its result may be: not at all, up to a bound, or any. */
export type ReadKind = "linearizable" | "bounded" | "stale"

export const readKindOf = (consistency: Operation.Consistency): ReadKind =>
  typeof consistency === "string" ? consistency : "bounded"

/** Work of one class waits in order of arrival. */
export interface Class {
  /** It starts while all answers take less than this. So lighter work passes heavier work. */
  readonly bytesMax: number
  /** What the running work of this class may have reserved. */
  readonly ownBytesMax?: number
}

const mebibyte = 1024 * 1024
export const lightBytesMax: number = 160 * mebibyte
export const mediumBytesMax: number = 128 * mebibyte
export const heavyBytesMax: number = 96 * mebibyte

/** Without a majority, linearizable reads wait, and stale ones must still run. So each kind is a class of its own. */
const byKind = (of: Class): Readonly<Record<ReadKind, Class>> => ({
  linearizable: { ...of },
  bounded: { ...of },
  stale: { ...of }
})

/** Single keys never wait: they take the room that is free (`AnswerQueue.allowance`), and come again if that is too little. */
export const reads: Readonly<Record<BatchRequest.Effort, Readonly<Record<ReadKind, Class>>>> = {
  key: byKind({ bytesMax: Infinity }),
  short: byKind({ bytesMax: mediumBytesMax }),
  scan: byKind({ bytesMax: heavyBytesMax })
}

/**
 * Most ranges return little. So scans that would have to wait are first tried with little room, and only those that need more wait.
 * The first key of a range may exceed that room.
 */
export const trials: Readonly<Record<ReadKind, Class>> = byKind({
  bytesMax: mediumBytesMax,
  ownBytesMax: 16 * mebibyte
})
export const trialBytes: number = 128 * 1024

/** Whether the store has left out keys for lack of room. */
export const isCut = (
  { limit }: Operation.Range,
  { kvs, more }: Pick<Operation.RangeResult, "kvs" | "more">
): boolean => more && (limit === 0 || kvs.length < limit)

const bareChanges: Class = { bytesMax: Infinity }
const smallChanges: Class = { bytesMax: lightBytesMax }
/**
 * Their results travel from the leader one after the other. More of them would only take longer, and the outcome of one that takes too
 * long is unknown.
 */
const largeChanges: Class = { bytesMax: heavyBytesMax, ownBytesMax: 24 * mebibyte }

/** `answerBytes` is the most that one of the transactions can return. */
export const changes = (answerBytes: number): Class =>
  answerBytes === 0 ? bareChanges : answerBytes > Limits.smallAnswerBytesMax ? largeChanges : smallChanges

const smallEvents: Class = { bytesMax: lightBytesMax }
const largeEvents: Class = { bytesMax: (mediumBytesMax + heavyBytesMax) / 2 }

export const events = (bytes: number): Class => bytes < sliceBytes ? smallEvents : largeEvents

export interface Demand {
  readonly class: Class
  readonly bytes: number
  readonly connection: Connection | undefined
}

/** The most that a read needs for its ranges, or for transactions that return at most `answerBytes`. */
export const ofReads = (ranges: ReadonlyArray<Operation.Range>, answerBytes: number): number =>
  Math.min(
    KvLimits.readBytesMax,
    Math.max(KvLimits.scanBytesMax, ranges.reduce((sum, range) => sum + ofRange(range), answerBytes))
  )

const ofRange = (range: Operation.Range): number => {
  if (!Operation.returnsKeys(range)) return 0
  const keys = range.end.length === 0 ? 1 : range.limit || Infinity
  const valueBytes = range.details?.keysOnly === true && range.details.sortBy !== "value" ? 0 : WireLimits.valueBytesMax
  return Math.min(KvLimits.rangeBytesMax, keys * (WireLimits.keyBytesMax + valueBytes))
}
