/**
 * Conditional requests (RFC 9110 §13). The entity tag of a key is its mod revision, and nothing else has one. No resource
 * has a date or serves ranges, so `If-Modified-Since`, `If-Unmodified-Since` and `If-Range` have no effect (§13.1.3 to
 * §13.1.5).
 */
import { type Exchange, Status } from "@dkv/http2"
import { Effect, Result } from "effect"
import type { Revisions } from "../backend/keys/ConditionalChange.ts"
import type { Answer } from "./HttpRoutes.ts"
import { invalid } from "./Failures.ts"
import { failure, type Handler, type Reply } from "./RestCall.ts"

export const anyRevision: Revisions = { listed: [], isInverted: true }

export const exactly = (revision: number): Revisions => ({ listed: [revision], isInverted: false })

export const intersection = (a: Revisions, b: Revisions): Revisions => {
  if (a.isInverted && b.isInverted) return { listed: [...new Set([...a.listed, ...b.listed])], isInverted: true }
  const [few, other] = a.isInverted ? [b, a] : [a, b]
  return { listed: few.listed.filter((revision) => has(other, revision)), isInverted: false }
}

const has = ({ isInverted, listed }: Revisions, revision: number): boolean => listed.includes(revision) !== isInverted

export const etag = (modRevision: number): { readonly etag: string } => ({ etag: `"${modRevision}"` })

export const areGiven = (headers: Exchange.Headers): boolean => headers.has("if-match") || headers.has("if-none-match")

/** The revisions at which a request may change its key. */
export const forWrite = (headers: Exchange.Headers): Result.Result<Revisions, Status.Status> =>
  Result.map(parse(headers), ([match, noneMatch]) => intersection(match, noneMatch))

export const failed: Answer = failure(
  Status.make(
    "FailedPrecondition",
    "the condition in If-Match or If-None-Match is not met, so nothing was done: read again for the present ETag. " +
      "If a proxy has put W/ before the tag, leave that out"
  ),
  412
)

/** For a call that cannot check a condition. It must not run without it. */
export const unsupported: Status.Status = invalid(
  "this request takes no If-Match or If-None-Match, so nothing was done: use PUT or DELETE /v1/kv/KEY, or POST /v1/txn"
)

/** The answer to a change of anything but one key, if it has a condition. Such a resource matches no tag. */
export const refusalOf = (headers: Exchange.Headers, format: typeof failure = failure): Answer | undefined =>
  (headers.get("if-match") ?? "*") !== "*"
    ? format(Status.make("FailedPrecondition", unsupported.message), 412)
    : areGiven(headers)
    ? format(unsupported)
    : undefined

/** Checks the conditions of each GET against its reply, in the order of §13.2.2. An error stays as it is (§13.2.1). */
export const checkingReads = (handler: Handler): Handler => (call) =>
  call.method !== "GET" || !areGiven(call.exchange.headers) ? handler(call) : Effect.flatMap(
    handler(call),
    (reply) =>
      reply.status >= 300 ? Effect.succeed(reply) : Effect.map(
        Effect.fromResult(parse(call.exchange.headers)),
        ([match, noneMatch]): Reply => {
          const tag = reply.headers?.etag
          const revision = tag === undefined ? untagged : Number(tag.slice(1, -1))
          if (!has(match, revision)) return failed
          return has(noneMatch, revision)
            ? reply
            : { status: 304, type: reply.type, body: "", headers: tag === undefined ? {} : { etag: tag } }
        }
      )
  )

/** Stands for a resource that exists, and matches no tag. */
const untagged = -1

/** The revisions that meet `If-Match`, and those that meet `If-None-Match`. */
const parse = (headers: Exchange.Headers): Result.Result<readonly [Revisions, Revisions], Status.Status> => {
  const [match, noneMatch] = [headers.get("if-match"), headers.get("if-none-match")]
  return Result.all([
    match === undefined ? Result.succeed(anyRevision) : matching("If-Match", match, "strong"),
    noneMatch === undefined ? Result.succeed(anyRevision) : Result.map(
      matching("If-None-Match", noneMatch, "weak"),
      ({ isInverted, listed }) => ({ listed, isInverted: !isInverted })
    )
  ])
}

/** One element of a list of tags (§5.6.1, §8.8.3). A bare number counts too, because a shell removes the quotes. */
const element = /[ \t,]*(?:(W\/)?"([^"]*)"|(\d+))[ \t]*(?:,[ \t,]*|$)/gy

/** The revisions that match the value of a field (§8.8.3.2). */
const matching = (
  name: string,
  value: string,
  comparison: "strong" | "weak"
): Result.Result<Revisions, Status.Status> => {
  if (value === "*") return Result.succeed({ listed: [0], isInverted: true })
  const tags = [...value.matchAll(element)]
  if (tags.length === 0 || tags.map(([whole]) => whole).join("") !== value) {
    return Result.fail(invalid(`the header ${name} must be * or a list of ETags. Example: ${name}: "7"`))
  }
  const revisions = tags
    .filter(([, weak]) => weak === undefined || comparison === "weak")
    .map(([, , quoted, bare]) => quoted ?? bare!)
    .filter((text) => /^[1-9]\d*$/.test(text))
    .map(Number)
    .filter(Number.isSafeInteger)
  return Result.succeed({ listed: [...new Set(revisions)], isInverted: false })
}
