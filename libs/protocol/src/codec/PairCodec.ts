/**
 * Protocol Buffers for messages with a key in field 1 and a value in field 2, as strings or bytes. It returns views of
 * the message, where the generated code makes two strings that the store would have to encode again.
 */
import { empty } from "../Bytes.ts"

export interface Pair {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

const keyTag = 0x0a
const valueTag = 0x12

/** Undefined if the message has anything else, or is malformed: use the generated code then. */
export const decode = (bytes: Uint8Array): Pair | undefined => {
  let key: Uint8Array = empty
  let value: Uint8Array = empty
  let at = 0
  for (let fields = 0; at < bytes.length; fields++) {
    const tag = bytes[at++]
    if (fields === 2 || (tag !== keyTag && tag !== valueTag)) return undefined
    let length = 0
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      if (at === bytes.length || shift === 28) return undefined
      byte = bytes[at++]!
      length |= (byte & 0x7f) << shift
    }
    if (at + length > bytes.length) return undefined
    const field = bytes.subarray(at, at += length)
    if (tag === keyTag) key = field
    else value = field
  }
  return { key, value }
}

/** A message with these bytes in its first two fields. */
export const encode = (first: Uint8Array, second: Uint8Array = empty): Uint8Array => {
  const bytes = new Uint8Array(sizeOf(first) + sizeOf(second))
  write(bytes, 0, keyTag, first)
  write(bytes, sizeOf(first), valueTag, second)
  return bytes
}

const sizeOf = ({ length }: Uint8Array): number =>
  length === 0 ? 0 : 1 + Math.ceil((32 - Math.clz32(length)) / 7) + length

const write = (bytes: Uint8Array, start: number, tag: number, field: Uint8Array): void => {
  if (field.length === 0) return
  let at = start
  bytes[at++] = tag
  let rest = field.length
  for (; rest >= 0x80; rest >>= 7) bytes[at++] = rest | 0x80
  bytes[at++] = rest
  bytes.set(field, at)
}
