/**
 * The objects of one continuous backup, each with a checksum, or encrypted. `README.md` explains how they make a history.
 *
 * Layout: "dkvA", format u8, whether it is encrypted u8. A plain object goes on with its content, and the SHA-256 of its name, those six
 * bytes and the content. An encrypted one goes on with the id of its key (8 bytes), a nonce (12), the content in AES-256-GCM, and the
 * tag (16). The tag also covers the name, so no object can stand in for another.
 *
 * Source: NIST SP 800-38D, section 8.2.2; RFC 5869.
 */
import { Effect, Result, Schema } from "effect"
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from "node:crypto"
import * as Limits from "./Limits.ts"
import type { Bucket, BucketError } from "./Bucket.ts"

/** The backup cannot be used, and another attempt would not help. The message names the object or the setting. */
export class ArchiveError extends Schema.TaggedError<ArchiveError>()("ArchiveError", {
  message: Schema.String,
  /** The object is sound, but a newer version has written it. */
  isOfNewer: Schema.optional(Schema.Boolean)
}) {}

export type Failure = ArchiveError | BucketError

export interface Options {
  /** A random text. Default: the objects are not encrypted. */
  readonly key?: string | undefined
  /** How far back a restore can go. Default 7 days. */
  readonly windowMillis?: number | undefined
}

export interface Archive {
  readonly bucket: Bucket
  readonly windowMillis: number
  /** Why its key may only open a backup that exists. */
  readonly keyFault: string | undefined
  /** Returns false if the name is taken. */
  readonly create: (name: string, content: Uint8Array) => Effect.Effect<boolean, BucketError>
  readonly get: (name: string) => Effect.Effect<Uint8Array, Failure>
}

export const make = (bucket: Bucket, { key, windowMillis = Limits.windowMillis }: Options = {}): Archive => {
  const seal = key === undefined ? plain : encrypted(key)
  return {
    bucket,
    windowMillis,
    keyFault: key === undefined || isEncoded(key)
      ? undefined
      : "the key of a new backup must be hex or Base64, and this one is not. dkv expands no variable, command or " +
        "reference in it: give the key itself, or make one with openssl rand -hex 32",
    create: (name, content) => Effect.suspend(() => bucket.create(name, seal.close(name, content))),
    get: (name) =>
      Effect.flatMap(
        bucket.get(name),
        (bytes) =>
          Result.match(
            bytes === undefined
              ? Result.fail("is missing")
              : open(seal, name, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)),
            {
              onSuccess: Effect.succeed,
              onFailure: (why) => Effect.fail(faulty(bucket, name, why, why.endsWith(useNewer)))
            }
          )
      )
  }
}

/** A path or words in one case may have only the characters of Base64, but random bytes give letters of both cases. */
const isEncoded = (key: string): boolean =>
  /^[\w+/-]+={0,2}$/.test(key) && (!/[/_-]/.test(key) || (/[a-z]/.test(key) && /[A-Z]/.test(key)))

export const faulty = ({ url }: Bucket, name: string, why: string, isOfNewer?: boolean): ArchiveError =>
  new ArchiveError({ message: `the object ${name} of ${url} ${why}`, isOfNewer })

/** Tries all that a writer and a restore need. A server must not let a second writer replace an object, or two histories could mix. */
export const checkServer = Effect.fnUntraced(function*({ bucket, keyFault }: Archive): Effect.fn.Return<void, Failure> {
  // The list comes first, so a wrong endpoint gets no object.
  const records = yield* bucket.list({ prefix: "log/", limit: 1 })
  if (records.length === 0 && keyFault !== undefined) return yield* new ArchiveError({ message: keyFault })
  const create = bucket.create("README", Buffer.from(readme))
  if (!(yield* create) || !(yield* create)) return yield* Effect.asVoid(bucket.get("README"))
  return yield* new ArchiveError({
    message:
      `the server of ${bucket.url} ignores conditional writes (If-None-Match), so two writers could mix their data. ` +
      "Use a server that has them, such as Amazon S3 or MinIO"
  })
})

const readme = "This is a continuous backup of dkv. It needs all its objects. dkv removes the old ones itself.\n"

const format = 1

const useNewer = "use a newer version"

interface Seal {
  readonly head: Buffer
  readonly close: (name: string, content: Uint8Array) => Uint8Array
  /** It gets the bytes after the head. */
  readonly open: (name: string, rest: Buffer) => Result.Result<Uint8Array, string>
}

const magic = Buffer.from("dkvA")

const headOf = (isEncrypted: boolean): Buffer => Buffer.from([...magic, format, Number(isEncrypted)])

const damaged = Result.fail("is cut or changed")

const open = (seal: Seal, name: string, bytes: Buffer): Result.Result<Uint8Array, string> => {
  const head = bytes.subarray(0, seal.head.length)
  if (head.equals(seal.head)) return seal.open(name, bytes.subarray(head.length))
  if (head.equals(headOf(true))) return Result.fail("is encrypted: give its key in DKV_BACKUP_KEY")
  if (head.equals(headOf(false))) {
    return Result.fail(
      "is not encrypted, but there is a key: remove DKV_BACKUP_KEY, or begin a new backup at another URL"
    )
  }
  const found = head.subarray(0, magic.length).equals(magic) ? head[magic.length] ?? 0 : 0
  return found > format
    ? Result.fail(`has format ${found}, and this program reads ${format}: ${useNewer}`)
    : damaged
}

const hashBytes = 32

const checksumOf = (name: string, content: Uint8Array): Buffer =>
  createHash("sha256").update(name).update(plain.head).update(content).digest()

const plain: Seal = {
  head: headOf(false),
  close: (name, content) => Buffer.concat([plain.head, content, checksumOf(name, content)]),
  open: (name, rest) => {
    const content = rest.subarray(0, -hashBytes)
    return checksumOf(name, content).equals(rest.subarray(-hashBytes)) ? Result.succeed(content) : damaged
  }
}

const idBytes = 8
const nonceBytes = 12
const tagBytes = 16

const encrypted = (given: string): Seal => {
  const derive = (purpose: string, bytes: number): Buffer => Buffer.from(hkdfSync("sha256", given, "", purpose, bytes))
  const key = derive("dkv backup key", 32)
  const id = derive("dkv backup key id", idBytes)
  const head = headOf(true)
  return {
    head,
    close: (name, content) => {
      const nonce = randomBytes(nonceBytes)
      const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(name))
      return Buffer.concat([head, id, nonce, cipher.update(content), cipher.final(), cipher.getAuthTag()])
    },
    open: (name, rest) => {
      if (rest.length < idBytes + nonceBytes + tagBytes) return damaged
      if (!rest.subarray(0, idBytes).equals(id)) return Result.fail("has another key than that in DKV_BACKUP_KEY")
      const decipher = createDecipheriv("aes-256-gcm", key, rest.subarray(idBytes, idBytes + nonceBytes))
      decipher.setAAD(Buffer.from(name)).setAuthTag(rest.subarray(-tagBytes))
      const content = decipher.update(rest.subarray(idBytes + nonceBytes, -tagBytes))
      return Result.isSuccess(Result.try(() => decipher.final())) ? Result.succeed(content) : damaged
    }
  }
}
