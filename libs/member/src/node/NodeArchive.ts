/** Opens a continuous backup from its options. It sends no request, and loads the client of S3 only for a URL that needs it. */
import { Duration, Effect, Option, Redacted, type Result } from "effect"
import { isUtf8 } from "node:buffer"
import * as Fs from "node:fs/promises"
import * as Archive from "../archive/Archive.ts"
import type { Bucket } from "../archive/Bucket.ts"
import type * as BucketUrl from "../archive/buckets/BucketUrl.ts"
import * as DirectoryBucket from "../archive/buckets/DirectoryBucket.ts"
import * as S3Access from "../archive/buckets/S3Access.ts"
import * as BackupSettings from "../config/BackupSettings.ts"

export interface Options {
  /**
   * Where the cluster keeps its continuous backup: `s3://BUCKET/PREFIX`, or `file:///PATH` for a directory that exists on another disk.
   * The credentials and the endpoint of S3 come from variables, such as `DKV_BACKUP_ENDPOINT`. Default: it has none.
   */
  readonly backupUrl?: string | undefined
  /** Encrypts that backup. It has at least 32 random characters in hex or Base64, and a restore needs it. Default: no encryption. */
  readonly backupKey?: Redacted.Redacted<string> | string | undefined
  /** A file with that key, in place of `backupKey`. */
  readonly backupKeyFile?: string | undefined
  /** How far back a restore can go, from 1 hour up. Default 7 days. */
  readonly backupWindow?: Duration.Input | undefined
}

/** Undefined without a URL. */
export const open = Effect.fnUntraced(function*(
  options: Options & { readonly dataDirectory?: string | undefined }
): Effect.fn.Return<Archive.Archive | undefined, Archive.ArchiveError> {
  const { backupKey: given, backupKeyFile, backupWindow, dataDirectory } = options
  const backupKey = typeof given === "string" ? Redacted.make(given) : given
  const windowMillis = backupWindow === undefined
    ? undefined
    : Option.match(Duration.fromInput(backupWindow), { onNone: () => NaN, onSome: Duration.toMillis })
  const settings = { ...options, backupKey, backupWindow: windowMillis }
  const place = yield* orRefused(BackupSettings.check(settings, dataDirectory, (key) => key))
  if (place === undefined) return undefined
  if (place._tag === "Directory" && dataDirectory !== undefined) yield* checkLinks(place.path, dataDirectory)
  // A variable loses the blanks around it too, so a key is the same from each source.
  const key = backupKeyFile === undefined ? backupKey && Redacted.value(backupKey).trim() : yield* keyIn(backupKeyFile)
  return Archive.make(yield* bucketOf(place), { key, windowMillis })
})

const bucketOf = Effect.fnUntraced(
  function*(place: BucketUrl.BucketUrl): Effect.fn.Return<Bucket, Archive.ArchiveError> {
    if (place._tag === "Directory") return DirectoryBucket.make(place)
    const access = yield* S3Access.fromVariables
    const S3Bucket = yield* Effect.promise(() => import("../archive/buckets/S3Bucket.ts"))
    return S3Bucket.make(place, access)
  }
)

/** The messages leave the path out, because people put the key itself there. */
const keyIn = Effect.fnUntraced(function*(file: string): Effect.fn.Return<string, Archive.ArchiveError> {
  const bytes = yield* Effect.tryPromise({
    try: () => Fs.readFile(file),
    catch: (error) =>
      new Archive.ArchiveError({
        message: `the file with the key of the backup cannot be read (${(error as NodeJS.ErrnoException).code}): ` +
          "check its path and its owner"
      })
  })
  const key = bytes.toString().trim()
  if (!isUtf8(bytes) || /\p{Cc}/u.test(key)) {
    return yield* new Archive.ArchiveError({
      message: "the file with the key of the backup is not one line of text: make a key with openssl rand -hex 32"
    })
  }
  return yield* Effect.as(orRefused(BackupSettings.checkKey(key, "the key of the backup")), key)
})

/** A mount that hangs must not keep a member from serving. */
const linksMillis = 1000

/** Either path may lead through a symbolic link. One that is missing has nothing inside it. */
const checkLinks = Effect.fnUntraced(function*(backup: string, dataDirectory: string) {
  const both = Effect.tryPromise(() => Promise.all([Fs.realpath(backup), Fs.realpath(dataDirectory)]))
  const real = yield* Effect.option(Effect.timeout(both, linksMillis))
  if (Option.isSome(real)) yield* orRefused(BackupSettings.checkApart(...real.value))
})

const orRefused = <A>(result: Result.Result<A, string>): Effect.Effect<A, Archive.ArchiveError> =>
  Effect.mapError(Effect.fromResult(result), (message) => new Archive.ArchiveError({ message }))
