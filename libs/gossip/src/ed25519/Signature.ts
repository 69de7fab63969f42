/** The checks of an Ed25519 signature that need no arithmetic on the curve, and the numbers for the rest (RFC 8032, 5.1.7). */
import * as Crypto from "node:crypto"

/** The order L of the base point. */
export const order: bigint = 2n ** 252n + 27742317777372353535851937790883648493n

/** It is right if [8][S]B = [8]R + [8][k]A. The points are encoded, and may not be on the curve. */
export interface Signature {
  readonly A: Uint8Array
  /** In the first 32 bytes. */
  readonly R: Uint8Array
  readonly S: bigint
  readonly k: bigint
}

/** Undefined if it has the wrong size, if S is not below L, or if a point is weak. `key` has 32 bytes. */
export const parse = (key: Uint8Array, message: Uint8Array, signature: Uint8Array): Signature | undefined => {
  if (signature.length !== 64) return undefined
  scratch.set(signature)
  const S = readNumber(view, 32, 32)
  if (S >= order || isWeak(key) || isWeak(signature)) return undefined
  const hashed = Buffer.allocUnsafe(64 + message.length)
  hashed.set(signature)
  hashed.set(key, 32)
  hashed.set(message, 64)
  // A digest as a string takes half the time of one as a buffer.
  scratch.write(Crypto.hash("sha512", hashed, "binary"), "latin1")
  return { A: key, R: signature, S, k: readNumber(view, 0, 64) }
}

/** Little-endian. The size is a multiple of 8 bytes. */
export const readNumber = (bytes: DataView, offset: number, size: number): bigint => {
  let number = bytes.getBigUint64(offset + size - 8, true)
  for (let at = offset + size - 16; at >= offset; at -= 8) number = number << 64n | bytes.getBigUint64(at, true)
  return number
}

/** To 32 little-endian bytes. */
export const writeNumber = (bytes: DataView, offset: number, number: bigint): void => {
  for (let at = 0; at < 32; at += 8, number >>= 64n) bytes.setBigUint64(offset + at, number, true)
}

const view = new DataView(new ArrayBuffer(64))
const scratch = Buffer.from(view.buffer)

const prime = 2n ** 255n - 19n
const yOfOrder8 = 0x5fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826n

/** The second bytes of all weak points. Most points have another one, and need no further check. */
const suspects = [0n, prime, yOfOrder8, prime - yOfOrder8].map((y) => Number(y >> 8n & 255n))

/** A point of small order, for which anyone can sign, or an encoding that is not canonical. */
const isWeak = (point: Uint8Array): boolean => {
  if (!suspects.includes(point[1]!)) return false
  const y = BigInt.asUintN(255, readNumber(new DataView(point.buffer, point.byteOffset), 0, 32))
  return y <= 1n || y >= prime - 1n || y === yOfOrder8 || y === prime - yOfOrder8
}
