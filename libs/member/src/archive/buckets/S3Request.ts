/**
 * One signed request to S3, and what its failure means. A message has only the status and the code of an answer. The text of a server
 * may repeat the credentials, and that of `fetch` has the address.
 */
// @effect-diagnostics globalFetch:off globalFetchInEffect:off
import { AwsV4Signer } from "aws4fetch"
import { Effect, Redacted } from "effect"
import { BucketError } from "../Bucket.ts"
import type { S3Access } from "./S3Access.ts"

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
      Effect.mapError((code) =>
        new BucketError({
          message: `the server has not answered (${code}): check the network, AWS_ENDPOINT_URL and AWS_REGION`
        })
      )
    )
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
  /<Code>([A-Za-z]{1,64})<\/Code>/.exec(body.toString())?.[1]

/** `permission` is the one that the request needs. */
export const refusal = (answer: Answer, permission: string): BucketError => {
  const code = codeOf(answer)
  const what = `the server has answered with ${answer.status}${code === undefined ? "" : ` (${code})`}`
  return new BucketError({ message: `${what}: ${adviceOf(answer.status, code, permission)}` })
}

const adviceOf = (status: number, code: string | undefined, permission: string): string => {
  switch (code) {
    case "NoSuchBucket":
      return "create the bucket, or correct its name"
    case "AccessDenied":
      return `the credentials need the permission ${permission}`
    case "InvalidAccessKeyId":
      return "check AWS_ACCESS_KEY_ID. A server other than Amazon S3 also needs AWS_ENDPOINT_URL"
    case "SignatureDoesNotMatch":
      return "check AWS_SECRET_ACCESS_KEY"
    case "ExpiredToken":
    case "InvalidToken":
      return "start this process with a new AWS_SESSION_TOKEN, or with credentials that do not expire"
    case "RequestTimeTooSkewed":
      return "correct the clock of this machine"
    case "PermanentRedirect":
    case "TemporaryRedirect":
    case "AuthorizationHeaderMalformed":
    case "IllegalLocationConstraintException":
      return "set AWS_REGION to the region of the bucket"
    case "NotImplemented":
      return "use a server that has conditional writes (If-None-Match), such as Amazon S3 or MinIO"
  }
  if (status >= 500 || status === 429 || status === 409) return "it is busy, or has a fault"
  return code === undefined ? "check that AWS_ENDPOINT_URL is the address of an S3 API" : "see the manual of the server"
}
