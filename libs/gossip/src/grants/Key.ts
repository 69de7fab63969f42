/** The keys of the tree are paths, such as `/my/key/state`. */
import { Malformed } from "../Bytes.ts"
import * as Limits from "../Limits.ts"

/** Controls and blanks. The list is fixed, because all members must agree whatever their version of Unicode. */
// oxlint-disable-next-line no-control-regex
const forbidden = /[\u0000-\u0020\u007f-\u00a0\u2000-\u200b\u2028-\u202f\u2066-\u2069\u3000\ufeff]/

/** Returns the key, or throws `Malformed`. */
export const check = (key: string): string => checkPath("key", key, Limits.keyBytesMax)

/** The rules that keys and patterns share. */
export const checkPath = (what: string, path: string, bytesMax: number): string => {
  const size = Buffer.byteLength(path)
  if (size > bytesMax) throw new Malformed(`the ${what} has ${size} bytes, and the limit is ${bytesMax}`)
  const fault = !path.startsWith("/")
    ? "does not begin with /"
    : path.endsWith("/")
    ? "ends with /"
    : path.includes("//")
    ? "has an empty segment"
    : forbidden.test(path) || !path.isWellFormed()
    ? "has a blank or a control character"
    : undefined
  if (fault === undefined) return path
  const example = what === "key" ? "/app/color" : "/app/**"
  throw new Malformed(`the ${what} ${JSON.stringify(path)} ${fault}: write it like ${example}`)
}
