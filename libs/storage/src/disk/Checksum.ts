/**
 * CRC-32C, the checksum of all data that this library writes. Short inputs are computed in JavaScript, long ones in
 * native code.
 *
 *     ns per call, for bytes   32   64  280   4096
 *     JavaScript               42   87  353  4 939
 *     @node-rs/crc32          148  157  202    835
 *     zlib.crc32              124  186  246    960
 */
import * as Crc32c from "@dkv/raft/codec/Crc32c"
import { crc32c as native } from "@node-rs/crc32"

/**
 * Below this size JavaScript is faster than a native call. (Measured: both take the same time between 96 and 128
 * bytes.)
 */
const nativeBytesMin = 96

/**
 * Returns the checksum of `bytes[from, to)` as an unsigned 32-bit integer. `seed` is the checksum of the preceding
 * bytes, or a random number of the file. With such a number, the checksum of data from another file does not match.
 */
export const crc32c = (bytes: Uint8Array, from = 0, to = bytes.length, seed = 0): number =>
  to - from < nativeBytesMin ? Crc32c.checksum(bytes, from, to, seed) : native(bytes.subarray(from, to), seed)
