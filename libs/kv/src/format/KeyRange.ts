/** Ranges of keys, as strings with one character per byte. */
import { toText } from "./Bytes.ts"
import { isUnbounded } from "./Layout.ts"

/** The keys in `[from, to)`. */
export interface Range {
  readonly from: string
  readonly to: string
}

/** After every key. */
export const endOfKeys = "\u0100"

export const allKeys: Range = { from: "", to: endOfKeys }

export const isEmpty = ({ from, to }: Range): boolean => from >= to

/** The keys of an operation. An empty `end` means one key. */
export const boundsOf = (op: { readonly key: Uint8Array; readonly end: Uint8Array }): Range => {
  const from = toText(op.key, 0, op.key.length)
  if (op.end.length === 0) return { from, to: from + "\0" }
  return { from, to: isUnbounded(op.end) ? endOfKeys : toText(op.end, 0, op.end.length) }
}
