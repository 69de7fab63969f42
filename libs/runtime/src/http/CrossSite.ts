/**
 * Keeps pages of other sites from calling through their visitor's browser (Fetch Standard, "CORS protocol"; Fetch Metadata §2.3).
 * A body counts as JSON whatever its type, so a plain form could otherwise call an actor with the visitor's cookies.
 */
import { isIP } from "node:net"
import * as Problem from "@dkv/shards/delivery/relay/Problem"

/** A read passes, because the browser hides its answer from the page. */
export const refusalOf = (
  { headers, method }: Request,
  url: URL,
  allowed: ReadonlyArray<string>
): Problem.Problem | undefined => {
  const origin = headers.get("origin")
  if (method === "GET" || method === "HEAD" || isOwn(headers, url) || isNamed(origin, allowed)) return undefined
  if (!isAllowed(origin, allowed)) {
    return refusal(`browsers may not call from another site: add ${origin ?? "it"} to allowOrigins`)
  }
  return hasLoginOfBrowser(headers)
    ? refusal(`* in allowOrigins admits no request with cookies or a saved password: add ${origin} by its name`)
    : undefined
}

const refusal = (message: string): Problem.Problem => Problem.make("permission_denied", message)

/** Browsers send `Sec-Fetch-Site` only to HTTPS and to localhost. Next.js puts its own name into the URL, whatever the `Host` is. */
const isOwn = (headers: Headers, url: URL): boolean => {
  const [origin, site] = [headers.get("origin"), headers.get("sec-fetch-site")]
  if (site !== null) return site === "same-origin" || site === "none"
  if (origin === null) return true
  const page = URL.parse(origin)
  // A proxy may have ended TLS, so the scheme is not compared.
  return page !== null &&
    [url.host, headers.get("host")].some((host) =>
      host !== null && URL.parse(`${page.protocol}//${host}`)?.host === page.host
    )
}

/**
 * Whether the browser may have added a login by itself (Fetch Standard, "credentials"). A password that the page has set looks like a
 * saved one. But a body of JSON needs a preflight, which fails for a request with credentials unless its site is named.
 */
const hasLoginOfBrowser = (headers: Headers): boolean =>
  headers.has("cookie") ||
  (/^(?:basic|digest|negotiate|ntlm) /i.test(headers.get("authorization") ?? "") &&
    !/^application\/json/i.test(headers.get("content-type") ?? "") && !headers.has("idempotency-key"))

/** Only a site that is named may read the answer to a request with cookies. */
export const headersOf = ({ headers, method }: Request, allowed: ReadonlyArray<string>): Record<string, string> => {
  const origin = headers.get("origin")
  return !isAllowed(origin, allowed) ? {} : {
    "access-control-allow-origin": origin,
    "access-control-expose-headers": "retry-after",
    vary: "origin",
    ...isNamed(origin, allowed) && { "access-control-allow-credentials": "true" },
    ...method === "OPTIONS" && {
      "access-control-allow-headers": headers.get("access-control-request-headers") ?? "",
      "access-control-max-age": "600"
    }
  }
}

const isAllowed = (origin: string | null, allowed: ReadonlyArray<string>): origin is string =>
  origin !== null && (isNamed(origin, allowed) || [allowed].flat().includes("*"))

const isNamed = (origin: string | null, allowed: ReadonlyArray<string>): boolean =>
  origin !== null && [allowed].flat().includes(origin)

/**
 * By DNS rebinding, a foreign page becomes the same site as a server without TLS. Only its `Host` then shows what it is. The scheme of
 * the URL proves nothing, because frameworks take it from a header or assume it.
 */
export const hostRefusalOf = (
  { headers }: Request,
  url: URL,
  allowed: ReadonlyArray<string> | undefined
): Problem.Problem | undefined => {
  const name = hostNameOf(headers.get("host") ?? url.host)
  const isListed = (host: unknown): boolean => typeof host === "string" && (host === "*" || hostNameOf(host) === name)
  return name !== undefined && (allowed === undefined ? needsNoDns(name) : [allowed].flat().some(isListed))
    ? undefined
    : refusal(
      `this server does not answer for the host ${name}, which may be that of a foreign page: add it to allowHosts`
    )
}

const hostNameOf = (host: string): string | undefined =>
  URL.parse(host.includes("://") ? host : `http://${host}`)?.hostname

/** A foreign name server cannot change what these mean (RFC 6761 §6.3). */
const needsNoDns = (name: string): boolean =>
  name === "localhost" || name.endsWith(".localhost") || name.startsWith("[") || isIP(name) !== 0
