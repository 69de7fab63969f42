/** The URL of a bucket, as people type it. A refusal never repeats a text that may have credentials. */
import { Result } from "effect"
import * as Path from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"

/** `url` has no slash at its end. */
export type BucketUrl = S3 | Directory

export interface S3 {
  readonly _tag: "S3"
  readonly url: string
  readonly bucket: string
  /** Empty, or with a slash at its end. */
  readonly prefix: string
}

export interface Directory {
  readonly _tag: "Directory"
  readonly url: string
  readonly path: string
}

/** The failure continues a sentence whose subject is the setting. */
export const parse = (text: string): Result.Result<BucketUrl, string> => {
  if (/^file:/i.test(text)) return directoryOf(text)
  if (/^s3:\/\//i.test(text)) return s3Of(text.slice("s3://".length))
  if (/^https?:/i.test(text)) return Result.fail(`is the address of a server: ${withEndpoint}`)
  if (/^\/[^\s@]*$/.test(text)) return Result.fail(`is a path: write ${pathToFileURL(text).href}`)
  return Result.fail("is no URL of a backup: write s3://BUCKET/PREFIX, or file:///PATH for a directory on another disk")
}

const withEndpoint = "write s3://BUCKET/PREFIX. For a server other than Amazon S3, also set DKV_BACKUP_ENDPOINT"

/** A bucket may have dots in its name, so only these are taken for servers. */
const server =
  /:|^localhost$|^[\d.]+$|\.(?:amazonaws|r2\.cloudflarestorage|digitaloceanspaces|backblazeb2|googleapis)\.com$/

const s3Of = (rest: string): Result.Result<S3, string> => {
  if (rest.includes("@")) {
    return Result.fail(
      "has credentials: leave them out, and set DKV_BACKUP_ACCESS_KEY_ID and DKV_BACKUP_SECRET_ACCESS_KEY"
    )
  }
  if (rest.includes("?")) {
    return Result.fail("has a query: leave it out, and set DKV_BACKUP_REGION or DKV_BACKUP_ENDPOINT")
  }
  const [bucket = "", ...folders] = rest.replace(/\/+$/, "").split("/")
  if (server.test(bucket)) return Result.fail(`has a server in place of the bucket: ${withEndpoint}`)
  if (!/^[a-z\d][a-z\d.-]{1,61}[a-z\d]$/.test(bucket)) {
    return Result.fail("has no valid name of a bucket, which has 3 to 63 small letters, digits, dots and hyphens")
  }
  if (bucket.endsWith("--x-s3")) {
    return Result.fail("names a directory bucket, whose lists have no order: use a general purpose bucket")
  }
  if (!folders.every((folder) => /^(?!\.+$)[\w.=-]+$/.test(folder))) {
    return Result.fail(
      "has a prefix that is not valid: use letters, digits and . _ - = between single slashes. Variables are not expanded"
    )
  }
  const prefix = folders.map((folder) => `${folder}/`).join("")
  return Result.succeed({ _tag: "S3", url: `s3://${[bucket, ...folders].join("/")}`, bucket, prefix })
}

const directoryOf = (text: string): Result.Result<Directory, string> => {
  // A parser of URLs would read `file:backups` as `/backups`.
  if (!/^file:(?:\/\/)?\/(?![/~])/i.test(text)) {
    return Result.fail("needs the full path, after three slashes: write for example file:///mnt/backups/shop")
  }
  const found = Result.try(() => Path.resolve(fileURLToPath(text)))
  if (/[?#]/.test(text) || Result.isFailure(found)) {
    return Result.fail("has a path that is not valid in a URL: write ? as %3F, # as %23, and % as %25")
  }
  return Result.succeed({ _tag: "Directory", url: pathToFileURL(found.success).href, path: found.success })
}
