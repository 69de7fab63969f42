/** Checks JSON before it is parsed. Megabytes of tiny values would keep the process busy for a large part of a second. */
import { Result } from "effect"
import { isUtf8 } from "node:buffer"
import * as Limits from "../Limits.ts"
import * as Status from "./Status.ts"

const [quote, backslash, comma, ...brackets] = Buffer.from("\"\\,{[}]")
const [openObject, openArray, closeObject, closeArray] = brackets

const decoder = new TextDecoder()

/** Returns the text without a byte order mark. An empty body is an empty object. */
export const decode = (bytes: Uint8Array): Result.Result<string, Status.Status> => {
  if (!isUtf8(bytes)) return invalid("the body is not UTF-8: save it in that encoding")
  let values = 0
  let depth = 0
  let isInString = false
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]
    if (byte === quote) isInString = !isInString
    else if (isInString) at += byte === backslash ? 1 : 0
    else if (byte === closeObject || byte === closeArray) depth--
    else if (byte === comma || byte === openObject || byte === openArray) {
      if (++values > Limits.jsonValuesMax) {
        return invalid(`the JSON has more than ${Limits.jsonValuesMax} values: split it`)
      }
      if (byte !== comma && ++depth > Limits.jsonDepthMax) {
        return invalid(`the JSON has more than ${Limits.jsonDepthMax} levels`)
      }
    }
  }
  return Result.succeed(decoder.decode(bytes) || "{}")
}

const invalid = (message: string): Result.Result<never, Status.Status> =>
  Result.fail(Status.make("InvalidArgument", message))
