/** Encodes the responses of `proto/etcd/kv.proto` and the events of watches, straight from the results of operations. */
import { Bytes } from "@dkv/protocol"
import type { Operation, Watch } from "@dkv/protocol"
import { Option } from "effect"
import { sizeOfBytes, sizeOfInteger, writer } from "./Writer.ts"

/** What a `ResponseHeader` says about the member, encoded. */
export type Sender = Uint8Array

/** The results in a transaction have only their revision. */
export const noSender: Sender = Bytes.empty

/** The ids are 16 hexadecimal digits. */
export const senderOf = (cluster: string, member: string, term: number): Sender => {
  writer.number(4, term)
  writer.integer(2, BigInt(`0x${member}`))
  writer.integer(1, BigInt(`0x${cluster}`))
  return writer.take()
}

/** A response of any kind, from all its other fields. */
export const withHeader = (sender: Sender, revision: number, fields: Uint8Array = Bytes.empty): Uint8Array => {
  writer.encoded(fields)
  writeHeader(sender, revision)
  return writer.take()
}

export const result = (sender: Sender, result: Operation.StepResult): Uint8Array => {
  writeResult(sender, result)
  return writer.take()
}

/** For each kind of result: its field in a `ResponseOp`, and the field of its keys or results. */
export const fields = {
  Range: { own: 1, content: 2 },
  Put: { own: 2, content: 2 },
  Delete: { own: 3, content: 3 },
  Transaction: { own: 4, content: 3 }
} as const

export const keys = (field: number, kvs: ReadonlyArray<Operation.KeyValue>): Uint8Array =>
  writer.exactly(kvs.reduce((size, kv) => size + sizeOfKey(kv, kv.value.length), 0), () => writeKeys(field, kvs))

/** What `keys` writes for a key whose value has this length. */
export const sizeOfKey = (kv: Operation.KeyValue, valueBytes: number): number =>
  sizeOfBytes(
    sizeOfBytes(kv.key.length) + sizeOfInteger(kv.createRevision) + sizeOfInteger(kv.modRevision) +
      sizeOfInteger(kv.version) + sizeOfBytes(valueBytes) + sizeOfInteger(kv.wideLease ?? kv.lease)
  )

/** What comes before the content of a field with this length. */
export const head = (field: number, length: number): Uint8Array => {
  writer.head(field, length)
  return writer.take()
}

/** One entry of `WatchResponse.events`. */
export const event = ({ kv, previous }: Watch.Change, withPrevious: boolean): Uint8Array => {
  if (withPrevious && previous !== undefined) writeKey(3, previous)
  writeKey(2, kv)
  writer.boolean(1, kv.version === 0)
  writer.message(11, 0)
  return writer.take()
}

/** A `WatchResponse` with these events. Further ones can follow its bytes. */
export const events = (
  sender: Sender,
  revision: number,
  watchId: bigint,
  encoded: ReadonlyArray<Uint8Array>,
  isFragment = false
): Uint8Array => {
  for (let at = encoded.length - 1; at >= 0; at--) writer.encoded(encoded[at]!)
  writer.boolean(7, isFragment)
  writer.integer(2, watchId)
  writeHeader(sender, revision)
  return writer.take()
}

const writeHeader = (sender: Sender, revision: number): void => {
  const before = writer.size
  writer.number(3, revision)
  writer.encoded(sender)
  writer.message(1, before)
}

const writeResult = (sender: Sender, result: Operation.StepResult): void => {
  switch (result._tag) {
    case "Range":
      writer.number(4, result.count ?? result.kvs.length)
      writer.boolean(3, result.more)
      writeKeys(fields.Range.content, result.kvs)
      break
    case "Put":
      if (result.previous !== undefined && Option.isSome(result.previous)) {
        writeKey(fields.Put.content, result.previous.value)
      }
      break
    case "Delete":
      if (result.previous !== undefined) writeKeys(fields.Delete.content, result.previous)
      writer.number(2, result.deleted)
      break
    case "Transaction":
      for (let at = result.results.length - 1; at >= 0; at--) writeStep(result.results[at]!)
      writer.boolean(2, result.succeeded)
  }
  writeHeader(sender, result._tag === "Transaction" && sender === noSender ? 0 : result.revision)
}

const writeStep = (result: Operation.StepResult): void => {
  if (result._tag === "Grant") throw new Error("a transaction of etcd cannot grant a lease")
  const before = writer.size
  writeResult(noSender, result)
  writer.message(fields[result._tag].own, before)
  writer.message(fields.Transaction.content, before)
}

const writeKeys = (field: number, kvs: ReadonlyArray<Operation.KeyValue>): void => {
  for (let at = kvs.length - 1; at >= 0; at--) writeKey(field, kvs[at]!)
}

const writeKey = (field: number, kv: Operation.KeyValue): void => {
  const before = writer.size
  writer.integer(6, kv.wideLease ?? kv.lease)
  writer.bytes(5, kv.value)
  writer.number(4, kv.version)
  writer.number(3, kv.modRevision)
  writer.number(2, kv.createRevision)
  writer.bytes(1, kv.key)
  writer.message(field, before)
}
