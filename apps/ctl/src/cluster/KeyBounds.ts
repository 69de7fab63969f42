/** The bounds of ranges as `Cluster` takes them. Their ends are always real bounds. */
import { KeyBounds } from "@dkv/protocol"
import * as Limits from "../Limits.ts"

export type Bounds = KeyBounds.Bounds

/** Before or at every key. */
export const first: Uint8Array = KeyBounds.zero

/** After every key that a member accepts. */
export const behindAll: Uint8Array = new Uint8Array(Limits.keyBytesMax + 1).fill(0xff)

export const prefixBounds = (prefix: Uint8Array): Bounds => {
  const { end, key } = KeyBounds.ofPrefix(prefix)
  return { key, end: KeyBounds.isZero(end) ? behindAll : end }
}
