/** Serves `/v1`, `/openapi.json` and `/docs`: it passes requests of the gateway to Effect's router. */
import { Status } from "@dkv/http2"
import { Effect, Layer, Option, Scope, Stream } from "effect"
import {
  Headers,
  HttpBody,
  HttpClientRequest,
  HttpRouter,
  HttpServer,
  HttpServerRequest,
  HttpServerResponse,
  UrlParams
} from "effect/http"
import type { HttpMethod } from "effect/http"
import { HttpApiBuilder, HttpApiError, HttpApiSwagger, OpenApi } from "effect/http-api"
import * as Backend from "../backend/Backend.ts"
import { Endpoints } from "../http/Endpoints.ts"
import { invalid } from "../http/Failures.ts"
import * as HttpCalls from "../http/HttpCalls.ts"
import * as Preconditions from "../http/Preconditions.ts"
import { failure, type Reply, type RestCall, wrongMethod } from "../http/RestCall.ts"
import * as Target from "../http/Target.ts"
import * as Limits from "../Limits.ts"
import * as AdminHandlers from "./AdminHandlers.ts"
import { Api, endpoints } from "./Api.ts"
import * as Input from "./Input.ts"
import * as KeyHandlers from "./KeyHandlers.ts"
import * as LeaseHandlers from "./LeaseHandlers.ts"
import * as LockHandlers from "./LockHandlers.ts"
import * as Mistakes from "./Mistakes.ts"
import { replyOf } from "./Responses.ts"
import { RestRequest } from "./RestRequest.ts"

const layerRouter = HttpApiBuilder.layer(Api).pipe(
  Layer.provide([
    KeyHandlers.layer,
    LeaseHandlers.layer,
    LockHandlers.layer,
    AdminHandlers.layerCluster,
    AdminHandlers.layerAccess
  ]),
  Layer.provide(HttpServer.layerServices)
)

/** Without headers, the router reads the body as JSON. */
const requestOf = (method: HttpMethod.HttpMethod, body: string): HttpServerRequest.HttpServerRequest =>
  HttpServerRequest.fromClientRequest(
    HttpClientRequest.makeWith(
      method,
      "http://member/",
      UrlParams.empty,
      Option.none(),
      Headers.empty,
      HttpBody.text(body)
    )
  )

const routes = endpoints.map((endpoint) => ({
  endpoint,
  isKey: endpoint.path === "/v1/kv/:key",
  method: endpoint.method as HttpMethod.HttpMethod,
  pattern: new RegExp(`^${endpoint.path.replace(/:\w+/g, "[^/]+")}/?$`),
  hasQuery: endpoint.query !== undefined,
  hasBody: endpoint.payload.size > 0,
  withoutBody: requestOf(endpoint.method as HttpMethod.HttpMethod, "{}")
}))

type Route = (typeof routes)[number]

const routesOf = (path: string): ReadonlyArray<Route> => routes.filter(({ pattern }) => pattern.test(path))

/** Most requests are for one key. */
const keyRoutes = routes.filter(({ isKey }) => isKey)

const compressed = failure(Status.make("Unimplemented", "a compressed body is not accepted: turn compression off"), 415)
const partial = failure(invalid("a value is written whole: leave Content-Range out"))

const noPath = Status.make("NotFound", "there is no such path: /docs lists all")

/** The page has its scripts and styles in itself, and may call only this member. */
const pagePolicy = "default-src 'self' 'unsafe-inline' data: blob:; frame-ancestors 'none'"

export const layer: Layer.Layer<never, never, Endpoints | Backend.Backend> = Layer.effectDiscard(
  Effect.gen(function*() {
    const { addRest } = yield* Endpoints
    const backend = yield* Backend.Backend
    const router = yield* atFirstUse(
      Effect.provideService(HttpRouter.toHttpEffect(layerRouter), HttpRouter.RouterConfig, {
        maxParamLength: Limits.httpHeadBytesMax
      })
    )
    const page = yield* atFirstUse(
      HttpRouter.toHttpEffect(HttpApiSwagger.layer(Api)).pipe(
        Effect.flatMap(
          Effect.provideService(
            HttpServerRequest.HttpServerRequest,
            HttpServerRequest.fromClientRequest(HttpClientRequest.get("/docs"))
          )
        ),
        Effect.map((response) => ({ ...replyOf(response), headers: { "content-security-policy": pagePolicy } })),
        Effect.orDie
      )
    )
    const document = yield* atFirstUse(Effect.sync(() => OpenApi.fromApi(Api)))
    const description = yield* atFirstUse(Effect.map(document, (json) => replyOf(HttpServerResponse.jsonUnsafe(json))))

    const serve = Effect.fnUntraced(function*(call: RestCall): Effect.fn.Return<Reply, Status.Status, Scope.Scope> {
      const calls = yield* HttpCalls.of(backend, call)
      // The router would change slashes in a key, so it gets a placeholder.
      const [, before, rest] = /^(\/v1\/(?:kv|locks)\/)(.*)$/s.exec(call.target.path) ?? []
      const path = before === undefined ? call.target.path : `${before}_`
      const matching = before === "/v1/kv/" ? keyRoutes : routesOf(path)
      if (matching.length === 0) return yield* Effect.fail(noPath)
      const route = matching.find(({ method }) => method === call.method)
      if (route === undefined) return wrongMethod(matching.map(({ method }) => method))
      if (rest === "") return yield* Effect.fail(invalid(`the name after ${before} is missing`))
      const refusal = refusalOf(call, route)
      if (refusal !== undefined) return refusal
      const { isRaw, json, query } = yield* inputOf(call, route)
      const key = yield* Effect.fromResult(Target.bytesOf(rest ?? ""))
      const request = (route.hasBody ? requestOf(route.method, JSON.stringify(json)) : route.withoutBody).modify({
        url: yield* Effect.fromResult(Input.urlOf(path, query))
      })
      return yield* (yield* router).pipe(
        Effect.provideService(HttpServerRequest.HttpServerRequest, request),
        Effect.provideService(RestRequest, { call, calls, key, isRaw, pace: backend.budget.pace }),
        Effect.mapBoth({ onSuccess: replyOf, onFailure: () => noPath }),
        // Effect reports a request that does not fit its schema as a defect.
        Effect.catchDefect((defect) => {
          if (!HttpApiError.HttpApiSchemaError.is(defect) || !(defect.kind in places)) return Effect.die(defect)
          const place = places[defect.kind]!
          return Effect.flatMap(document, (document) =>
            Effect.fail(
              place === "body"
                ? Mistakes.inBody(document, route.endpoint, defect.cause.issue, json)
                : Mistakes.inUrl(document, route.endpoint, defect.cause.issue, place, query)
            ))
        })
      )
    })

    const onlyGet = (reply: Effect.Effect<Reply>) => ({ method }: RestCall) =>
      method === "GET" ? Effect.map(reply, inPieces) : Effect.succeed(wrongMethod(["GET"]))
    yield* addRest("v1", serve)
    yield* addRest("openapi.json", onlyGet(description))
    yield* addRest("docs", onlyGet(page))
  })
)

/** Many members never get such a request, and start faster without. */
const atFirstUse = <A>(
  make: Effect.Effect<A, never, Scope.Scope>
): Effect.Effect<Effect.Effect<A>, never, Scope.Scope> =>
  Effect.flatMap(Effect.scope, (scope) => Effect.map(Effect.cached(Scope.provide(make, scope)), Effect.uninterruptible))

/** The answer to a request with a header that its route cannot follow. */
const refusalOf = ({ body, exchange: { headers } }: RestCall, { isKey, method }: Route): Reply | undefined => {
  if (method === "GET") return undefined
  if (body.length > 0 && /gzip|deflate|br|zstd|compress/i.test(headers.get("content-encoding") ?? "")) return compressed
  // RFC 9110 §14.5
  if (method === "PUT" && headers.has("content-range")) return partial
  return isKey ? undefined : Preconditions.refusalOf(headers)
}

/** The query and the body for the router. A bare value stays in the call. */
const inputOf = Effect.fnUntraced(function*(call: RestCall, { hasBody, hasQuery, isKey, method }: Route) {
  const { isRaw, query } = isKey && method !== "DELETE"
    ? yield* Effect.fromResult(Input.takeRaw(call.target.query))
    : { isRaw: false, query: call.target.query }
  if (query !== "" && !hasQuery) return yield* Effect.fail(invalid("this request takes no query"))
  if ((isRaw && hasBody) || call.body.length === 0) return { isRaw, query, json: {} }
  const json = yield* Effect.mapError(
    Effect.fromResult(call.json()),
    (status) =>
      isKey && hasBody ? invalid(`${status.message}. Send {"value":"hello"}, or a bare value with ?raw`) : status
  )
  Input.dropNulls(json)
  if (!hasBody && JSON.stringify(json) !== "{}") return yield* Effect.fail(invalid("this request takes no body"))
  return { isRaw, query, json }
})

/** These replies need no login. A client that does not read one holds only a piece of the memory for answers. */
const inPieces = ({ body, ...reply }: Reply): Reply => {
  const bytes = body as Uint8Array
  const size = Limits.restCallOverheadBytes
  const pieces = Array.from(
    { length: Math.ceil(bytes.length / size) },
    (_, at) => bytes.subarray(at * size, (at + 1) * size)
  )
  const headers = { ...reply.headers, "content-length": String(bytes.length) }
  return { ...reply, headers, body: Stream.fromArray(pieces) }
}

const places: Readonly<Record<string, "path" | "query" | "body">> = { Params: "path", Query: "query", Payload: "body" }
