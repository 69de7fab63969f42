/**
 * One signed request to S3, and what its failure means. A message has only the status and the code of an answer. The text of a server
 * may repeat the credentials, and that of `fetch` has the address.
 */
// @effect-diagnostics globalFetch:off globalFetchInEffect:off
import { AwsV4Signer } from "aws4fetch"
import { Effect, Redacted } from "effect"
import { BucketError } from "../Bucket.ts"
import type { Names, S3Access } from "./S3Access.ts"

export interface Request {
  readonly method: "GET" | "PUT" | "DELETE"
  readonly url: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
}

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly body: Buffer
}

export type Send = (request: Request) => Effect.Effect<Answer, BucketError>

/** The time for a request, and again for the body of its answer. */
export const timeoutMillis = (bytes: number): number => 10_000 + bytes / bytesPerMilliMin

const bytesPerMilliMin = 50

/** What an answer without a length may have: a list of 1000 objects. */
const unknownBytes = 1_000_000

/** A server may close an idle connection just when a request uses it. Such a request is sent once more. */
const closed = ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"]

export const sender = ({ credentials, region }: S3Access): Send => {
  const cache = new Map<string, ArrayBuffer>()
  const once = Effect.fnUntraced(function*({ body, ...request }: Request): Effect.fn.Return<Answer, string> {
    const { headers, method, url } = yield* attempt(
      0,
      () => new AwsV4Signer({ ...request, ...Redacted.value(credentials), service: "s3", region, cache }).sign()
    )
    const ending = new AbortController()
    const receive = Effect.gen(function*() {
      // A redirect would take the session token to another server.
      const init = { method, headers, body: body ?? null, redirect: "manual", signal: ending.signal } as const
      const response = yield* attempt(body?.length ?? 0, () => fetch(url, init))
      const length = Number(response.headers.get("content-length") ?? unknownBytes)
      const bytes = yield* attempt(length, () => response.arrayBuffer())
      return { status: response.status, headers: response.headers, body: Buffer.from(bytes) }
    })
    return yield* Effect.onError(receive, () => Effect.sync(() => ending.abort()))
  })
  return (request) =>
    once(request).pipe(
      Effect.retry({ times: 1, while: (code) => closed.includes(code) }),
      Effect.mapError(unanswered)
    )
}

/** The codes are those of OpenSSL. Node reads `NODE_EXTRA_CA_CERTS` only at its start. */
const unanswered = (code: string): BucketError => {
  const isOfTls = /CERT|^UNABLE_TO_VERIFY|^ERR_SSL_(?:WRONG_VERSION|PACKET_LENGTH)/.test(code)
  return new BucketError({
    isLasting: isOfTls,
    message: isOfTls
      ? `the server has no trusted certificate (${code}): check the host and the https of DKV_BACKUP_ENDPOINT. ` +
        "For a private CA, set NODE_EXTRA_CA_CERTS in the environment of the process, not in a .env file"
      : `the server has not answered (${code}): check the network, DKV_BACKUP_ENDPOINT and DKV_BACKUP_REGION`
  })
}

/** Fails with the code of the error. */
const attempt = <A>(bytes: number, run: () => Promise<A>): Effect.Effect<A, string> =>
  Effect.timeoutOrElse(
    Effect.tryPromise({
      try: run,
      catch: (error) => (error as { cause?: { code?: string } }).cause?.code ?? "unknown"
    }),
    { duration: timeoutMillis(bytes), orElse: () => Effect.fail("timeout") }
  )

/** The name of an error of S3, such as `NoSuchKey`. */
export const codeOf = ({ body }: Answer): string | undefined =>
  /<Code>([A-Za-z.]{1,64})<\/Code>/.exec(body.toString())?.[1]

/** These may pass by themselves, although their status is below 500. A machine sets its clock soon after its start. */
const passing = ["RequestTimeout", "RequestTimeTooSkewed", "BadDigest", "IncompleteBody", "KMS.ThrottlingException"]

/** `permission` is the one that the request needs. */
export const refusal = (answer: Answer, permission: string, names: Names): BucketError => {
  const { status } = answer
  const code = codeOf(answer)
  const isBusy = (status >= 500 && status !== 501) || [408, 409, 429].includes(status)
  const what = `the server has answered with ${status}${code === undefined ? "" : ` (${code})`}`
  return new BucketError({
    message: `${what}: ${isBusy ? "it is busy, or has a fault" : adviceOf(code, permission, names)}`,
    isLasting: !isBusy && !passing.includes(code ?? "")
  })
}

const adviceOf = (code: string | undefined, permission: string, names: Names): string => {
  switch (code) {
    case "NoSuchBucket":
      return "create the bucket, or correct its name"
    // Only a list fails with this. The server has taken the name of the bucket for that of an object.
    case "NoSuchKey":
      return "the endpoint already names a bucket: leave that out of the host and the path of DKV_BACKUP_ENDPOINT"
    case "AccessDenied":
      return `the credentials need the permission ${permission}, and the rights to the KMS key of the bucket if it has one`
    case "InvalidAccessKeyId":
      return `check ${names.accessKeyId}. A server other than Amazon S3 also needs DKV_BACKUP_ENDPOINT`
    case "SignatureDoesNotMatch":
      return `check ${names.secretAccessKey}`
    case "ExpiredToken":
    case "InvalidToken":
      return `start this process with a new ${names.sessionToken}, or with credentials that do not expire`
    case "RequestTimeTooSkewed":
      return "correct the clock of this machine"
    case "PermanentRedirect":
    case "TemporaryRedirect":
    case "AuthorizationHeaderMalformed":
    case "IllegalLocationConstraintException":
    case "InvalidRegionName":
      return "set DKV_BACKUP_REGION to the region of the bucket"
    case "NotImplemented":
      return "use a server that has conditional writes (If-None-Match), such as Amazon S3 or MinIO"
  }
  return code === undefined
    ? "check that DKV_BACKUP_ENDPOINT is the address of an S3 API"
    : "see the manual of the server"
}
