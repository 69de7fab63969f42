/** The web sites whose pages may call a member, written as browsers send them in the header `Origin` (RFC 6454 §6.2). */
import { Result } from "effect"
import * as Limits from "../Limits.ts"

/**
 * Returns each origin once, as `scheme://host[:port]` in lower case and without a default port, or as `*`. Fails with a
 * message that begins with `from`, the name of the setting.
 */
export const normalise = (texts: ReadonlyArray<string>, from: string): Result.Result<ReadonlyArray<string>, string> => {
  if (texts.length > Limits.originsMax) {
    return Result.fail(`${from} lists ${texts.length} origins: list up to ${Limits.originsMax}`)
  }
  const origins = new Set<string>()
  for (const text of texts) {
    const origin = text === "*" ? text : originOf(text)
    if (origin === undefined) {
      return Result.fail(
        `${from} "${text}" is no origin: write SCHEME://HOST[:PORT] without a path, for example https://app.example.org, or * alone for all sites`
      )
    }
    origins.add(origin)
  }
  return Result.succeed([...origins])
}

const originOf = (text: string): string | undefined => {
  const url = /^[a-z][a-z\d+.-]*:\/\/[^\s/\\?#@*]+\/?$/i.test(text) ? URL.parse(text) : null
  // `url.origin` is "null" for the schemes of browser extensions.
  return url === null || url.host === "" ? undefined : `${url.protocol}//${url.host.toLowerCase()}`
}
