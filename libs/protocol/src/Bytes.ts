/** Bytes and text in the client protocol. */
import { empty } from "@dkv/base/Bytes"
import * as Limits from "./Limits.ts"

export { Reader, Writer } from "@dkv/base"
export { concat, empty } from "@dkv/base/Bytes"

/** A mark of the byte order at the beginning belongs to the text. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true })
const encoder = new TextEncoder()

export const utf8 = (text: string): Uint8Array => encoder.encode(text)

export const text = (bytes: Uint8Array): string => decoder.decode(bytes)

/** UTF-8 of `text`, cut to the maximum length of a message in an error or notice. */
export const message = (text: string): Uint8Array => {
  const bytes = encoder.encode(text)
  return bytes.length <= Limits.messageBytesMax ? bytes : bytes.subarray(0, Limits.messageBytesMax)
}

/**
 * The smallest key that is greater than all keys with this prefix. Empty if there is no such key (for an empty prefix,
 * or one of 0xff bytes only).
 */
export const prefixEnd = (prefix: Uint8Array): Uint8Array => {
  let length = prefix.length
  while (length > 0 && prefix[length - 1] === 0xff) length--
  if (length === 0) return empty
  // `slice` of a Buffer would return a view, and the prefix itself would change.
  const end = new Uint8Array(prefix.subarray(0, length))
  end[length - 1]! += 1
  return end
}
