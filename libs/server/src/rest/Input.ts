/** Reads the URL and the body of a request into the values that schemas decode. */
import type { Status } from "@dkv/http2"
import { Predicate, Result } from "effect"
import { isUtf8 } from "node:buffer"
import { invalid } from "../http/Failures.ts"
import * as Target from "../http/Target.ts"

/** Deletes each field that is `null`. Many languages write an optional field so. The fields in `kept` stay as they are. */
export const dropNulls = (json: unknown, kept?: ReadonlyArray<PropertyKey>): void => {
  if (Array.isArray(json)) return json.forEach((item) => dropNulls(item))
  if (!Predicate.isObject(json)) return
  for (const name of Object.keys(json)) {
    if (kept?.includes(name) === true) continue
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

/** The names in a path, without percent-encoding. */
export const namesOf = (
  segments: Readonly<Record<string, string>> = {}
): Result.Result<Readonly<Record<string, string>>, Status.Status> => {
  const names: Record<string, string> = {}
  for (const name in segments) {
    const bytes = Target.bytesOf(segments[name]!)
    if (Result.isFailure(bytes)) return Result.fail(bytes.failure)
    if (!isUtf8(bytes.success)) return Result.fail(invalid("a name in the path is not UTF-8: write ü as %C3%BC"))
    names[name] = bytes.success.toString()
  }
  return Result.succeed(names)
}

/** A parameter that is given several times is a list. */
export const parametersOf = (query: string): Readonly<Record<string, string | ReadonlyArray<string>>> => {
  if (query === "") return {}
  // The query has one character for each byte.
  const all = new URLSearchParams(`&${Buffer.from(query, "latin1").toString()}`)
  return Object.fromEntries([...all.keys()].map((name) => {
    const values = all.getAll(name)
    return [name, values.length === 1 ? values[0]! : values]
  }))
}

/** The bytes in the parameter `name` or `nameBase64` of the query. */
export const bytesOf = (target: Target.Target, name: string): Result.Result<Uint8Array | undefined, Status.Status> => {
  const plain = Target.parameter(target, name)
  if (Result.isFailure(plain)) return plain
  return Result.flatMap(Target.parameter(target, `${name}Base64`), (encoded) => {
    if (encoded === undefined) return plain
    if (plain.success !== undefined) return Result.fail(invalid(`give ${name} or ${name}Base64, not both`))
    // A `+` that was not percent-encoded has become a blank.
    const bytes = Target.fromBase64(encoded.toString("latin1").replaceAll(" ", "+"))
    return bytes === undefined
      ? Result.fail(invalid(`the parameter ${name}Base64 must be base64. Example: ?${name}Base64=aGk=`))
      : Result.succeed(bytes)
  })
}
