/**
 * Layout of a transaction, in a batch and in the log, big-endian: number of conditions u16, conditions, number of
 * operations u16 and operations for success, the same for failure. With `answerBytesMax`, 65535 as u16 and that
 * limit as u32 come first. With `overdraft`, 65534 as u16 and its parts as u8 come before that.
 *
 * A condition: position in `conditionTargets` u8, position in `relations` u8, key length u32, end length u32, key, end,
 * then the expected number u64, or length u32 and bytes of the expected value. A comparison with a wide id of a lease has 128
 * in place of the target, and the id as i64.
 *
 * An operation is a tag u8 and
 *
 * - 1 `Put`, 8 `Put` that returns the previous key: key length u32, value length u32, key, value
 * - 2 `Delete`, 9 `Delete` that returns the previous keys: key length u32, end length u32, key, end
 * - 5, 6 `Range`: see `RangeCodec`
 * - 7 `Transaction`
 * - 10 `Put` with a lease, 11 with a time to live: returns the previous key u8, lease or seconds u64, key length u32,
 *   value length u32, key, value
 * - 12 `Grant`: id u64, milliseconds u64
 * - 13 `Revoke`: id u64
 * - 14, 15, 16: as 10, 12 and 13, with a wide id (`LeaseId`) as i64
 * - 17 a `Put` that depends on its key: flags u8 (1 keeps the value, 2 keeps the lease, 4 increment), the increment as i64 if
 *   flagged, then the put with its own tag
 *
 * This is also a stored format: later versions add tags, and never change one.
 */
import type * as Bytes from "../Bytes.ts"
import { isWide, type LeaseId } from "../keys/LeaseId.ts"
import * as Limits from "../Limits.ts"
import type { Condition, Step, Transaction } from "../keys/Operation.ts"
import { conditionTargets, relations } from "../keys/Operation.ts"
import * as RangeCodec from "./RangeCodec.ts"
import { overdraftPartsMax } from "../admin/SpaceLimit.ts"

const tag = {
  put: 1,
  delete: 2,
  range: 5,
  rangeWithDetails: 6,
  transaction: 7,
  putPrevious: 8,
  deletePrevious: 9,
  putLease: 10,
  putTtl: 11,
  grant: 12,
  revoke: 13,
  putWideLease: 14,
  grantWide: 15,
  revokeWide: 16,
  dependentPut: 17
}

const putFlag = { keepValue: 1, keepLease: 2, increment: 4, all: 7 }

type Put = Extract<Step, { readonly _tag: "Put" }>

const targetWideLease = 128

export const bytesOf = (transaction: Transaction): number =>
  (transaction.overdraft === undefined ? 0 : 3) + (transaction.answerBytesMax === undefined ? 0 : 6) +
  partsBytes(transaction)

const partsBytes = ({ conditions, failure, success }: Transaction): number => {
  let bytes = 6
  for (const condition of conditions) bytes += conditionBytes(condition)
  for (const step of success) bytes += stepBytes(step)
  for (const step of failure) bytes += stepBytes(step)
  return bytes
}

const conditionBytes = ({ end, expected, key }: Condition): number =>
  10 + key.length + end.length + (typeof expected === "object" ? 4 + expected.length : 8)

const stepBytes = (step: Step): number => {
  switch (step._tag) {
    case "Put":
      return 9 + step.key.length + step.value.length + (lastsOf(step) === undefined ? 0 : 9) +
        (flagsOf(step) === 0 ? 0 : step.increment === undefined ? 2 : 10)
    case "Grant":
      return 17
    case "Revoke":
      return 9
    case "Delete":
      return 9 + step.key.length + step.end.length
    case "Range":
      return 1 + RangeCodec.bytesOf(step)
    case "Transaction":
      return 1 + partsBytes(step)
  }
}

const lastsOf = ({ lease, ttl }: Put): LeaseId | undefined => lease ?? ttl

const flagsOf = ({ increment, keepLease, keepValue }: Put): number =>
  (keepValue === true ? putFlag.keepValue : 0) | (keepLease === true ? putFlag.keepLease : 0) |
  (increment === undefined ? 0 : putFlag.increment)

/** In place of the number of conditions. No valid transaction has so many. */
const withAnswerLimit = 0xffff
const withOverdraft = 0xfffe

export const write = (writer: Bytes.Writer, transaction: Transaction): void => {
  if (transaction.overdraft !== undefined) {
    writer.uint16(withOverdraft)
    writer.uint8(transaction.overdraft)
  }
  if (transaction.answerBytesMax !== undefined) {
    writer.uint16(withAnswerLimit)
    writer.uint32(transaction.answerBytesMax)
  }
  writeParts(writer, transaction)
}

const writeParts = (writer: Bytes.Writer, { conditions, failure, success }: Transaction): void => {
  writer.uint16(conditions.length)
  for (const condition of conditions) writeCondition(writer, condition)
  for (const steps of [success, failure]) {
    writer.uint16(steps.length)
    for (const step of steps) writeStep(writer, step)
  }
}

const writeCondition = (writer: Bytes.Writer, { end, expected, key, relation, target }: Condition): void => {
  writer.uint8(isWide(expected) ? targetWideLease : conditionTargets.indexOf(target))
  writer.uint8(relations.indexOf(relation))
  writePair(writer, key, end)
  if (typeof expected !== "object") return writeNumber(writer, expected)
  writer.uint32(expected.length)
  writer.put(expected)
}

const writeStep = (writer: Bytes.Writer, step: Step): void => {
  switch (step._tag) {
    case "Put": {
      const flags = flagsOf(step)
      if (flags !== 0) {
        writer.uint8(tag.dependentPut)
        writer.uint8(flags)
        if (step.increment !== undefined) writer.int64(BigInt(step.increment))
      }
      const lasts = lastsOf(step)
      if (lasts === undefined) writer.uint8(step.previous === true ? tag.putPrevious : tag.put)
      else {
        writer.uint8(step.lease === undefined ? tag.putTtl : isWide(lasts) ? tag.putWideLease : tag.putLease)
        writer.uint8(step.previous === true ? 1 : 0)
        writeNumber(writer, lasts)
      }
      return writePair(writer, step.key, step.value)
    }
    case "Grant": {
      writer.uint8(isWide(step.id) ? tag.grantWide : tag.grant)
      writeNumber(writer, step.id)
      return writer.uint64(step.ttlMillis)
    }
    case "Revoke": {
      writer.uint8(isWide(step.id) ? tag.revokeWide : tag.revoke)
      return writeNumber(writer, step.id)
    }
    case "Delete": {
      writer.uint8(step.previous === true ? tag.deletePrevious : tag.delete)
      return writePair(writer, step.key, step.end)
    }
    case "Range": {
      writer.uint8(RangeCodec.tagOf(step))
      return RangeCodec.write(writer, step)
    }
    case "Transaction": {
      writer.uint8(tag.transaction)
      return writeParts(writer, step)
    }
  }
}

const writeNumber = (writer: Bytes.Writer, value: number | bigint): void =>
  typeof value === "number" ? writer.uint64(value) : writer.int64(value)

const writePair = (writer: Bytes.Writer, a: Uint8Array, b: Uint8Array): void => {
  writer.uint32(a.length)
  writer.uint32(b.length)
  writer.put(a)
  writer.put(b)
}

/** Keys and values are views of the reader's bytes. Undefined if it is not valid or has too many levels. */
export const read = (reader: Bytes.Reader, level = 1): Transaction | undefined => {
  if (level > Limits.transactionLevelsMax) return undefined
  const first = reader.uint16()
  if (level > 1 || first !== withOverdraft) return readAfter(first, reader, level)
  const overdraft = reader.uint8()
  const transaction = readAfter(reader.uint16(), reader, level)
  return overdraft >= 1 && overdraft <= overdraftPartsMax ? transaction && { ...transaction, overdraft } : undefined
}

const readAfter = (first: number, reader: Bytes.Reader, level: number): Transaction | undefined => {
  const answerBytesMax = level === 1 && first === withAnswerLimit ? reader.uint32() : undefined
  const conditions = readAll(reader, readCondition, answerBytesMax === undefined ? first : reader.uint16())
  const success = conditions && readAll(reader, (reader) => readStep(reader, level))
  const failure = success && readAll(reader, (reader) => readStep(reader, level))
  if (conditions === undefined || success === undefined || failure === undefined) return undefined
  return answerBytesMax === undefined
    ? { _tag: "Transaction", conditions, success, failure }
    : { _tag: "Transaction", conditions, success, failure, answerBytesMax }
}

const readAll = <A>(
  reader: Bytes.Reader,
  readOne: (reader: Bytes.Reader) => A | undefined,
  count: number = reader.uint16()
): Array<A> | undefined => {
  const all: Array<A> = []
  for (let i = 0; i < count; i++) {
    const one = readOne(reader)
    if (one === undefined || reader.failed) return undefined
    all.push(one)
  }
  return all
}

const readCondition = (reader: Bytes.Reader): Condition | undefined => {
  const first = reader.uint8()
  const target = first === targetWideLease ? "lease" : conditionTargets[first]
  const relation = relations[reader.uint8()]
  const [key, end] = readPair(reader)
  const expected = target === "value" ? reader.take(reader.uint32()) : readNumber(reader, first === targetWideLease)
  return target === undefined || relation === undefined ? undefined : { key, end, target, relation, expected }
}

const readStep = (reader: Bytes.Reader, level: number): Step | undefined => {
  const first = reader.uint8()
  switch (first) {
    case tag.put:
    case tag.putPrevious: {
      const [key, value] = readPair(reader)
      return { _tag: "Put", key, value, ...first === tag.putPrevious ? { previous: true } : {} }
    }
    case tag.delete:
    case tag.deletePrevious: {
      const [key, end] = readPair(reader)
      return { _tag: "Delete", key, end, ...first === tag.deletePrevious ? { previous: true } : {} }
    }
    case tag.range:
      return RangeCodec.read(reader, false)
    case tag.rangeWithDetails:
      return RangeCodec.read(reader, true)
    case tag.transaction:
      return read(reader, level + 1)
    case tag.putLease:
    case tag.putWideLease:
    case tag.putTtl: {
      const previous = reader.uint8() === 1 ? { previous: true } : {}
      const lasts = readNumber(reader, first === tag.putWideLease)
      const [key, value] = readPair(reader)
      return {
        _tag: "Put",
        key,
        value,
        ...previous,
        ...first === tag.putTtl ? { ttl: Number(lasts) } : { lease: lasts }
      }
    }
    case tag.dependentPut:
      return readDependentPut(reader, level)
    case tag.grant:
    case tag.grantWide:
      return { _tag: "Grant", id: readNumber(reader, first === tag.grantWide), ttlMillis: reader.uint64() }
    case tag.revoke:
    case tag.revokeWide:
      return { _tag: "Revoke", id: readNumber(reader, first === tag.revokeWide) }
    default:
      return undefined
  }
}

const readDependentPut = (reader: Bytes.Reader, level: number): Put | undefined => {
  const flags = reader.uint8()
  const increment = (flags & putFlag.increment) === 0 ? undefined : Number(reader.int64())
  const isValid = flags > 0 && flags <= putFlag.all && Number.isSafeInteger(increment ?? 0)
  const put = isValid && reader.bytes[reader.offset] !== tag.dependentPut ? readStep(reader, level) : undefined
  return put?._tag !== "Put" ? undefined : {
    ...put,
    ...(flags & putFlag.keepValue) === 0 ? {} : { keepValue: true },
    ...(flags & putFlag.keepLease) === 0 ? {} : { keepLease: true },
    ...increment === undefined ? {} : { increment }
  }
}

/** An id has only one encoding. So a transaction without wide ids never has tags that an older member does not know. */
const readNumber = (reader: Bytes.Reader, isTaggedWide: boolean): number | bigint => {
  if (!isTaggedWide) return reader.uint64()
  const id = reader.int64()
  if (!isWide(id)) reader.failed = true
  return id
}

const readPair = (reader: Bytes.Reader): readonly [Uint8Array, Uint8Array] => {
  const first = reader.uint32()
  const second = reader.uint32()
  return [reader.take(first), reader.take(second)]
}
