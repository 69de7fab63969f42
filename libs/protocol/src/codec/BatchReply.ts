/**
 * The frames that a server sends on a batch connection: the results of one batch, in the order of its operations, or a
 * notice about the connection. Batches can be answered in any order.
 *
 * Layout, big-endian, after the length of the frame: batch id u32, result count u16, then for each result a tag u8 and
 *
 * - 1 `Put`: revision u64
 * - 2 `Delete`: revision u64, deleted u32
 * - 3 `Compared`: revision u64, flags u8 (1 succeeded, 2 a key-value follows, 4 its value is left out)
 * - 4 `Range`: revision u64, more u8, count u32, key-values
 * - 5 `Invalid`: reason u8, message length u16, message
 * - 6 `Failed`: reason u8, message length u16 (65535: same message as the previous failure), message
 * - 7 `Range` with the number of keys in the range u64 at the end, if the operation asked for it
 * - 8 `Transaction`: see `TransactionResultCodec`
 *
 * `KeyValueCodec` has the layout of a key-value. A notice is batch id 0, code u8, message length u16, message.
 */
import { Option } from "effect"
import * as Bytes from "../Bytes.ts"
import { lengthBytes } from "../connection/Frame.ts"
import type { Violation } from "../connection/Frame.ts"
import * as KeyValueCodec from "./KeyValueCodec.ts"
import * as KeyValues from "../keys/KeyValues.ts"
import * as Limits from "../Limits.ts"
import { failureReasons, invalidReasons, returnsKeys } from "../keys/Operation.ts"
import type { Failed, FoundKey, KeyValue, Result, Step, Transaction } from "../keys/Operation.ts"
import * as TransactionResultCodec from "./TransactionResultCodec.ts"

export interface Reply {
  readonly _tag: "Reply"
  readonly id: number
  readonly results: ReadonlyArray<Result>
}

/**
 * - `Malformed`, `TooLarge`: the client broke the protocol. The server closes the connection.
 * - `ShuttingDown`: the server still answers open batches but accepts no new ones. Use another member.
 * - `Leading`, `NotLeading`: whether this member is the leader. Sent after the hello and after each change of leader. A
 *   follower forwards writes to the leader.
 * - `Stalled`: the client did not read replies, or did not finish a frame, for too long. The server closes the
 *   connection.
 */
export const noticeCodes = ["Malformed", "TooLarge", "ShuttingDown", "Stalled", "Leading", "NotLeading"] as const

export interface Notice {
  readonly _tag: "Notice"
  readonly code: (typeof noticeCodes)[number]
  readonly message: string
}

/** The store cuts or refuses the result of a transaction at its limit. The first key of a range may exceed that. */
const transactionKeysBytesMax = Limits.transactionAnswerBytesMax + KeyValueCodec.headBytes + Limits.keyBytesMax +
  Limits.valueBytesMax

/** The result of a step without its keys, and that of a transaction without its steps. */
const stepBytesMax = 16

/** The most bytes that the result of a transaction can have. 0 if it returns no keys: then it is shorter than the request. */
export const answerBound = (transaction: Transaction): number => {
  const keys = keysBound(transaction)
  return keys === 0
    ? 0
    : Math.min(keys, transaction.answerBytesMax ?? keys, transactionKeysBytesMax) + stepsIn(transaction) * stepBytesMax
}

const sumOf = (steps: ReadonlyArray<Step>, of: (step: Step) => number): number => {
  let sum = 0
  for (const step of steps) sum += of(step)
  return sum
}

const stepsIn = (step: Step): number =>
  step._tag === "Transaction" ? 1 + Math.max(sumOf(step.success, stepsIn), sumOf(step.failure, stepsIn)) : 1

const keysBound = (step: Step): number => {
  if (step._tag === "Transaction") return Math.max(sumOf(step.success, keysBound), sumOf(step.failure, keysBound))
  if (step._tag === "Grant" || step._tag === "Revoke" || !returnsKeys(step)) return 0
  const isBare = step._tag === "Range" && step.details?.keysOnly === true
  const rest = KeyValueCodec.headBytes + (isBare ? 0 : Limits.valueBytesMax)
  if (step._tag === "Put" || step.end.length === 0) return step.key.length + rest
  return ((step._tag === "Range" && step.limit) || Infinity) * (Limits.keyBytesMax + rest)
}

const headBytes = 6
const asBefore = 0xffff

/** Replaces results that would make a reply too large. */
const answerTooLarge: Failed = {
  _tag: "Failed",
  reason: "AnswerTooLarge",
  message: "the results of this batch are too large for one reply: repeat this operation in a smaller batch"
}

/** The transaction must not be repeated. */
const transactionTooLarge: Failed = {
  _tag: "Failed",
  reason: "Unknown",
  message: "the transaction was carried out, but its results are too large for one reply: read the keys"
}

/** Results up to this size contain no keys and are never replaced. */
const smallBytesMax = 14

/**
 * Encodes a whole frame, including its length. Results that contain keys are replaced by `AnswerTooLarge` if the frame
 * would exceed `bytesTarget`. The result of a write that changed something contains no keys. So it is never replaced,
 * and the client never repeats such a write.
 */
export const encode = (
  id: number,
  results: ReadonlyArray<Result>,
  bytesTarget: number = Limits.replyBytesTarget
): Uint8Array => {
  let length = lengthBytes + headBytes
  let cut: Array<Result> | undefined
  let before: Failed | undefined
  let beforeBytes: Uint8Array = Bytes.empty
  const messages: Array<Uint8Array> = []
  for (let i = 0; i < results.length; i++) {
    let result = results[i]!
    let size = resultBytes(result)
    if (size > smallBytesMax && length + size > bytesTarget) {
      cut ??= results.slice()
      cut[i] = result = result._tag === "Transaction" ? transactionTooLarge : answerTooLarge
      size = 0
    }
    if (size === 0) {
      // Messages are encoded already in this pass, because their size in bytes is not known before.
      if (result._tag === "Failed" && before !== undefined && sameFailure(before, result)) size = 4
      else {
        beforeBytes = Bytes.message((result as Failed).message)
        messages.push(beforeBytes)
        size = 4 + beforeBytes.length
      }
      before = result._tag === "Failed" ? result : undefined
    }
    length += size
  }
  const writer = new Bytes.Writer(length)
  writer.uint32(length - lengthBytes)
  writer.uint32(id)
  writer.uint16(results.length)
  encodeResults(writer, cut ?? results, messages)
  return writer.bytes
}

const sameFailure = (a: Failed, b: Failed): boolean => a === b || (a.reason === b.reason && a.message === b.message)

/** Size of a result, or 0 if it has a message, which has to be encoded first. */
const resultBytes = (result: Result): number => {
  switch (result._tag) {
    case "Put":
      return 9
    case "Delete":
      return 13
    case "Compared":
      return 10 + (Option.isSome(result.current) ? foundKeyBytes(result.current.value) : 0)
    case "Range": {
      let size = result.count === undefined ? 14 : 22
      for (let i = 0; i < result.kvs.length; i++) size += KeyValueCodec.bytesOf(result.kvs[i]!)
      return size
    }
    case "Transaction":
      return 1 + TransactionResultCodec.bytesOf(result)
    case "Invalid":
    case "Failed":
      return 0
  }
}

const foundKeyBytes = (found: FoundKey): number =>
  KeyValueCodec.headBytes + found.key.length + (Option.isSome(found.value) ? found.value.value.length : 0)

const encodeResults = (
  writer: Bytes.Writer,
  results: ReadonlyArray<Result>,
  messages: ReadonlyArray<Uint8Array>
): void => {
  let next = 0
  let before: Failed | undefined
  for (let i = 0; i < results.length; i++) {
    const result = results[i]!
    switch (result._tag) {
      case "Put": {
        writer.uint8(1)
        writer.uint64(result.revision)
        break
      }
      case "Delete": {
        writer.uint8(2)
        writer.uint64(result.revision)
        writer.uint32(result.deleted)
        break
      }
      case "Compared": {
        writer.uint8(3)
        writer.uint64(result.revision)
        encodeFound(writer, result.succeeded ? 1 : 0, result.current)
        break
      }
      case "Range": {
        writer.uint8(result.count === undefined ? 4 : 7)
        writer.uint64(result.revision)
        writer.uint8(result.more ? 1 : 0)
        writer.uint32(result.kvs.length)
        for (let k = 0; k < result.kvs.length; k++) KeyValueCodec.write(writer, result.kvs[k]!, result.kvs[k]!.value)
        if (result.count !== undefined) writer.uint64(result.count)
        break
      }
      case "Transaction": {
        writer.uint8(8)
        TransactionResultCodec.write(writer, result)
        break
      }
      case "Invalid": {
        writer.uint8(5)
        writer.uint8(invalidReasons.indexOf(result.reason))
        encodeMessage(writer, messages[next++]!)
        before = undefined
        break
      }
      case "Failed": {
        writer.uint8(6)
        writer.uint8(failureReasons.indexOf(result.reason))
        if (before !== undefined && sameFailure(before, result)) writer.uint16(asBefore)
        else encodeMessage(writer, messages[next++]!)
        before = result
        break
      }
    }
  }
}

const encodeMessage = (writer: Bytes.Writer, message: Uint8Array): void => {
  writer.uint16(message.length)
  writer.put(message)
}

/** Writes the flags, and the key-value if there is one. */
const encodeFound = (writer: Bytes.Writer, flags: number, current: Option.Option<FoundKey>): void => {
  if (Option.isNone(current)) return writer.uint8(flags)
  const { value } = current.value
  writer.uint8(flags + (Option.isSome(value) ? 2 : 6))
  KeyValueCodec.write(writer, current.value, Option.isSome(value) ? value.value : Bytes.empty)
}

/** Encodes a notice as a whole frame. */
export const encodeNotice = (code: Notice["code"], message: string): Uint8Array => {
  const bytes = Bytes.message(message)
  const writer = new Bytes.Writer(lengthBytes + 7 + bytes.length)
  writer.uint32(7 + bytes.length)
  writer.uint32(0)
  writer.uint8(noticeCodes.indexOf(code))
  encodeMessage(writer, bytes)
  return writer.bytes
}

/** Decodes one frame (without its length). Keys and values are views of it. Never throws. */
export const decode = (frame: Uint8Array): Reply | Notice | Violation => {
  const reader = new Bytes.Reader(frame)
  const id = reader.uint32()
  if (id === 0) {
    const code = noticeCodes[reader.uint8()]
    const message = Bytes.text(reader.take(reader.uint16()))
    if (reader.failed || code === undefined || reader.remaining > 0) return malformed("a notice that cannot be read")
    return { _tag: "Notice", code, message }
  }
  const count = reader.uint16()
  if (reader.failed || count * 4 > reader.remaining) {
    return malformed(`the reply to batch ${id} is too short for its ${count} results`)
  }
  const results: Array<Result> = []
  let before: Failed | undefined
  for (let i = 0; i < count; i++) {
    const result = decodeResult(reader, before)
    if (result === undefined || reader.failed) {
      return malformed(`the reply to batch ${id} has a result ${i} that cannot be read`)
    }
    if (result._tag === "Failed") before = result
    else if (result._tag === "Invalid") before = undefined
    results.push(result)
  }
  if (reader.remaining > 0) return malformed(`the reply to batch ${id} has ${reader.remaining} bytes too many`)
  return { _tag: "Reply", id, results }
}

const decodeResult = (reader: Bytes.Reader, before: Failed | undefined): Result | undefined => {
  const tag = reader.uint8()
  switch (tag) {
    case 1:
      return { _tag: "Put", revision: reader.uint64() }
    case 2: {
      const revision = reader.uint64()
      return { _tag: "Delete", revision, deleted: reader.uint32() }
    }
    case 3: {
      const revision = reader.uint64()
      const flags = reader.uint8()
      const current = decodeFound(reader, flags & ~1)
      return current === undefined
        ? undefined
        : { _tag: "Compared", revision, succeeded: (flags & 1) === 1, current }
    }
    case 4:
    case 7: {
      const revision = reader.uint64()
      const more = reader.uint8() === 1
      const count = reader.uint32()
      if (count * KeyValueCodec.headBytes > reader.remaining) return undefined
      const kvs: Array<KeyValue> = []
      for (let k = 0; k < count; k++) kvs.push(KeyValueCodec.read(reader))
      return { _tag: "Range", revision, kvs, more, ...tag === 7 ? { count: reader.uint64() } : {} }
    }
    case 5: {
      const reason = invalidReasons[reader.uint8()]
      const message = Bytes.text(reader.take(reader.uint16()))
      return reason === undefined ? undefined : { _tag: "Invalid", reason, message }
    }
    case 6: {
      const reason = failureReasons[reader.uint8()]
      const length = reader.uint16()
      if (length === asBefore) return before?.reason === reason ? before : undefined
      const message = Bytes.text(reader.take(length))
      return reason === undefined ? undefined : { _tag: "Failed", reason, message }
    }
    case 8:
      return TransactionResultCodec.read(reader)
    default:
      return undefined
  }
}

/** Returns undefined for unknown flags. */
const decodeFound = (reader: Bytes.Reader, flags: number): Option.Option<FoundKey> | undefined => {
  if (flags === 0) return Option.none()
  if (flags !== 2 && flags !== 6) return undefined
  const kv = KeyValueCodec.read(reader)
  if (flags === 6 && kv.value.length > 0) return undefined
  return Option.some(KeyValues.withJson({ ...kv, value: flags === 2 ? Option.some(kv.value) : Option.none() }))
}

const malformed = (message: string): Violation => ({ code: "Malformed", message })
