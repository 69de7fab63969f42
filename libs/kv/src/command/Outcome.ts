/**
 * The result of a command, as bytes that raft returns to the proposer.
 *
 * Layouts (integers big-endian):
 *
 * - 1 put: revision u64
 * - 2 deleted: revision u64, number of keys u32
 * - 3 comparison succeeded: revision u64
 * - 4 comparison failed, there is no such key: revision u64
 * - 5 comparison failed, with the present key: revision u64, mod, create revision and version u64 each, lease u64, key
 *   length u32, key, value rest. If the top bit of the key length is set, the lease is a wide id, as i64
 * - 6 the same without the value, which is longer than `Limits.inlineValueBytesMax`, so that many comparisons with one
 *   large value cost little
 * - 7 transaction: see `TransactionResultCodec` of @dkv/protocol
 * - 8 compacted: revision u64
 * - 9 not compacted, since it was done before or the revision is in the future: revision and compacted revision u64
 *   each
 * - 16 malformed command, 17 unsupported command, 18 range too large, 19 the result of the transaction would be too
 *   large, 20 the store has reached its limit of space, 21 there is no such lease, 22 there is one with this id
 *   already, 23 a lease has too many keys, or there are too many leases, 24 the writer may not do this
 * - 25 a change of users or roles has no effect: position of the reason in `AccessDraft.refusals` u8
 * - 26 a put needs a key that does not exist, 27 an increment has no number, 28 the values that the puts keep are too large,
 *   29 a transaction reads a revision that the store does not have: that one, the newest and the compacted one u64 each
 * - 30 a transaction has taken effect, but has no result
 * - 32 refused because of an alarm `NoSpace`, 33 because of an alarm `Corrupt`, 34 there are too many alarms
 *
 * A command about an alarm has the result 3 if it has changed something, and otherwise 4.
 */
import { Bytes, LeaseId as WireLeaseId, TransactionResultCodec } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Option } from "effect"
import { getUint32, getUint64, putText, putUint32, putUint64 } from "../format/Bytes.ts"
import { type CurrentRow, putValue } from "../format/CurrentRow.ts"
import * as LeaseId from "../format/LeaseId.ts"
import * as Space from "../format/Space.ts"
import { type Refusal, refusals } from "../users/AccessDraft.ts"
import type { CompactResult, Failed, FoundKey, Invalid, WriteResult } from "../Types.ts"
import * as Limits from "../Limits.ts"
import * as Checks from "./Checks.ts"

const tag = {
  put: 1,
  deleted: 2,
  done: 3,
  missing: 4,
  differs: 5,
  differsLong: 6,
  transaction: 7,
  compacted: 8,
  notCompacted: 9,
  malformed: 16,
  unsupported: 17,
  rangeTooLarge: 18,
  answerTooLarge: 19,
  noSpace: 20,
  leaseNotFound: 21,
  leaseExists: 22,
  leaseFull: 23,
  denied: 24,
  accessRefused: 25,
  keyNotFound: 26,
  notANumber: 27,
  keptTooLarge: 28,
  noRevision: 29,
  withoutResult: 30,
  spaceAlarm: 32,
  corruptAlarm: 33,
  alarmsFull: 34
} as const

const flagWideLease = 2 ** 31

const withRevision = (first: number, revision: number, size: number): Uint8Array => {
  const bytes = new Uint8Array(size)
  bytes[0] = first
  putUint64(bytes, 1, revision)
  return bytes
}

export const put = (revision: number): Uint8Array => withRevision(tag.put, revision, 9)

export const deleted = (revision: number, keys: number): Uint8Array => {
  const bytes = withRevision(tag.deleted, revision, 13)
  putUint32(bytes, 9, keys)
  return bytes
}

export const compacted = (revision: number): Uint8Array => withRevision(tag.compacted, revision, 9)

export const notCompacted = (revision: number, compactedRevision: number): Uint8Array => {
  const bytes = withRevision(tag.notCompacted, revision, 17)
  putUint64(bytes, 9, compactedRevision)
  return bytes
}

/** The result of a compaction up to `wanted` for the caller. */
export const decodeCompaction = (bytes: Uint8Array, wanted: number): CompactResult | Invalid => {
  if (bytes[0] === tag.compacted) return { _tag: "Compacted", revision: getUint64(bytes, 1), compactedRevision: wanted }
  if (bytes[0] !== tag.notCompacted) return storeRefusals.get(bytes[0]) ?? resultUnsupported
  const revision = getUint64(bytes, 1)
  return wanted > revision
    ? invalid("FutureRevision", `there is no revision ${wanted} yet: the newest one is ${revision}`)
    : invalid("Compacted", `revision ${wanted} was compacted before: everything up to ${getUint64(bytes, 9)} is`)
}

export const done = (revision: number): Uint8Array => withRevision(tag.done, revision, 9)

export const missing = (revision: number): Uint8Array => withRevision(tag.missing, revision, 9)

/**
 * `row` has its value in memory if the value is short enough to be returned. This depends only on the length, which all
 * members know.
 */
export const differs = (revision: number, key: string, row: CurrentRow): Uint8Array => {
  const isShown = row.valueBytes <= Limits.inlineValueBytesMax
  const size = 45 + key.length + (isShown ? row.valueBytes : 0)
  const bytes = withRevision(isShown ? tag.differs : tag.differsLong, revision, size)
  putUint64(bytes, 9, row.main)
  putUint64(bytes, 17, row.create)
  putUint64(bytes, 25, row.version)
  LeaseId.put(bytes, 33, row.lease)
  putUint32(bytes, 41, typeof row.lease === "number" ? key.length : flagWideLease + key.length)
  putText(bytes, 45, key)
  if (isShown) putValue(bytes, 45 + key.length, row.value!)
  return bytes
}

export const malformed = Uint8Array.of(tag.malformed)
export const unsupported = Uint8Array.of(tag.unsupported)
export const rangeTooLarge = Uint8Array.of(tag.rangeTooLarge)
export const answerTooLarge = Uint8Array.of(tag.answerTooLarge)
export const noSpace = Uint8Array.of(tag.noSpace)
export const leaseNotFound = Uint8Array.of(tag.leaseNotFound)
export const leaseExists = Uint8Array.of(tag.leaseExists)
export const leaseFull = Uint8Array.of(tag.leaseFull)

export const keyNotFound: Uint8Array = Uint8Array.of(tag.keyNotFound)
export const notANumber: Uint8Array = Uint8Array.of(tag.notANumber)
export const keptTooLarge: Uint8Array = Uint8Array.of(tag.keptTooLarge)
export const withoutResult: Uint8Array = Uint8Array.of(tag.withoutResult)

export const noRevision = (wanted: number, { compactedRevision, revision }: Checks.Revisions): Uint8Array => {
  const bytes = withRevision(tag.noRevision, wanted, 25)
  putUint64(bytes, 9, revision)
  putUint64(bytes, 17, compactedRevision)
  return bytes
}

export const corruptAlarm = Uint8Array.of(tag.corruptAlarm)
export const alarmsFull = Uint8Array.of(tag.alarmsFull)
const spaceAlarm = Uint8Array.of(tag.spaceAlarm)

/** The result of a put in a store that refuses it (`Space.isFull`). */
export const refusedPut = (space: Space.Space): Uint8Array =>
  space.alarms === undefined ? noSpace : Space.hasAlarm(space, "Corrupt") ? corruptAlarm : spaceAlarm

export const denied = Uint8Array.of(tag.denied)

export const accessRefused = (refusal: Refusal): Uint8Array =>
  Uint8Array.of(tag.accessRefused, refusals.indexOf(refusal))

export const transaction = (result: Operation.TransactionResult): Uint8Array => {
  const writer = new Bytes.Writer(1 + TransactionResultCodec.bytesOf(result))
  writer.uint8(tag.transaction)
  TransactionResultCodec.write(writer, result)
  return writer.bytes
}

const invalid = (reason: Invalid["reason"], message: string): Invalid => ({ _tag: "Invalid", reason, message })

const resultRangeTooLarge = invalid(
  "RangeTooLarge",
  `the range has more than ${Limits.deleteKeysMax} keys: delete smaller ranges, or complete the upgrade of the cluster`
)

const resultUnsupported = invalid(
  "Unsupported",
  "a member that applied the command does not know it: bring all members to one version, then try again"
)

const resultNoSpace = invalid(
  "NoSpace",
  "the store is full, and nothing was written: delete keys, or remove old revisions with dkvctl compact, or raise the limit with dkvctl cluster-settings --space-limit"
)

const storeRefusals: ReadonlyMap<number | undefined, Invalid> = new Map([
  [tag.noSpace, resultNoSpace],
  [
    tag.spaceAlarm,
    invalid(
      "NoSpace",
      "the alarm NoSpace is raised, and nothing was written: make room, then run dkvctl alarm disarm NoSpace"
    )
  ],
  [
    tag.corruptAlarm,
    invalid(
      "Corrupt",
      "the alarm Corrupt is raised, and nothing was changed: repair the member, then run dkvctl alarm disarm Corrupt"
    )
  ]
])

const resultAlarmsFull = invalid(
  "LimitInvalid",
  `${Limits.alarmsMax} alarms are raised already: disarm some with dkvctl alarm disarm`
)

/** The result of a command about an alarm: whether it has changed something. */
export const decodeAlarm = (bytes: Uint8Array): boolean | Invalid =>
  bytes[0] === tag.done || bytes[0] === tag.missing
    ? bytes[0] === tag.done
    : bytes[0] === tag.alarmsFull
    ? resultAlarmsFull
    : resultUnsupported

const resultAnswerTooLarge = invalid(
  "AnswerTooLarge",
  `the keys that the transaction returns have more than ${Limits.transactionAnswerBytesMax} bytes: ask for fewer of them`
)

const resultRangesTooLarge = invalid(
  "RangeTooLarge",
  `the ranges of the transaction have more than ${Limits.deleteKeysMax} keys: use smaller ranges. A delete that is the last operation has no limit, once the upgrade of the cluster is complete`
)

const resultUnknown: Failed = {
  _tag: "Failed",
  reason: "Unknown",
  message: "the transaction has taken effect, but the old revisions that it reads are too large for its result, " +
    "or were lost to disk damage: read them in a call of their own"
}

const stepRefusals: ReadonlyMap<number | undefined, Invalid> = new Map([
  [
    tag.keyNotFound,
    invalid("KeyNotFound", "nothing was written: a put can keep a value or a lease only if its key exists")
  ],
  [
    tag.notANumber,
    invalid(
      "NotANumber",
      "nothing was written: an increment needs a value and a sum that are integers between -(2^53 - 1) and 2^53 - 1"
    )
  ],
  [
    tag.keptTooLarge,
    invalid(
      "TransactionInvalid",
      `the values that the transaction keeps have more than ${Limits.keptBytesMax} bytes: divide it`
    )
  ],
  [tag.leaseNotFound, invalid("LeaseNotFound", "there is no such lease: it has ended, or never began")],
  [tag.leaseExists, invalid("LeaseExists", "there is a lease with this id already: choose another one")],
  [
    tag.leaseFull,
    invalid(
      "LeaseFull",
      `nothing was written: a cluster has at most ${Limits.leasesMax} leases, and a lease ${Limits.largeLeaseKeysMax} keys, or ${Limits.leaseKeysMax} until the upgrade of the cluster is complete`
    )
  ]
])

const resultDenied = invalid(
  "PermissionDenied",
  "the user may not do this: an administrator can allow it with dkvctl role grant-permission"
)

/** The result of a change of users, roles or logins: why it has no effect, or undefined. */
export const decodeAccess = (bytes: Uint8Array): Refusal | Invalid | undefined =>
  bytes[0] === tag.done ? undefined : bytes[0] === tag.accessRefused ? refusals[bytes[1]!] : resultUnsupported

/** The result of a transaction for the caller. */
export const decodeTransaction = (bytes: Uint8Array): Operation.TransactionResult | Invalid | Failed => {
  if (bytes[0] === tag.transaction) {
    const reader = new Bytes.Reader(bytes)
    reader.uint8()
    return TransactionResultCodec.read(reader) ?? resultUnsupported
  }
  if (bytes[0] === tag.withoutResult) return resultUnknown
  if (bytes[0] === tag.noRevision) {
    return Checks.storedRevision(getUint64(bytes, 1), {
      revision: getUint64(bytes, 9),
      compactedRevision: getUint64(bytes, 17)
    })!
  }
  if (bytes[0] === tag.denied) return resultDenied
  if (bytes[0] === tag.answerTooLarge) return resultAnswerTooLarge
  if (bytes[0] === tag.rangeTooLarge) return resultRangesTooLarge
  return stepRefusals.get(bytes[0]) ?? storeRefusals.get(bytes[0]) ?? resultUnsupported
}

/** The result for the caller. Unknown bytes are `Unsupported`: a newer member wrote them. */
export const decode = (bytes: Uint8Array): WriteResult => {
  switch (bytes[0]) {
    case tag.put:
      return { _tag: "Put", revision: getUint64(bytes, 1) }
    case tag.deleted:
      return { _tag: "Delete", revision: getUint64(bytes, 1), deleted: getUint32(bytes, 9) }
    case tag.done:
      return { _tag: "Compared", revision: getUint64(bytes, 1), succeeded: true, current: Option.none() }
    case tag.missing:
      return { _tag: "Compared", revision: getUint64(bytes, 1), succeeded: false, current: Option.none() }
    case tag.differs:
    case tag.differsLong:
      return {
        _tag: "Compared",
        revision: getUint64(bytes, 1),
        succeeded: false,
        current: Option.some(foundKey(bytes))
      }
    case tag.rangeTooLarge:
      return resultRangeTooLarge
    case tag.denied:
      return resultDenied
    default:
      return storeRefusals.get(bytes[0]) ?? resultUnsupported
  }
}

const foundKey = (bytes: Uint8Array): FoundKey => {
  const keyEnd = 45 + getUint32(bytes, 41) % flagWideLease
  const lease = LeaseId.get(bytes, 33, getUint32(bytes, 41) >= flagWideLease)
  return WireLeaseId.withWide({
    key: bytes.subarray(45, keyEnd),
    value: bytes[0] === tag.differs ? Option.some(bytes.subarray(keyEnd)) : Option.none(),
    createRevision: getUint64(bytes, 17),
    modRevision: getUint64(bytes, 9),
    version: getUint64(bytes, 25),
    lease: WireLeaseId.numberOf(lease)
  }, lease)
}

export { toKeyValue } from "../format/CurrentRow.ts"
