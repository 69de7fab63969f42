/**
 * CRC-32C, the checksum of every frame. TCP's own checksum misses one damaged segment in 65 536, and cables and network
 * cards do damage segments.
 *
 * The default is plain JavaScript. A `PeerPort` can supply a faster one.
 */
import * as Crc32c from "@dkv/raft/codec/Crc32c"

/** Continues `crc` (0 to begin) over `bytes`; the result is an unsigned 32-bit integer. */
export type Checksum = (crc: number, bytes: Uint8Array) => number

export const crc32c: Checksum = (crc, bytes) => Crc32c.checksum(bytes, 0, bytes.length, crc)

/** Uses `native` for inputs of at least `bytesMin` bytes, where the call into native code pays off. */
export const withNative = (native: Checksum, bytesMin: number): Checksum => (crc, bytes) =>
  bytes.length < bytesMin ? crc32c(crc, bytes) : native(crc, bytes)
