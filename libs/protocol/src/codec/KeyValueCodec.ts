/**
 * Layout of a key with its value and revisions: create revision, mod revision, version and lease u64 each, key length
 * u32, value length u32, key, value.
 *
 * If the top bit of the key length is set, the lease is a wide id, as i64. Clients before version 3 do not know that bit.
 */
import type * as Bytes from "../Bytes.ts"
import * as LeaseId from "../keys/LeaseId.ts"
import type { KeyValue } from "../keys/Operation.ts"

export const headBytes = 40

const flagWide = 2 ** 31

export const bytesOf = ({ key, value }: Pick<KeyValue, "key" | "value">): number =>
  headBytes + key.length + value.length

export const write = (writer: Bytes.Writer, kv: Omit<KeyValue, "value">, value: Uint8Array): void => {
  writer.uint64(kv.createRevision)
  writer.uint64(kv.modRevision)
  writer.uint64(kv.version)
  if (kv.wideLease === undefined) {
    writer.uint64(kv.lease)
    writer.uint32(kv.key.length)
  } else {
    writer.int64(kv.wideLease)
    writer.uint32(flagWide + kv.key.length)
  }
  writer.uint32(value.length)
  writer.put(kv.key)
  writer.put(value)
}

/** Key and value are views of the reader's bytes. */
export const read = (reader: Bytes.Reader): KeyValue => {
  const createRevision = reader.uint64()
  const modRevision = reader.uint64()
  const version = reader.uint64()
  const isWide = reader.remaining > 8 && reader.bytes[reader.offset + 8]! >= 0x80
  const id = isWide ? LeaseId.normal(reader.int64()) : reader.uint64()
  const keyLength = reader.uint32() & (flagWide - 1)
  const valueLength = reader.uint32()
  const key = reader.take(keyLength)
  const lease = LeaseId.numberOf(id)
  const kv = { key, value: reader.take(valueLength), createRevision, modRevision, version, lease }
  return LeaseId.withWide(kv, id)
}
