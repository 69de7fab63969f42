/**
 * The server and the credentials of S3. The backup has variables of its own, because each client of AWS in the same program obeys those
 * of AWS. They are only the fallback. No message has a value.
 */
import { Quotes } from "@dkv/cli/internal"
import { Config, Effect, Redacted } from "effect"
import { ArchiveError } from "../Archive.ts"

export interface S3Access {
  /** Undefined for Amazon S3. It has no slash at its end. */
  readonly endpoint: string | undefined
  readonly region: string
  readonly credentials: Redacted.Redacted<Credentials>
  /** The variables that messages name. */
  readonly names: Names
}

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
}

export type Names = Readonly<Record<keyof Credentials | "endpoint" | "region", string>>

const own: Names = {
  accessKeyId: "DKV_BACKUP_ACCESS_KEY_ID",
  secretAccessKey: "DKV_BACKUP_SECRET_ACCESS_KEY",
  sessionToken: "DKV_BACKUP_SESSION_TOKEN",
  endpoint: "DKV_BACKUP_ENDPOINT",
  region: "DKV_BACKUP_REGION"
}

const ofAws: Names = {
  ...own,
  accessKeyId: "AWS_ACCESS_KEY_ID",
  secretAccessKey: "AWS_SECRET_ACCESS_KEY",
  sessionToken: "AWS_SESSION_TOKEN"
}

export const variables: ReadonlyArray<string> = Object.values(own)

export const fromVariables: Effect.Effect<S3Access, ArchiveError> = Effect.gen(function*() {
  // The credentials are one set. The session token of the program's role does not belong to the keys of the backup.
  const hasOwn = (yield* first([own.accessKeyId, own.secretAccessKey, own.sessionToken])) !== undefined
  const names = hasOwn ? own : ofAws
  const accessKeyId = yield* first([names.accessKeyId], isWord, oneWord)
  const secretAccessKey = yield* first([names.secretAccessKey])
  const sessionToken = yield* first([names.sessionToken], isWord, oneWord)
  const region = yield* first([own.region, "AWS_REGION", "AWS_DEFAULT_REGION"], isRegion, "write for example eu-west-1")
  const endpoint = yield* first(
    [own.endpoint, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"],
    isEndpoint,
    "write https://HOST or http://HOST:PORT, without a login or a query"
  )
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    return yield* new ArchiveError({
      message: `a backup in S3 needs ${own.accessKeyId} and ${own.secretAccessKey}: set both. ` +
        "dkv reads no profile, and asks no service for the credentials of a role"
    })
  }
  return {
    endpoint: endpoint && new URL(endpoint).href.replace(/\/+$/, ""),
    region: region ?? "us-east-1",
    credentials: Redacted.make({ accessKeyId, secretAccessKey, ...sessionToken !== undefined && { sessionToken } }),
    names
  }
})

/** Refuses variables that a member would not use. Its operator would believe in a backup in S3. */
export const checkUnused = Effect.fnUntraced(function*(url: string = ""): Effect.fn.Return<void, ArchiveError> {
  if (url.startsWith("s3:")) return
  yield* first(variables, () => false, "it has no effect without s3:// in DKV_BACKUP_URL. Give that URL, or remove it")
})

/** The URL of a bucket, without a slash at its end. The certificate of Amazon S3 covers no bucket with a dot as a host name. */
export const urlOf = ({ endpoint, region }: Pick<S3Access, "endpoint" | "region">, bucket: string): string => {
  if (endpoint !== undefined) return `${endpoint}/${bucket}`
  const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`
  return bucket.includes(".") ? `https://${host}/${bucket}` : `https://${bucket}.${host}`
}

/** The value of the first variable that has one. `docker run --env-file` keeps the quotes around it. */
const first = Effect.fnUntraced(function*(
  names: ReadonlyArray<string>,
  isValid: (text: string) => boolean = () => true,
  advice: string = ""
): Effect.fn.Return<string | undefined, ArchiveError> {
  for (const name of names) {
    const written = yield* Effect.mapError(
      Config.withDefault(Config.String(name), ""),
      () => new ArchiveError({ message: `${name} cannot be read` })
    )
    const text = Quotes.strip(written)
    if (text === "") continue
    return isValid(text) ? text : yield* new ArchiveError({ message: `${name} is not valid: ${advice}` })
  }
  return undefined
})

/** It goes into a header. */
const isWord = (text: string): boolean => /^[!-~]+$/.test(text)

const oneWord = "it has a blank, a line break or a character that is not ASCII. Copy it again"

const isRegion = (text: string): boolean => /^[\w-]+$/.test(text)

const isEndpoint = (text: string): boolean => /^https?:\/\/[^@?#]+$/i.test(text) && URL.canParse(text)
