/**
 * The file of a backup: the state of one member at one revision.
 *
 * Layout, integers big-endian: "dkvB", format u8, three zero bytes, length u32 and a description in JSON (`About`); then
 * the parts, each with its length u32, and 0 after the last one; then the SHA-256 of all bytes before it. A part is a
 * chunk of a snapshot (`SnapshotChunk` of @dkv/kv).
 *
 * A file from the etcd API has the end that etcd's clients check: zeros up to a multiple of 512 bytes, and another SHA-256.
 */
import { Effect, FileSystem, Option, Schema } from "effect"
import type { PlatformError, Scope } from "effect"
import * as Bytes from "../Bytes.ts"
import * as Limits from "../Limits.ts"

export const format = 1

/** Only for people to read. */
export class About extends Schema.Class<About>("dkv/BackupAbout")({
  /** Revision of the store. */
  revision: Schema.Number,
  /** Name and version of the member that wrote the backup. */
  member: Schema.String,
  version: Schema.String,
  /** Time in UTC, as that member's clock had it. */
  savedAt: Schema.String
}) {}

/** The file is not a whole backup that this program can read. The message says why. */
export class BackupError extends Schema.TaggedError<BackupError>()("BackupError", {
  message: Schema.String
}) {}

/** SHA-256 of bytes that are added in pieces, like `createHash` of Node. */
export interface Hash {
  readonly update: (bytes: Uint8Array) => unknown
  readonly digest: () => Uint8Array
}

const magic = 0x646b7642
const headBytes = 12
const hashBytes = 32
const blockBytes = 512

const uint32 = (value: number): Uint8Array => {
  const writer = new Bytes.Writer(4)
  writer.uint32(value)
  return writer.bytes
}

const encodeAbout = Schema.encodeSync(Schema.fromJsonString(About))
const decodeAbout = Schema.decodeUnknownOption(Schema.fromJsonString(About))

/** The bytes of the file before the first part. */
export const encodeHead = (about: About): Uint8Array => {
  const text = new TextEncoder().encode(encodeAbout(about))
  const writer = new Bytes.Writer(headBytes + text.length)
  writer.uint32(magic)
  writer.uint8(format)
  writer.uint8(0)
  writer.uint16(0)
  writer.uint32(text.length)
  writer.put(text)
  return writer.bytes
}

export const encodePart = (part: Uint8Array): Uint8Array => Bytes.concat([uint32(part.length), part])

/** Comes after the last part, and before the hash. */
export const end: Uint8Array = uint32(0)

/** The number of zeros after a backup of this size, in a file from the etcd API. */
export const paddingAfter = (size: number): number => (blockBytes - size % blockBytes) % blockBytes

const damaged = (why: string) => new BackupError({ message: `this backup is damaged or not complete: ${why}` })

/**
 * Reads a backup and passes on its parts. Only when it has succeeded, the backup is known to be whole. Each part is
 * read when `onPart` has completed for the one before.
 */
export const read = Effect.fnUntraced(function*<E, R>(
  path: string,
  hash: Hash,
  onPart: (part: Uint8Array) => Effect.Effect<void, E, R>
): Effect.fn.Return<About, BackupError | PlatformError.PlatformError | E, FileSystem.FileSystem | Scope.Scope | R> {
  const file = yield* (yield* FileSystem.FileSystem).open(path)
  let size = 0
  const take = Effect.fnUntraced(function*(count: number) {
    const chunks: Array<Uint8Array> = []
    for (let left = count; left > 0;) {
      const found = yield* file.readAlloc(left)
      if (Option.isNone(found)) return yield* damaged("it ends too early")
      chunks.push(found.value)
      left -= found.value.length
    }
    size += count
    return chunks.length === 1 ? chunks[0]! : Bytes.concat(chunks)
  })
  const hashed = Effect.fnUntraced(function*(count: number) {
    const bytes = yield* take(count)
    hash.update(bytes)
    return bytes
  })
  const lengthUpTo = Effect.fnUntraced(function*(bytes: Uint8Array, max: number) {
    const length = new Bytes.Reader(bytes).uint32()
    return length > max ? yield* damaged(`a part has ${length} bytes`) : length
  })

  const head = yield* Effect.catchTag(hashed(headBytes), "BackupError", () => Effect.succeed(new Uint8Array(headBytes)))
  if (new Bytes.Reader(head).uint32() !== magic) {
    return yield* new BackupError({ message: "this file is not a backup of dkv" })
  }
  if (head[4] !== format) {
    return yield* new BackupError({
      message: `this backup has format ${head[4]}, and this program reads format ${format}: use a newer version`
    })
  }
  const text = yield* hashed(yield* lengthUpTo(head.subarray(8), Limits.backupPartBytesMax))
  while (true) {
    const length = yield* lengthUpTo(yield* hashed(4), Limits.backupPartBytesMax)
    if (length === 0) break
    yield* onPart(yield* hashed(length))
  }
  const expected = hash.digest()
  const found = yield* take(hashBytes)
  if (!found.every((byte, at) => byte === expected[at])) return yield* damaged("its checksum does not match")
  // The second checksum covers no data that the first does not.
  const extra = Number((yield* file.stat).size) - size
  const isFromEtcdApi = extra === paddingAfter(size) + hashBytes
  if (!isFromEtcdApi && Option.isSome(yield* file.readAlloc(1))) return yield* damaged("there are bytes after its end")
  const about = decodeAbout(new TextDecoder().decode(text))
  return Option.isSome(about) ? about.value : yield* damaged("its description cannot be read")
})
