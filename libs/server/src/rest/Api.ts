/** The REST interface `/v1`. The server, `/openapi.json` and `/docs` all come from this description. */
import { HttpApi, OpenApi } from "effect/http-api"
import type { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"
import * as AccessApi from "./AccessApi.ts"
import * as ClusterApi from "./ClusterApi.ts"
import * as Description from "./Description.ts"
import * as KeyApi from "./KeyApi.ts"
import * as LeaseApi from "./LeaseApi.ts"

/** A mistyped condition must not turn into a write without one. */
export const strict = { onExcessProperty: "error" } as const

export const prefix = "/v1"

const about = (api: () => HttpApi.Top) =>
  OpenApi.annotations({
    title: "dkv",
    version: "1",
    description: "Keys and values are text. Bytes that are not UTF-8 are in fields such as `valueBase64`, " +
      "and percent-encoded in a path. An optional field may be `null`.",
    transform: (document): object => Description.complete(document, Object.values(api().groups).flatMap(endpointsOf))
  })

/** The groups that every member has. */
export class Api extends HttpApi.make("dkv")
  .add(KeyApi.group, LeaseApi.leases, LeaseApi.locks, ClusterApi.group, AccessApi.group)
  .prefix(prefix)
  .annotate(HttpApi.PayloadParseOptions, strict)
  .annotate(HttpApi.QueryParseOptions, strict)
  .annotateMerge(about((): HttpApi.Top => Api as unknown as HttpApi.Top))
{}

export const endpointsOf = (group: HttpApiGroup.Top): ReadonlyArray<HttpApiEndpoint.Top> =>
  Object.values(group.endpoints)

/** `Api` with further groups, whose paths have no prefix yet. */
export const extended = (groups: ReadonlyArray<HttpApiGroup.Top>): HttpApi.Top => {
  const api: HttpApi.Top = groups
    .reduce((api, group) => api.add(group.prefix(prefix)) as HttpApi.Top, Api as unknown as HttpApi.Top)
    .annotateMerge(about(() => api))
  return api
}
