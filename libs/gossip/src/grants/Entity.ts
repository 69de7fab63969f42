/**
 * An entity is a key pair: Ed25519 (RFC 8032), or RSA with PKCS #1 v1.5 and SHA-256 (RFC 8017, 8.2). A public key has
 * exactly one encoding, so that its hash identifies it.
 */
import { Result } from "effect"
import * as Crypto from "node:crypto"
import { attempt, bufferOf, type Hash, hex, Malformed, sha256 } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import * as Ed25519 from "./Ed25519.ts"

export type KeyType = "ed25519" | "rsa"

export interface PublicKey {
  /** The SHA-256 of `der`. */
  readonly id: Hash
  /** SubjectPublicKeyInfo (RFC 5280, 4.1; RFC 8410, 4). */
  readonly der: Uint8Array
}

export interface Entity {
  readonly publicKey: PublicKey
  readonly privateKey: Crypto.KeyObject
}

/** A signature to verify. */
export interface Claim {
  readonly signer: PublicKey
  readonly message: Uint8Array
  readonly signature: Uint8Array
}

const ed25519Head = Buffer.from("302a300506032b6570032100", "hex")
const ed25519PrivateHead = Buffer.from("302e020100300506032b657004220420", "hex")
const rsaAlgorithm = Buffer.from("300d06092a864886f70d0101010500", "hex")
const rsaExponent = Buffer.from("0203010001", "hex")

export const generate = (type: KeyType = "ed25519", rsaBits = 3072): Entity =>
  type === "ed25519"
    ? fromSeed(Crypto.randomBytes(32))
    : entityOf(Crypto.generateKeyPairSync("rsa", { modulusLength: rsaBits }).privateKey)

/** The Ed25519 pair of 32 secret bytes. */
export const fromSeed = (seed: Uint8Array): Entity =>
  entityOf(Crypto.createPrivateKey({ key: Buffer.concat([ed25519PrivateHead, seed]), format: "der", type: "pkcs8" }))

/** Reads a private key in PEM: PKCS #8, or PKCS #1 under any label. */
export const fromPem = (text: string): Result.Result<Entity, string> =>
  attempt(() => {
    const key = pemContent(text, "PRIVATE")
    return entityOf(firstOf(["pkcs8", "pkcs1"], (type) => Crypto.createPrivateKey({ key, format: "der", type })))
  })

export const publicFromPem = (text: string): Result.Result<PublicKey, string> =>
  attempt(() => {
    const key = pemContent(text, "PUBLIC")
    const found = firstOf(["spki", "pkcs1"], (type) => Crypto.createPublicKey({ key, format: "der", type }))
    return publicFromDer(found.export({ format: "der", type: "spki" }))
  })

export const toPem = ({ privateKey }: Entity): string => privateKey.export({ format: "pem", type: "pkcs8" }).toString()

export const publicToPem = ({ der }: PublicKey): string =>
  `-----BEGIN PUBLIC KEY-----\n${
    bufferOf(der).toString("base64").replace(/.{1,64}/g, "$&\n")
  }-----END PUBLIC KEY-----\n`

/** Throws `Malformed`. It only compares bytes, so input from the network costs no work of OpenSSL. */
export const publicFromDer = (bytes: Uint8Array): PublicKey => {
  const der = bufferOf(bytes)
  if (isEd25519(der)) return { id: sha256(der), der }
  const modulus = der.subarray(32, -rsaExponent.length)
  const [first = 0, second = 0] = modulus
  const bits = 8 * modulus.length + 24 - Math.clz32(first)
  const isRsa = bits >= Limits.rsaBitsMin && bits <= Limits.rsaBitsMax && (first === 0 ? second > 127 : first < 128) &&
    der.equals(tagged(0x30, rsaAlgorithm, tagged(3, Buffer.of(0), tagged(0x30, tagged(2, modulus), rsaExponent))))
  if (isRsa) return { id: sha256(der), der }
  throw new Malformed(
    `the key is neither Ed25519 nor RSA with ${Limits.rsaBitsMin} to ${Limits.rsaBitsMax} bits and the exponent 65537`
  )
}

/** Reads DER or PEM. Throws `Malformed`. */
export const publicFromBytes = (bytes: Uint8Array): PublicKey =>
  publicFromDer(bytes[0] === 0x30 ? bytes : pemContent(bufferOf(bytes).toString("latin1", 0, 2048), "PUBLIC"))

/** The beginning of an id, for people. */
export const shortId = (id: Hash): string => hex(id.slice(0, 8))

export const sign = ({ privateKey }: Entity, message: Uint8Array): Uint8Array =>
  Crypto.sign(privateKey.asymmetricKeyType === "rsa" ? "sha256" : null, message, privateKey)

/** On this thread. A wrong Ed25519 signature takes about 2 ms. Members use `Signatures`. */
export const verify = ({ message, signature, signer }: Claim): boolean => {
  const key = ed25519KeyOf(signer)
  if (key !== undefined) return Ed25519.verify(key, message, signature)
  return Crypto.verify("sha256", message, { key: bufferOf(signer.der), format: "der", type: "spki" }, signature)
}

/** The 32 bytes of RFC 8032. Undefined for an RSA key. */
export const ed25519KeyOf = ({ der }: PublicKey): Buffer | undefined =>
  isEd25519(bufferOf(der)) ? bufferOf(der).subarray(ed25519Head.length) : undefined

const isEd25519 = (der: Buffer): boolean => der.length === 44 && ed25519Head.compare(der, 0, ed25519Head.length) === 0

const entityOf = (privateKey: Crypto.KeyObject): Entity => ({
  privateKey,
  publicKey: publicFromDer(Crypto.createPublicKey(privateKey).export({ format: "der", type: "spki" }))
})

/** An element of DER with 256 to 65 535 bytes. */
const tagged = (tag: number, ...parts: ReadonlyArray<Uint8Array>): Buffer => {
  const content = Buffer.concat(parts)
  return Buffer.concat([Buffer.of(tag, 0x82, content.length >> 8, content.length & 255), content])
}

const pemContent = (text: string, kind: "PUBLIC" | "PRIVATE"): Buffer => {
  const content = new RegExp(`-----BEGIN (?:RSA |EC )?${kind} KEY-----([^-]*)-----END`).exec(text)?.[1]
  if (content !== undefined) return Buffer.from(content, "base64")
  const label = /-----BEGIN ([A-Z ]{1,40})-----/.exec(text)?.[1]
  throw new Malformed(
    kind === "PRIVATE" && text.includes("ENCRYPTED")
      ? "the private key has a passphrase: remove it with openssl pkey"
      : label === `${kind} KEY`
      ? "the key is incomplete: copy it again, with its END line"
      : `a ${kind} KEY in PEM is needed, but this ${label === undefined ? "is not PEM" : `has the label ${label}`}`
  )
}

const firstOf = <const T>(types: ReadonlyArray<T>, read: (type: T) => Crypto.KeyObject): Crypto.KeyObject => {
  const found = types.values().map((type) => Result.try(() => read(type))).find(Result.isSuccess)
  if (found === undefined) throw new Malformed("the key is damaged: copy it again")
  return found.success
}
