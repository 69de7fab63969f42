/** What the two methods for the sum [s1]P1 + ... + [sn]Pn have in common. */
import { type Code, i32 } from "./Assembler.ts"

/** A scalar has at most so many bits. */
export const scalarBits = 253

/** Each takes the index of a term, and returns an address. */
export interface Terms {
  /** A method may overwrite it. */
  readonly pointOf: (term: Code) => Code
  /** 32 little-endian bytes, with four zero bytes before them and four after them. */
  readonly scalarOf: (term: Code) => Code
}

/** Returns a call that adds the first `count` terms. `sum` must be the neutral point before. */
export type Method = (sum: Code, count: Code) => Code

/** Up to 25 bits of a scalar. `first` is at least -32 and less than 264. */
export const bitsAt = (scalar: Code, first: Code, count: number): Code => {
  const word = i32.load(i32.add(scalar, i32.shiftRight(first, i32.of(3))))
  return i32.and(i32.shiftRight(word, i32.and(first, i32.of(7))), i32.of(2 ** count - 1))
}
