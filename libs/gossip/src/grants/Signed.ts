/** What all signatures have in common. `docs/reference/gossip-formats.md` describes the encoding. */
import { Malformed, Writer } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import type { PublicKey } from "./Entity.ts"

/** The first byte of a body. */
export const Kind = { Grant: 0, Value: 1, Revocation: 2, CutOff: 3 } as const

const label = Buffer.from("dkv gossip 1\0")

/** The signed bytes. They name the root, so a signature is worthless in another tree. */
export const messageOf = (root: PublicKey, body: Uint8Array): Uint8Array =>
  new Writer(label.length + root.id.length + body.length).raw(label).hash(root.id).raw(body).finish()

/** Returns the time, or throws `Malformed`. */
export const checkTime = (time: number): number => {
  if (Number.isInteger(time) && time >= 1 && time <= Limits.timeMax) return time
  throw new Malformed(`the time ${time} is not a whole number of milliseconds from 1 to ${Limits.timeMax}`)
}

/** Returns the signature, or throws `Malformed`. */
export const checkSignature = (signature: Uint8Array): Uint8Array => {
  if (signature.length >= 64 && signature.length <= Limits.signatureBytesMax) return signature
  throw new Malformed(`the signature has ${signature.length} bytes, not 64 to ${Limits.signatureBytesMax}`)
}
