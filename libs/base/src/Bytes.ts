/** Byte arrays, and big-endian integers in them. The caller checks the bounds. */

/** No bytes. */
export const empty: Uint8Array<ArrayBuffer> = new Uint8Array(0)

/** Copies all chunks into one array. */
export const concat = (chunks: ReadonlyArray<Uint8Array>): Uint8Array => {
  let length = 0
  for (const chunk of chunks) length += chunk.length
  const joined = new Uint8Array(length)
  let at = 0
  for (const chunk of chunks) {
    joined.set(chunk, at)
    at += chunk.length
  }
  return joined
}

/** The order of keys, as unsigned bytes: negative if `one` comes first, and 0 if they are equal. */
export const compare = (one: Uint8Array, other: Uint8Array): number => {
  const length = Math.min(one.length, other.length)
  for (let at = 0; at < length; at++) if (one[at] !== other[at]) return one[at]! - other[at]!
  return one.length - other.length
}

export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

export const putUint32 = (target: Uint8Array, offset: number, value: number): void => {
  target[offset] = value >>> 24
  target[offset + 1] = value >>> 16
  target[offset + 2] = value >>> 8
  target[offset + 3] = value
}

export const getUint32 = (bytes: Uint8Array, offset: number): number =>
  ((bytes[offset]! << 24) | (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!) >>> 0

/** Writes a safe non-negative integer as 8 bytes. */
export const putUint64 = (target: Uint8Array, offset: number, value: number): void => {
  putUint32(target, offset, Math.floor(value / 0x1_0000_0000))
  putUint32(target, offset + 4, value >>> 0)
}

/** Reads 8 bytes. A value above 2^53 - 1 is returned as an unsafe number, which the caller refuses. */
export const getUint64 = (bytes: Uint8Array, offset: number): number =>
  getUint32(bytes, offset) * 0x1_0000_0000 + getUint32(bytes, offset + 4)

/** Writes a safe integer, which may be negative, as 8 bytes. */
export const putInt64 = (target: Uint8Array, offset: number, value: number): void => {
  putUint32(target, offset, Math.floor(value / 0x1_0000_0000) >>> 0)
  putUint32(target, offset + 4, value >>> 0)
}

export const getInt64 = (bytes: Uint8Array, offset: number): number =>
  (getUint32(bytes, offset) | 0) * 0x1_0000_0000 + getUint32(bytes, offset + 4)
