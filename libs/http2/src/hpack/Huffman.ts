/** Decodes the Huffman code of HPACK (RFC 7541 §5.2, Appendix B). It is canonical, so its lengths define it. */
import { ErrorCode, Violation } from "../frames/Frame.ts"

/** Bits of the code of each byte, and last of the end mark. */
// dprint-ignore
const lengths: ReadonlyArray<number> = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
  28, 28, 28, 28, 28, 28, 28, 28,  6, 10, 10, 12, 13,  6,  8, 11, 10, 10,  8, 11,  8,  6,  6,  6,
   5,  5,  5,  6,  6,  6,  6,  6,  6,  6,  7,  8, 15,  6, 12, 10, 13,  6,  7,  7,  7,  7,  7,  7,
   7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  8,  7,  8, 13, 19, 13, 14,  6,
  15,  5,  6,  5,  6,  5,  6,  6,  6,  5,  7,  7,  6,  6,  6,  5,  6,  7,  6,  5,  5,  6,  7,  7,
   7,  7,  7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23,
  24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21,
  23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
  26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24,
  21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23,
  26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30
]

const endMark = 256

/** The symbols in the order of their codes, and the number of codes of each length. */
const symbols = Uint16Array.from(lengths.keys()).sort((a, b) => lengths[a]! - lengths[b]! || a - b)
const counts = Uint8Array.from({ length: 31 }, (_, bits) => lengths.filter((length) => length === bits).length)

/** Returns one character for each byte. Throws `Violation`. */
export const decode = (bytes: Uint8Array, start: number, end: number): string => {
  const text = Buffer.allocUnsafe(Math.ceil((end - start) * 8 / 5))
  let size = 0
  // The bits read so far are the code number `rank` among those of their length, which begin at `symbols[first]`.
  let bits = 0
  let rank = 0
  let first = 0
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!
    for (let shift = 7; shift >= 0; shift--) {
      rank = rank * 2 + ((byte >> shift) & 1)
      const count = counts[++bits]!
      if (rank >= count) {
        rank -= count
        first += count
        continue
      }
      const symbol = symbols[first + rank]!
      if (symbol === endMark) throw new Violation(ErrorCode.compression, "a header contains the Huffman end mark")
      text[size++] = symbol
      bits = rank = first = 0
    }
  }
  const padding = (1 << bits) - 1
  if (bits > 7 || (bytes[end - 1]! & padding) !== padding) {
    throw new Violation(ErrorCode.compression, "a header has wrong Huffman padding")
  }
  return text.toString("latin1", 0, size)
}
