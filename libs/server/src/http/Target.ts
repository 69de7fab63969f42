/** Reads the target of a request as it was sent. `URL` would turn the key `a/../b` into `b`, and knows no bytes. */
import type { Exchange, Status } from "@dkv/http2"
import { Result } from "effect"
import { invalid } from "./Failures.ts"

export interface Target {
  readonly path: string
  /** The first segment of the path. */
  readonly segment: string
  /** Without the question mark. */
  readonly query: string
}

export const of = (headers: Exchange.Headers): Target => {
  // A client sends scheme and host to what it takes for a proxy (RFC 9112 §3.2.2).
  const [, path = "", query = ""] = /^(?:https?:\/\/[^/?]*)?([^?]*)\??(.*)$/is.exec(headers.get(":path") ?? "")!
  return { path, query, segment: path.startsWith("/") ? path.split("/", 2)[1]! : "" }
}

/** Undoes percent-encoding (RFC 3986 §2.1). */
export const bytesOf = (text: string): Result.Result<Buffer, Status.Status> =>
  !text.includes("%")
    ? Result.succeed(Buffer.from(text, "latin1"))
    : /%(?![0-9a-f]{2})/i.test(text)
    ? Result.fail(invalid("the URL has a % without two hex digits: write %25 for that character"))
    : Result.succeed(Buffer.from(
      text.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))),
      "latin1"
    ))

/** A parameter of the query as bytes. As in forms, `+` is a blank. */
export const parameter = ({ query }: Target, name: string): Result.Result<Buffer | undefined, Status.Status> => {
  for (const part of query.split("&")) {
    const given = part.split("=", 1)[0]!
    if (given.length <= 3 * name.length && Result.getOrUndefined(bytesOf(given))?.toString() === name) {
      return bytesOf(part.slice(given.length + 1).replaceAll("+", " "))
    }
  }
  return Result.succeed(undefined)
}

/** Standard or URL-safe, with or without padding and line breaks. Undefined for another text. */
export const fromBase64 = (text: string): Buffer | undefined => {
  const digits = text.replace(/[\r\n]/g, "").replace(/==?$/, "")
  return /[^\w+/-]/.test(digits) || digits.length % 4 === 1 ? undefined : Buffer.from(digits, "base64")
}
