/** The operations on keys, and their results. */
import type { Operation } from "@dkv/protocol"
import type { MemberId, RaftError } from "@dkv/raft"

/** A key with its value and revisions. */
export type KeyValue = Operation.KeyValue

/** The present key, as a failed comparison returns it. */
export type FoundKey = Operation.FoundKey

/**
 * A write. A delete without a key to delete uses no revision. An `end` of one zero byte means "no upper bound", as in
 * etcd.
 */
export type WriteOp = Operation.Write

/** `revision` is the store's revision after the operation. */
export type WriteResult = Operation.PutResult | Operation.DeleteResult | Operation.ComparedResult | Invalid | Failed

/** `revision` is that of the store. All revisions before `compactedRevision` are gone. */
export interface CompactResult {
  readonly _tag: "Compacted"
  readonly revision: number
  readonly compactedRevision: number
}

/** While it is raised, the whole cluster refuses puts. `Corrupt` also stops compaction. */
export interface Alarm {
  readonly kind: "NoSpace" | "Corrupt"
  /** 16 hexadecimal digits in lower case. It need not be a member of the cluster. */
  readonly member: MemberId
}

export interface ListedAlarm extends Alarm {
  /** The store is at its limit. This alarm ends by itself when there is room again. */
  readonly isAutomatic: boolean
}

export interface HashResult {
  readonly _tag: "Hash"
  /** 32 hexadecimal digits. */
  readonly hash: string
  /** The revision whose keys were hashed. */
  readonly hashedRevision: number
  /** The newest revision of the member. */
  readonly revision: number
  readonly compactedRevision: number
}

/** How long old revisions are kept. 0 means without limit; with two limits, the earlier one counts. */
export interface KeptHistory {
  readonly millis: number
  readonly revisions: number
}

export type Transaction = Operation.Transaction

export type TransactionResult = Operation.TransactionResult | Invalid | Failed

/**
 * An operation of a client session without a result, while the others of its group have one. After `Unknown` it took
 * effect earlier, and its result is no longer stored. After `Busy` it did not take effect, and the client may repeat it
 * when it has received more replies.
 */
export interface Failed extends Operation.Failed {
  readonly reason: RaftError["reason"]
}

/**
 * Keys in `[key, end)` in order, or just `key` when `end` is empty. An `end` of one zero byte means "no upper bound",
 * as in etcd.
 */
export type RangeOp = Omit<Operation.Range, "_tag"> & {
  /** The caller holds its revision (`Kv.hold`), so it may be a compacted one. */
  readonly isHeld?: boolean
  /** If the result has no room for all keys up to the limit, it has none, and `more`. No value is read in vain. */
  readonly isWhole?: boolean
  /** Each key has `valueBytes`, and an empty value. */
  readonly sizesOnly?: boolean
}

export type RangeDetails = Operation.RangeDetails

export type RangeResult = Operation.RangeResult | Invalid

/**
 * An operation that was refused and changed nothing. The others of its batch are not affected.
 *
 * - `KeyEmpty`, `KeyTooLarge`, `ValueTooLarge`, `LimitInvalid`, `RevisionInvalid`: refused before it reached the log;
 *   correct it.
 * - `RangeTooLarge`: a delete would remove more keys than one command may; delete smaller ranges.
 * - `AnswerTooLarge`: the results of one call are larger than one reply may be; read this range in another call.
 * - `Compacted`, `FutureRevision`: the store has no such revision any more, or not yet.
 * - `NoSpace`: the store has reached its limit of space; delete keys, compact the history or raise the limit. Or the
 *   alarm of this name is raised.
 * - `Corrupt`: the alarm of this name is raised.
 * - `Unsupported`: a member of another version applied the command and does not know it; finish the upgrade first.
 */
export type Invalid = Operation.Invalid

/**
 * - `linearizable`: the read sees every write that was acknowledged before the call.
 * - `stale`: the read sees what this member has applied, however old.
 * - `maxStalenessMillis`: the read sees every write that was acknowledged that long before the call.
 */
export type Consistency = Operation.Consistency
