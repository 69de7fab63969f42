/**
 * Applies `PortAccess` to a request over HTTP. The token of a system user comes like that of a login: `Authorization: Bearer TOKEN`.
 * A request that also has a login, as the one that turns authorization on, sends it in `Dkv-Token`.
 */
import { type Exchange, Status } from "@dkv/http2"
import { withoutUsers } from "../auth/PortAccess.ts"
import { hasTokenOf, type HttpPeer, isTokenOf } from "./HttpPeer.ts"
import * as Target from "./Target.ts"

export const forProbes: ReadonlyArray<string> = ["health", "livez", "metrics", "readyz", "version"]

/** The first segments of the paths that show no stored data. */
const forAll: ReadonlySet<string> = new Set([...forProbes, "grpc.health.v1.Health", "ui", "docs", "openapi.json"])

/** Undefined if the port admits the request. */
export const refusalOf = (exchange: Exchange.Exchange, { connection }: HttpPeer): Status.Status | undefined => {
  const { headers } = exchange
  const { identity } = connection
  if (identity?.guard === undefined) return undefined
  const isOn = identity.isAuthorizationOn()
  if (isForAll(headers)) return undefined
  if (isOn === true) {
    return isTokenOf(identity.guard, headers.get("authorization"))
      ? Status.make("Unauthenticated", needsLogin)
      : undefined
  }
  if (hasTokenOf(identity.guard, headers)) return undefined
  if (isOn === undefined) return Status.make("Unavailable", connection.notYet ?? withoutUsers)
  if (identity.guard.challenge === undefined) return Status.make("PermissionDenied", identity.guard.refusal)
  // The console knows by this realm that it must ask for the token, and not for a password.
  exchange.extraHeaders = { ...exchange.extraHeaders, "www-authenticate": `Bearer realm="dkv system user"` }
  return Status.make("Unauthenticated", `${identity.guard.refusal}. ${overHttp}`)
}

const overHttp = "Send it as Authorization: Bearer TOKEN. A client that cannot, such as etcdctl, needs authorization on"

const needsLogin = "authorization is on, so the token of the system user opens nothing: log in as a user of dkv"

/** The routes of `HttpRoutes` resolve `..` in a path, so `/ui/../other` may lead anywhere. */
const isForAll = (headers: Exchange.Headers): boolean => {
  const { path, segment } = Target.of(headers)
  return forAll.has(segment) && URL.parse(`http://member${path}`)?.pathname === path
}
