/** Makes unusual Ed25519 signatures, with the arithmetic of `@noble/curves`. */
import { ed25519, ED25519_TORSION_SUBGROUP } from "@noble/curves/ed25519.js"
import { bytesToNumberLE, numberToBytesLE } from "@noble/curves/utils.js"
import * as Crypto from "node:crypto"
import * as Entity from "../src/grants/Entity.ts"

export const { Point } = ed25519
export const [prime, order] = [Point.Fp.ORDER, Point.Fn.ORDER]

/** The eight points of small order. The first is the neutral one. */
export const torsion = ED25519_TORSION_SUBGROUP.map((point) => Point.fromHex(point))

export const bytesOf = (number: bigint): Uint8Array => numberToBytesLE(number, 32)

/** A number of 512 bits that depends on the name alone. */
export const numberFor = (name: string | Uint8Array): bigint => bytesToNumberLE(Crypto.hash("sha512", name, "buffer"))

export const claimOf = (key: Uint8Array, message: Uint8Array, signature: Uint8Array): Entity.Claim => ({
  signer: Entity.publicFromDer(Buffer.concat([Buffer.from("302a300506032b6570032100", "hex"), key])),
  message,
  signature
})

/** Signs as if `A` were [a]B and `R` were [r]B. */
export const craft = (
  a: bigint,
  A: Uint8Array,
  r: bigint,
  R: Uint8Array,
  text: string | Uint8Array = "crafted"
): Entity.Claim => {
  const message = Buffer.from(text)
  const S = (r + numberFor(Buffer.concat([R, A, message])) * a) % order
  return claimOf(A, message, Buffer.concat([R, bytesOf(S)]))
}

export const withS = (claim: Entity.Claim, change: bigint): Entity.Claim => ({
  ...claim,
  signature: Buffer.concat([
    claim.signature.subarray(0, 32),
    bytesOf(bytesToNumberLE(claim.signature.subarray(32)) + change)
  ])
})
