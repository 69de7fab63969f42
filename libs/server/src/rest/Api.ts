/** The REST interface `/v1`. The server, `/openapi.json` and `/docs` all come from this description. */
import { HttpApi, OpenApi } from "effect/http-api"
import type { HttpApiEndpoint } from "effect/http-api"
import * as AccessApi from "./AccessApi.ts"
import * as ClusterApi from "./ClusterApi.ts"
import * as Description from "./Description.ts"
import * as KeyApi from "./KeyApi.ts"
import * as LeaseApi from "./LeaseApi.ts"

/** A mistyped condition must not turn into a write without one. */
export const strict = { onExcessProperty: "error" } as const

export class Api extends HttpApi.make("dkv")
  .add(KeyApi.group, LeaseApi.leases, LeaseApi.locks, ClusterApi.group, AccessApi.group)
  .prefix("/v1")
  .annotate(HttpApi.PayloadParseOptions, strict)
  .annotate(HttpApi.QueryParseOptions, strict)
  .annotateMerge(OpenApi.annotations({
    title: "dkv",
    version: "1",
    description: "Keys and values are text. Bytes that are not UTF-8 are in fields such as `valueBase64`, " +
      "and percent-encoded in a path. An optional field may be `null`.",
    transform: (document): object => Description.complete(document, endpoints)
  }))
{}

export const endpoints: ReadonlyArray<HttpApiEndpoint.Top> = Object.values(Api.groups).flatMap((group) =>
  Object.values(group.endpoints)
)

let made: object | undefined

/** The OpenAPI document. Many members never need it, and start faster without. */
export const document = (): object => made ??= OpenApi.fromApi(Api)
