/**
 * A bucket in Amazon S3, or in a server with its API. Only a clear answer of such a server counts as "no object". The page of a proxy
 * or a missing bucket must not look like an unused one.
 *
 * Source: Amazon S3 User Guide, "How to prevent object overwrites with conditional writes"; API Reference, `PutObject`,
 * `GetObject` and `ListObjectsV2`.
 */
// @effect-diagnostics globalDate:off
import { Effect } from "effect"
import { hash } from "node:crypto"
import { type Bucket, BucketError, type Listed } from "../Bucket.ts"
import type * as BucketUrl from "./BucketUrl.ts"
import * as ObjectNames from "./ObjectNames.ts"
import * as S3Access from "./S3Access.ts"
import { type Answer, codeOf, refusal, sender } from "./S3Request.ts"

/** S3 answers with 409 while another request changes the same object. These are the pauses before further attempts. */
const conflictPausesMillis = [25, 100, 400]

/** `create` also returns false if its own first attempt has stored the object, and the answer was lost. */
export const make = ({ bucket, prefix: root, url }: BucketUrl.S3, access: S3Access.S3Access): Bucket => {
  const send = sender(access)
  const base = S3Access.urlOf(access, bucket)
  const urlOf = (name: string): string => `${base}/${root}${name}`
  return {
    url,
    create: Effect.fnUntraced(function*(name, body) {
      // A bucket with Object Lock takes no put without a checksum.
      const headers = { "if-none-match": "*", "content-md5": hash("md5", body, "base64") }
      const put = send({ method: "PUT", url: urlOf(name), headers, body })
      let answer = yield* put
      for (const pause of conflictPausesMillis) {
        if (answer.status === 409) answer = yield* Effect.delay(put, pause)
      }
      if (answer.status === 412) return false
      return answer.status === 200 ? true : yield* refusal(answer, "s3:PutObject", access.names)
    }),
    get: Effect.fnUntraced(function*(name) {
      const answer = yield* send({ method: "GET", url: urlOf(name) })
      if (isMissing(answer)) return undefined
      return answer.status === 200 ? answer.body : yield* refusal(answer, "s3:GetObject", access.names)
    }),
    list: Effect.fnUntraced(function*({ after, limit, prefix }) {
      const found: Array<Listed> = []
      let from: object | undefined = after === undefined ? {} : { "start-after": root + after }
      // A page may have fewer objects than were asked for, or none, although more follow.
      while (from !== undefined && found.length < limit) {
        const query = queryOf({ "list-type": 2, "max-keys": limit - found.length, prefix: root + prefix, ...from })
        const answer = yield* send({ method: "GET", url: `${base}/?${query}` })
        if (answer.status !== 200) return yield* refusal(answer, "s3:ListBucket", access.names)
        const page = pageOf(answer, root)
        if (page === undefined) return yield* noList()
        found.push(...page.objects.filter(({ name }) => ObjectNames.isValid(name)))
        from = page.token === undefined ? undefined : { "continuation-token": page.token }
      }
      return found
    }),
    remove: Effect.fnUntraced(function*(name) {
      const answer = yield* send({ method: "DELETE", url: urlOf(name) })
      if (answer.status === 204 || answer.status === 200 || isMissing(answer)) return
      return yield* refusal(answer, "s3:DeleteObject", access.names)
    })
  }
}

const isMissing = (answer: Answer): boolean => answer.status === 404 && codeOf(answer) === "NoSuchKey"

const queryOf = (values: object): string =>
  Object.entries(values).map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&")

interface Page {
  readonly objects: ReadonlyArray<Listed>
  /** Undefined on the last page. */
  readonly token: string | undefined
}

/** Undefined unless the answer is a whole list. Both times of an age are those of the server. */
const pageOf = ({ body, headers }: Answer, root: string): Page | undefined => {
  const xml = body.toString()
  const now = Date.parse(headers.get("date") ?? "")
  const isLast = textOf(xml, "IsTruncated") === "false"
  const token = isLast ? undefined : textOf(xml, "NextContinuationToken")
  if (!xml.includes("</ListBucketResult>") || (!isLast && !token)) return undefined
  const objects: Array<Listed> = []
  for (const [content] of xml.matchAll(/<Contents>.*?<\/Contents>/gs)) {
    const key = textOf(content, "Key")
    const ageMillis = now - Date.parse(textOf(content, "LastModified") ?? "")
    if (key?.startsWith(root) !== true || Number.isNaN(ageMillis)) return undefined
    objects.push({ name: key.slice(root.length), ageMillis: Math.max(ageMillis, 0) })
  }
  return { objects, token }
}

const entities: Readonly<Record<string, string>> = { amp: "&", apos: "'", gt: ">", lt: "<", quot: "\"" }

const textOf = (xml: string, element: string): string | undefined =>
  new RegExp(`<${element}>([^<]*)</${element}>`).exec(xml)?.[1]?.replaceAll(
    /&(?:#(\d+|x[\da-f]+)|(\w+));/gi,
    (all, code?: string, name = "") =>
      code === undefined ? entities[name] ?? all : String.fromCharCode(Number(`0${code}`))
  )

const noList = (): BucketError =>
  new BucketError({
    message: "the server has not answered with a list of objects and its date: " +
      "check that DKV_BACKUP_ENDPOINT is the address of an S3 API, without the name of a bucket",
    isLasting: true
  })
