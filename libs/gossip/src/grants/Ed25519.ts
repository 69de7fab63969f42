/**
 * Which Ed25519 signatures are right: those that are well-formed, and pass the equation with the cofactor (RFC 8032,
 * 5.1.7). Libraries differ in both (Chalkias and others, "Taming the many EdDSAs", 2020), and all members must agree.
 *
 * OpenSSL checks the equation without the cofactor. A well-formed signature that it accepts is right. One that it
 * refuses is wrong, or its signer has crafted it. Only `@noble/curves` can tell which, and takes 15 times as long.
 */
import { ed25519, ED25519_TORSION_SUBGROUP } from "@noble/curves/ed25519.js"
import { bytesToNumberLE } from "@noble/curves/utils.js"
import * as Crypto from "node:crypto"

/** `key` has 32 bytes. */
export const verify = (key: Buffer, message: Uint8Array, signature: Uint8Array): boolean => {
  if (!isWellFormed(key, signature)) return false
  // OpenSSL reads a JWK several times faster than DER.
  const jwk = { kty: "OKP", crv: "Ed25519", x: key.toString("base64url") }
  return Crypto.verify(null, message, { key: jwk, format: "jwk" }, signature) ||
    ed25519.verify(signature, message, key, { zip215: false })
}

/** Lets `@noble/curves` build its tables. Otherwise its first check does that, and takes about 60 ms. */
export const prepare = (): void => void ed25519.Point.BASE.multiplyUnsafe(2n)

/** The signature has 64 bytes, its S is below the order of the group, and neither its R nor the key is weak. */
export const isWellFormed = (key: Uint8Array, signature: Uint8Array): boolean =>
  signature.length === 64 && bytesToNumberLE(signature.subarray(32)) < ed25519.Point.Fn.ORDER &&
  !isWeak(key) && !isWeak(signature.subarray(0, 32))

/** A point of small order, for which anyone can sign, or an encoding that is not canonical. Libraries accept some. */
const isWeak = (point: Uint8Array): boolean => {
  const y = yOf(point)
  return y >= ed25519.Point.Fp.ORDER || smallOrderYs.includes(y)
}

/** The highest bit is the sign of x. */
const yOf = (point: Uint8Array): bigint => BigInt.asUintN(255, bytesToNumberLE(point))

const smallOrderYs = ED25519_TORSION_SUBGROUP.map((point) => yOf(Buffer.from(point, "hex")))
