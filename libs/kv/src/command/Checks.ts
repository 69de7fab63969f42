/** Checks of an operation before it reaches the log or the state. */
import { LeaseId } from "@dkv/protocol"
import type { Invalid, RangeDetails, RangeOp, WriteOp } from "../Types.ts"
import * as Limits from "../Limits.ts"

const refuse = (reason: Invalid["reason"], message: string): Invalid => ({ _tag: "Invalid", reason, message })

const keyEmpty = refuse("KeyEmpty", "a key has at least one byte")

const keyTooLarge = (bytes: number): Invalid =>
  refuse("KeyTooLarge", `the key has ${bytes} bytes, at most ${Limits.keyBytesMax} are allowed`)

export const keys = (key: Uint8Array, end: Uint8Array | undefined): Invalid | undefined => {
  if (key.length === 0) return keyEmpty
  if (key.length > Limits.keyBytesMax) return keyTooLarge(key.length)
  // The end of the range of all keys with the longest key as prefix has the same length.
  return end !== undefined && end.length > Limits.keyBytesMax + 1 ? keyTooLarge(end.length) : undefined
}

const value = (bytes: Uint8Array): Invalid | undefined =>
  bytes.length > Limits.valueBytesMax
    ? refuse("ValueTooLarge", `the value has ${bytes.length} bytes, at most ${Limits.valueBytesMax} are allowed`)
    : undefined

export const revisionFault = (revision: number): Invalid | undefined =>
  Number.isSafeInteger(revision) && revision >= 0
    ? undefined
    : refuse("RevisionInvalid", `${revision} is not a valid revision: it must be an integer from 0`)

export const lease = (id: LeaseId.LeaseId): Invalid | undefined =>
  LeaseId.isValid(id) ? undefined : refuse("LeaseInvalid", LeaseId.invalidMessage(id))

export const leaseTime = (millis: number): Invalid | undefined =>
  Number.isSafeInteger(millis) && millis >= 1 && millis <= Limits.leaseMillisMax ? undefined : refuse(
    "LeaseInvalid",
    `the time of a lease must be above 0 and at most ${Limits.leaseMillisMax / 1000} s, not ${millis / 1000} s`
  )

/** Undefined if the operation may be proposed. */
export const write = (op: WriteOp): Invalid | undefined => {
  switch (op._tag) {
    case "Put":
      return keys(op.key, undefined) ?? value(op.value)
    case "Delete":
      return keys(op.key, op.end)
    case "CompareAndSwap":
      return keys(op.key, undefined) ?? value(op.value) ?? revisionFault(op.expected)
    case "CompareAndDelete":
      return keys(op.key, undefined) ?? revisionFault(op.expected)
  }
}

/** Undefined if the range may be read. */
export const range = (op: RangeOp): Invalid | undefined =>
  keys(op.key, op.end) ?? (Number.isSafeInteger(op.limit) && op.limit >= 0
    ? op.details === undefined ? undefined : details(op.details)
    : refuse("LimitInvalid", `${op.limit} is not a valid limit: it must be an integer from 0`))

const details = ({
  maxCreateRevision = 0,
  maxModRevision = 0,
  minCreateRevision = 0,
  minModRevision = 0,
  revision = 0
}: RangeDetails): Invalid | undefined =>
  revisionFault(revision) ?? revisionFault(minModRevision) ?? revisionFault(maxModRevision) ??
    revisionFault(minCreateRevision) ??
    revisionFault(maxCreateRevision)

/** The newest revision of a store, and the oldest. */
export interface Revisions {
  readonly revision: number
  readonly compactedRevision: number
}

/** Undefined if the store has this revision. */
export const storedRevision = (wanted: number, { compactedRevision, revision }: Revisions): Invalid | undefined => {
  if (wanted > revision) {
    return refuse("FutureRevision", `there is no revision ${wanted} yet: the newest one is ${revision}`)
  }
  return wanted >= compactedRevision
    ? undefined
    : refuse("Compacted", `revision ${wanted} was compacted: the oldest that can be read is ${compactedRevision}`)
}
