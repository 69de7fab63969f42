/** Prepares the URL and the body of a request for Effect's router, which would misread some of them. */
import type { Status } from "@dkv/http2"
import { Predicate, Result } from "effect"
import { isUtf8 } from "node:buffer"
import { invalid } from "../http/Failures.ts"
import * as Target from "../http/Target.ts"

/** Deletes each field that is `null`. Many languages write an optional field so. */
export const dropNulls = (json: unknown): void => {
  if (Array.isArray(json)) return json.forEach(dropNulls)
  if (!Predicate.isObject(json)) return
  for (const name of Object.keys(json)) {
    if (json[name] === null) delete json[name]
    else dropNulls(json[name])
  }
}

/** Takes the parameter `raw` out of a query. It needs no value. */
export const takeRaw = (
  query: string
): Result.Result<{ readonly isRaw: boolean; readonly query: string }, Status.Status> => {
  if (!query.includes("raw")) return Result.succeed({ isRaw: false, query })
  const isIt = (part: string): boolean => part === "raw" || part.startsWith("raw=")
  const parts = query.split("&")
  const given = parts.filter(isIt).join("&")
  return /^(?:raw(?:=(?:true|false)?)?)?$/.test(given)
    ? Result.succeed({
      isRaw: given !== "" && given !== "raw=false",
      query: parts.filter((part) => !isIt(part)).join("&")
    })
    : Result.fail(invalid("the parameter raw must be true or false, and be given once. Example: ?raw"))
}

/**
 * The router would end the path at `;` and `#`, and take the user `a;b` for `a`. It would read each byte that is not
 * percent-encoded as one character.
 */
export const urlOf = (path: string, query: string): Result.Result<string, Status.Status> =>
  Result.flatMap(Target.bytesOf(path), (bytes) =>
    isUtf8(bytes)
      ? Result.succeed(
        `${path}?${query}`.replace(/[;#\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`)
      )
      : Result.fail(invalid("a name in the path is not UTF-8: write ü as %C3%BC")))
