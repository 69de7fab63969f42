/** The server and the credentials of S3, from the variables that the tools of AWS read. No message has their values. */
import { Quotes } from "@dkv/cli/internal"
import { Config, Effect, Redacted } from "effect"
import { ArchiveError } from "../Archive.ts"

export interface S3Access {
  /** Undefined for Amazon S3. It has no slash at its end. */
  readonly endpoint: string | undefined
  readonly region: string
  readonly credentials: Redacted.Redacted<Credentials>
}

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
}

export const fromVariables: Effect.Effect<S3Access, ArchiveError> = Effect.gen(function*() {
  const accessKeyId = yield* first(["AWS_ACCESS_KEY_ID"], isWord, oneWord)
  const secretAccessKey = yield* first(["AWS_SECRET_ACCESS_KEY"], () => true, "")
  const sessionToken = yield* first(["AWS_SESSION_TOKEN"], isWord, oneWord)
  const region = yield* first(["AWS_REGION", "AWS_DEFAULT_REGION"], isRegion, "write for example eu-central-1")
  const endpoint = yield* first(
    ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"],
    isEndpoint,
    "write https://HOST or http://HOST:PORT, without a login or a query"
  )
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    return yield* new ArchiveError({
      message: "a backup in S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: set both. " +
        "dkv reads no profile, and asks no service for the credentials of a role"
    })
  }
  return {
    endpoint: endpoint && new URL(endpoint).href.replace(/\/+$/, ""),
    region: region ?? "us-east-1",
    credentials: Redacted.make({ accessKeyId, secretAccessKey, ...sessionToken !== undefined && { sessionToken } })
  }
})

/** The URL of a bucket, without a slash at its end. The certificate of Amazon S3 covers no bucket with a dot as a host name. */
export const urlOf = ({ endpoint, region }: Omit<S3Access, "credentials">, bucket: string): string => {
  if (endpoint !== undefined) return `${endpoint}/${bucket}`
  const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`
  return bucket.includes(".") ? `https://${host}/${bucket}` : `https://${bucket}.${host}`
}

/** The value of the first variable that has one. `docker run --env-file` keeps the quotes around it. */
const first = Effect.fnUntraced(function*(
  names: ReadonlyArray<string>,
  isValid: (text: string) => boolean,
  advice: string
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
