/** A signed value, or a signed tombstone. */
import type { Result } from "effect"
import { attempt, empty, type Hash, Malformed, type Reader, sha256, Writer } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import * as Entity from "./Entity.ts"
import * as Key from "./Key.ts"
import { checkSignature, checkTime, Kind, messageOf } from "./Signed.ts"

/** What the signature covers. */
export interface Body {
  readonly key: string
  /** Milliseconds since 1970, chosen by the signer. */
  readonly time: number
  readonly isDeleted: boolean
  /** The id of the signer's public key. */
  readonly signer: Hash
  /** The SHA-256 of the value. */
  readonly valueHash: Hash
}

/** All but the value itself. */
export interface Head extends Body {
  readonly signature: Uint8Array
}

export interface Value extends Head {
  readonly value: Uint8Array
}

/** What decides between two values of a key. */
export interface Version {
  readonly time: number
  /** The SHA-256 of the body. */
  readonly hash: Hash
}

export interface Write {
  readonly key: string
  /** Undefined deletes the key. */
  readonly value: Uint8Array | undefined
  readonly time: number
}

export const sign = (root: Entity.PublicKey, signer: Entity.Entity, write: Write): Result.Result<Value, string> =>
  attempt(() => {
    const unsigned = check(write, signer.publicKey.id, empty)
    return { ...unsigned, signature: Entity.sign(signer, messageOf(root, encodeBody(unsigned))) }
  })

/** Checks all but the signature. Throws `Malformed`. */
export const make = (write: Write, signer: Hash, signature: Uint8Array): Value =>
  check(write, signer, checkSignature(signature))

export const encodeBody = ({ isDeleted, key, signer, time, valueHash }: Body): Uint8Array =>
  new Writer(74 + key.length).uint(1, Kind.Value).uint(6, time).hash(signer).text(key).boolean(isDeleted)
    .hash(valueHash).finish()

export const hashOf = (body: Body, encoded: Uint8Array = encodeBody(body)): Hash => sha256(encoded)

export const isSame = (one: Body | undefined, other: Body | undefined): boolean =>
  (one && hashOf(one)) === (other && hashOf(other))

/** The later time wins, then the greater hash. */
export const isNewer = (one: Version, other: Version): boolean =>
  one.time === other.time ? one.hash > other.hash : one.time > other.time

export const claimOf = (
  root: Entity.PublicKey,
  signer: Entity.PublicKey,
  head: Head,
  encoded: Uint8Array = encodeBody(head)
): Entity.Claim => ({
  signer,
  message: messageOf(root, encoded),
  signature: head.signature
})

export const write = (writer: Writer, { isDeleted, key, signature, signer, time, value }: Value): Writer => {
  writer.text(key).uint(6, time).boolean(isDeleted)
  if (!isDeleted) writer.blob(value, 4)
  return writer.hash(signer).blob(signature)
}

/** The most that `write` takes. */
export const sizeOf = ({ key, signature, value }: Value): number =>
  47 + Buffer.byteLength(key) + value.length + signature.length

export const read = (reader: Reader): Value =>
  make(
    { key: reader.text(), time: reader.uint(6), value: reader.boolean() ? undefined : reader.blob(4) },
    reader.hash(),
    reader.blob()
  )

/** Throws `Malformed`. */
export const checkContent = ({ key, value }: Omit<Write, "time">): void => {
  Key.check(key)
  if (value !== undefined && value.length > Limits.valueBytesMax) {
    throw new Malformed(`the value has ${value.length} bytes, and the limit is ${Limits.valueBytesMax}`)
  }
}

const check = ({ key, time, value }: Write, signer: Hash, signature: Uint8Array): Value => {
  checkContent({ key, value })
  return {
    key,
    time: checkTime(time),
    isDeleted: value === undefined,
    signer,
    valueHash: sha256(value ?? empty),
    signature,
    value: value ?? empty
  }
}
