/** The REST interface `/v1`. The server, `/openapi.json` and `/docs` all come from this description. */
import { HttpApi, OpenApi } from "effect/http-api"
import * as AccessApi from "./AccessApi.ts"
import * as ClusterApi from "./ClusterApi.ts"
import * as KeyApi from "./KeyApi.ts"
import * as LeaseApi from "./LeaseApi.ts"

/** A mistyped condition must not turn into a write without one. */
const strict = { onExcessProperty: "error" } as const

const securitySchemes = { token: { type: "http", scheme: "bearer" }, password: { type: "http", scheme: "basic" } }

/** Each operation takes no login, a token or a password. The gateway checks them for all protocols. */
const withLogins = (given: object): object => {
  const spec = given as OpenApi.OpenAPISpec
  const security = [{}, { token: [] }, { password: [] }]
  for (const operation of Object.values(spec.paths).flatMap(Object.values)) operation.security = security
  return { ...spec, security, components: { ...spec.components, securitySchemes } }
}

export class Api extends HttpApi.make("dkv")
  .add(KeyApi.group, LeaseApi.leases, LeaseApi.locks, ClusterApi.group, AccessApi.group)
  .prefix("/v1")
  .annotate(HttpApi.PayloadParseOptions, strict)
  .annotate(HttpApi.QueryParseOptions, strict)
  .annotateMerge(OpenApi.annotations({
    title: "dkv",
    version: "1",
    description: "Keys and values are text. Bytes that are not UTF-8 are in fields such as `valueBase64`, " +
      "and percent-encoded in a URL.",
    transform: withLogins
  }))
{}
