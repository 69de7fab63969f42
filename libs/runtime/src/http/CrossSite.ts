/**
 * Keeps pages of other sites from calling through their visitor's browser (Fetch Standard, "CORS protocol"; Fetch Metadata §2.3).
 * A body counts as JSON whatever its type, so a plain form could otherwise call an actor with the visitor's cookies.
 */
import * as Problem from "../delivery/relay/Problem.ts"

/** A read passes, because the browser hides its answer from the page. */
export const refusalOf = (
  { headers, method }: Request,
  url: URL,
  allowed: ReadonlyArray<string>
): Problem.Problem | undefined => {
  const [origin, site] = [headers.get("origin"), headers.get("sec-fetch-site")]
  // A proxy may have ended TLS, so the scheme is not compared.
  const isOwn = site === null
    ? origin === null || URL.parse(origin)?.host === url.host
    : site === "same-origin" || site === "none"
  return isOwn || method === "GET" || method === "HEAD" || isAllowed(origin, allowed)
    ? undefined
    : Problem.make(
      "permission_denied",
      `browsers may not call from another site: add ${origin ?? "it"} to allowOrigins`
    )
}

/** Only a site that is named may read the answer to a request with cookies. */
export const headersOf = ({ headers, method }: Request, allowed: ReadonlyArray<string>): Record<string, string> => {
  const origin = headers.get("origin")
  return !isAllowed(origin, allowed) ? {} : {
    "access-control-allow-origin": origin,
    vary: "origin",
    ...[allowed].flat().includes(origin) && { "access-control-allow-credentials": "true" },
    ...method === "OPTIONS" && {
      "access-control-allow-headers": headers.get("access-control-request-headers") ?? "",
      "access-control-max-age": "600"
    }
  }
}

const isAllowed = (origin: string | null, allowed: ReadonlyArray<string>): origin is string =>
  origin !== null && [allowed].flat().some((one) => one === origin || one === "*")

/** By DNS rebinding, a foreign page becomes the same site as a server without TLS. Only its `Host` then shows what it is. */
export const hostRefusalOf = (
  { headers }: Request,
  url: URL,
  allowed: ReadonlyArray<string> | undefined
): Problem.Problem | undefined => {
  if (allowed === undefined) return undefined
  const nameOf = (host: string): string | undefined =>
    URL.parse(host.includes("://") ? host : `http://${host}`)?.hostname
  const name = nameOf(headers.get("host") ?? url.host)
  return name !== undefined && [allowed].flat().some((host) => typeof host === "string" && nameOf(host) === name)
    ? undefined
    : Problem.make("permission_denied", `this server does not answer for the host ${name}: add it to allowHosts`)
}
