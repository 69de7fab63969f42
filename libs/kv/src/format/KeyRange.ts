/** Ranges of keys, as strings with one character per byte. */

/** The keys in `[from, to)`. */
export interface Range {
  readonly from: string
  readonly to: string
}

/** After every key. */
export const endOfKeys = "\u0100"
