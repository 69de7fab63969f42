/**
 * Layout of the result of a transaction, in a reply and as raft's answer, big-endian: revision u64, succeeded u8,
 * number of results u16, then for each result a tag u8 and
 *
 * - 1 `Put`
 * - 2 `Delete`: number of keys u32
 * - 3 `Range`: more u8, number of keys u32, key-values; 4 the same, and the number of keys in the range u64
 * - 5 `Transaction`: succeeded u8, number of results u16, results
 * - 6 `Put` without a previous key, 7 `Put` with the previous key: key-value
 * - 8 `Delete` with the previous keys: number of keys u32, key-values
 * - 9 `Grant`: milliseconds u64
 * - 10 `Put` with an increment: the sum as i64, then the put with its own tag
 *
 * `KeyValueCodec` has the layout of a key-value. The revisions of the steps follow from the results: those
 * before the first change have the revision before that of the transaction.
 */
import { Option } from "effect"
import type * as Bytes from "../Bytes.ts"
import * as KeyValueCodec from "./KeyValueCodec.ts"
import * as Limits from "../Limits.ts"
import type { KeyValue, StepResult, TransactionResult } from "../keys/Operation.ts"

export const bytesOf = (result: TransactionResult): number => 8 + innerBytes(result)

const innerBytes = ({ results }: TransactionResult): number => {
  let bytes = 3
  for (const result of results) bytes += resultBytes(result)
  return bytes
}

const resultBytes = (result: StepResult): number => {
  switch (result._tag) {
    case "Put":
      return (result.sum === undefined ? 1 : 10) + (result.previous === undefined || Option.isNone(result.previous)
        ? 0
        : KeyValueCodec.bytesOf(result.previous.value))
    case "Delete":
      return 5 + keyValuesBytes(result.previous ?? [])
    case "Range":
      return (result.count === undefined ? 6 : 14) + keyValuesBytes(result.kvs)
    case "Transaction":
      return 1 + innerBytes(result)
    case "Grant":
      return 9
  }
}

const keyValuesBytes = (kvs: ReadonlyArray<KeyValue>): number => {
  let bytes = 0
  for (const kv of kvs) bytes += KeyValueCodec.bytesOf(kv)
  return bytes
}

export const write = (writer: Bytes.Writer, result: TransactionResult): void => {
  writer.uint64(result.revision)
  writeInner(writer, result)
}

const writeInner = (writer: Bytes.Writer, { results, succeeded }: TransactionResult): void => {
  writer.uint8(succeeded ? 1 : 0)
  writer.uint16(results.length)
  for (const result of results) writeResult(writer, result)
}

const writeResult = (writer: Bytes.Writer, result: StepResult): void => {
  switch (result._tag) {
    case "Put": {
      if (result.sum !== undefined) {
        writer.uint8(10)
        writer.int64(BigInt(result.sum))
      }
      if (result.previous === undefined) return writer.uint8(1)
      if (Option.isNone(result.previous)) return writer.uint8(6)
      writer.uint8(7)
      return KeyValueCodec.write(writer, result.previous.value, result.previous.value.value)
    }
    case "Delete": {
      writer.uint8(result.previous === undefined ? 2 : 8)
      writer.uint32(result.deleted)
      for (const kv of result.previous ?? []) KeyValueCodec.write(writer, kv, kv.value)
      return
    }
    case "Range": {
      writer.uint8(result.count === undefined ? 3 : 4)
      writer.uint8(result.more ? 1 : 0)
      writer.uint32(result.kvs.length)
      for (const kv of result.kvs) KeyValueCodec.write(writer, kv, kv.value)
      if (result.count !== undefined) writer.uint64(result.count)
      return
    }
    case "Transaction": {
      writer.uint8(5)
      return writeInner(writer, result)
    }
    case "Grant": {
      writer.uint8(9)
      return writer.uint64(result.ttlMillis)
    }
  }
}

/** Keys and values are views of the reader's bytes. Undefined if it is not valid. */
export const read = (reader: Bytes.Reader): TransactionResult | undefined => {
  const result = readInner(reader, reader.uint64(), 1)
  if (result !== undefined && changes(result)) setBeforeChange(result.results, result.revision - 1)
  return result
}

const changes = (result: StepResult): boolean =>
  result._tag === "Transaction"
    ? result.results.some(changes)
    : result._tag === "Put" || (result._tag === "Delete" && result.deleted > 0)

/** Gives the results before the first change their revision. */
const setBeforeChange = (results: ReadonlyArray<StepResult>, revision: number): void => {
  for (const result of results) {
    if (result._tag === "Transaction") setBeforeChange(result.results, revision)
    if (changes(result)) return
    Object.assign(result, { revision })
  }
}

const readInner = (reader: Bytes.Reader, revision: number, level: number): TransactionResult | undefined => {
  if (level > Limits.transactionLevelsMax) return undefined
  const succeeded = reader.uint8() === 1
  const count = reader.uint16()
  const results: Array<StepResult> = []
  for (let i = 0; i < count; i++) {
    const result = readResult(reader, revision, level)
    if (result === undefined || reader.failed) return undefined
    results.push(result)
  }
  return { _tag: "Transaction", revision, succeeded, results }
}

const readResult = (reader: Bytes.Reader, revision: number, level: number): StepResult | undefined => {
  const tag = reader.uint8()
  switch (tag) {
    case 1:
      return { _tag: "Put", revision }
    case 2:
      return { _tag: "Delete", revision, deleted: reader.uint32() }
    case 3:
    case 4: {
      const more = reader.uint8() === 1
      const kvs = readKeyValues(reader, reader.uint32())
      return kvs && { _tag: "Range", revision, kvs, more, ...tag === 4 ? { count: reader.uint64() } : {} }
    }
    case 5:
      return readInner(reader, revision, level + 1)
    case 6:
      return { _tag: "Put", revision, previous: Option.none() }
    case 7:
      return { _tag: "Put", revision, previous: Option.some(KeyValueCodec.read(reader)) }
    case 8: {
      const deleted = reader.uint32()
      const previous = readKeyValues(reader, deleted)
      return previous && { _tag: "Delete", revision, deleted, previous }
    }
    case 10: {
      const sum = Number(reader.int64())
      const put = reader.bytes[reader.offset] === 10 ? undefined : readResult(reader, revision, level)
      return put?._tag === "Put" ? { ...put, sum } : undefined
    }
    case 9:
      return { _tag: "Grant", revision, ttlMillis: reader.uint64() }
    default:
      return undefined
  }
}

const readKeyValues = (reader: Bytes.Reader, count: number): ReadonlyArray<KeyValue> | undefined => {
  if (count * KeyValueCodec.headBytes > reader.remaining) return undefined
  const kvs: Array<KeyValue> = []
  for (let i = 0; i < count; i++) kvs.push(KeyValueCodec.read(reader))
  return kvs
}
