/** Keys from HKDF-SHA256 (RFC 5869), and AES-256-GCM with a counter as nonce (NIST SP 800-38D §8.2.1). */
import * as Crypto from "node:crypto"
import type { Keys } from "./KeyRing.ts"
import type { Topic } from "./Wire.ts"

/** The first byte of packets and connections. */
export const version = 1

export const tagBytes = 16

/** A topic is sent as its index. */
export const topics: ReadonlyArray<Topic> = ["members", "tree"]

/** A key of the ring, bound to one cluster. Its id is public. */
export interface Secret {
  readonly id: number
  readonly bytes: Uint8Array
}

/** The present secrets, at least one. The first sends. */
export type Secrets = () => ReadonlyArray<Secret>

export const secrets = (keys: () => Keys, cluster: Uint8Array): Secrets => {
  let source: Keys | undefined
  let derived: ReadonlyArray<Secret> = []
  return () => {
    if (source === keys()) return derived
    source = keys()
    return derived = (source.length === 0 ? [new Uint8Array(32)] : source).map((key) => ({
      id: hkdf(key, cluster, "id").readUInt32BE(),
      bytes: hkdf(key, cluster, "secret")
    }))
  }
}

export const derive = (secret: Secret, salt: Uint8Array, use: "packet" | "dialer" | "listener"): Crypto.KeyObject =>
  Crypto.createSecretKey(hkdf(secret.bytes, salt, use))

/** Returns header, ciphertext and tag. A counter may be used only once with a key. */
export const seal = (key: Crypto.KeyObject, counter: number, header: Uint8Array, plain: Uint8Array): Buffer => {
  const cipher = Crypto.createCipheriv("aes-256-gcm", key, nonce(counter)).setAAD(header)
  return Buffer.concat([header, cipher.update(plain), cipher.final(), cipher.getAuthTag()])
}

/** Undefined if the header or the sealed bytes are not authentic. */
export const open = (
  key: Crypto.KeyObject,
  counter: number,
  header: Uint8Array,
  sealed: Uint8Array
): Buffer | undefined => {
  if (sealed.length < tagBytes) return undefined
  const cipher = Crypto.createDecipheriv("aes-256-gcm", key, nonce(counter), { authTagLength: tagBytes })
  const plain = cipher.setAAD(header).setAuthTag(sealed.subarray(-tagBytes)).update(sealed.subarray(0, -tagBytes))
  try {
    cipher.final()
    return plain
  } catch {
    return undefined
  }
}

const hkdf = (key: Uint8Array, salt: Uint8Array, use: string): Buffer =>
  Buffer.from(Crypto.hkdfSync("sha256", key, salt, `dkv gossip ${version} ${use}`, 32))

const nonce = (counter: number): Buffer => {
  const bytes = Buffer.allocUnsafe(12).fill(0)
  bytes.writeUIntBE(counter, 6, 6)
  return bytes
}
