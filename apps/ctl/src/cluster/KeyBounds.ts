/** The bounds of ranges of keys. */
import * as Limits from "../Limits.ts"

export interface Bounds {
  readonly key: Uint8Array
  /** Exclusive. */
  readonly end: Uint8Array
}

/** Before or at every key. */
export const first = Uint8Array.of(0)

/** After every key that a member accepts. */
export const behindAll = new Uint8Array(Limits.keyBytesMax + 1).fill(0xff)

export const prefixBounds = (prefix: Uint8Array): Bounds => {
  let length = prefix.length
  while (length > 0 && prefix[length - 1] === 0xff) length--
  if (length === 0) return { key: prefix.length === 0 ? first : prefix, end: behindAll }
  // `slice` of a Buffer makes no copy.
  const end = Uint8Array.from(prefix.subarray(0, length))
  end[length - 1]! += 1
  return { key: prefix, end }
}

/** The next possible key after `key`. A key of the largest length cannot be a prefix of another one. */
export const behind = (key: Uint8Array): Uint8Array => {
  if (key.length >= Limits.keyBytesMax) return prefixBounds(key).end
  const next = new Uint8Array(key.length + 1)
  next.set(key)
  return next
}
