/** Serves `/v1`, `/openapi.json` and `/docs`: it passes requests of the gateway to Effect's router. */
import { Status } from "@dkv/http2"
import { Kv } from "@dkv/kv"
import { Effect, Layer, Scope, Semaphore, Stream } from "effect"
import { HttpClientRequest, HttpRouter, HttpServer, HttpServerRequest, HttpServerResponse } from "effect/http"
import type { HttpMethod } from "effect/http"
import { HttpApiBuilder, HttpApiError, HttpApiSwagger, OpenApi } from "effect/http-api"
import { AdminCalls } from "../api/AdminCalls.ts"
import { Endpoints } from "../api/Endpoints.ts"
import { invalid } from "../api/Failures.ts"
import { KeyCalls } from "../api/KeyCalls.ts"
import { type Reply, type RestCall, wrongMethod } from "../api/RestCall.ts"
import * as Target from "../api/Target.ts"
import * as Limits from "../Limits.ts"
import * as AdminHandlers from "./AdminHandlers.ts"
import { Api } from "./Api.ts"
import { Asking } from "./Asking.ts"
import * as KeyHandlers from "./KeyHandlers.ts"
import * as LeaseHandlers from "./LeaseHandlers.ts"
import * as LockHandlers from "./LockHandlers.ts"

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

const endpoints = Object.values(Api.groups).flatMap((group) => Object.values(group.endpoints)).map((endpoint) => ({
  method: endpoint.method as HttpMethod.HttpMethod,
  pattern: new RegExp(`^${endpoint.path.replace(/:\w+/g, "[^/]+")}/?$`),
  hasQuery: endpoint.query !== undefined,
  hasBody: endpoint.payload.size > 0
}))

const noPath = Status.make("NotFound", "there is no such path: /docs lists all")

/** The page has its scripts and styles in itself, and may call only this member. */
const pagePolicy = "default-src 'self' 'unsafe-inline' data: blob:; frame-ancestors 'none'"

export const layer: Layer.Layer<never, never, Endpoints | Kv.Kv | KeyCalls | AdminCalls> = Layer.effectDiscard(
  Effect.gen(function*() {
    const { addRest } = yield* Endpoints
    const turns = {
      stale: Semaphore.makeUnsafe(Limits.scanReadsMax),
      encoding: Semaphore.makeUnsafe(1),
      confirmed: Semaphore.makeUnsafe(Limits.scanReadsMax)
    }
    const services = { kv: yield* Kv.Kv, keys: yield* KeyCalls, admin: yield* AdminCalls, turns }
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
    const description = yield* atFirstUse(
      Effect.sync(() => replyOf(HttpServerResponse.jsonUnsafe(OpenApi.fromApi(Api))))
    )

    const serve = Effect.fnUntraced(function*(call: RestCall): Effect.fn.Return<Reply, Status.Status, Scope.Scope> {
      const { caller } = yield* call.peer.identify(call.exchange.headers)
      const { query } = call.target
      // The router would change slashes in a key, so it gets a placeholder.
      const [, before, rest] = /^(\/v1\/(?:kv|locks)\/)(.*)$/s.exec(call.target.path) ?? []
      const path = before === undefined ? call.target.path : `${before}_`
      const matching = endpoints.filter(({ pattern }) => pattern.test(path))
      if (matching.length === 0) return yield* Effect.fail(noPath)
      const endpoint = matching.find(({ method }) => method === call.method)
      if (endpoint === undefined) return wrongMethod(matching.map(({ method }) => method).join(", "))
      if (rest === "") return yield* Effect.fail(invalid(`the name after ${before} is missing`))
      if (query !== "" && !endpoint.hasQuery) return yield* Effect.fail(invalid("this request takes no query"))
      const body = JSON.stringify(yield* Effect.fromResult(call.json()))
      if (body !== "{}" && !endpoint.hasBody) return yield* Effect.fail(invalid("this request takes no body"))
      const key = yield* Effect.fromResult(Target.bytesOf(rest ?? ""))
      // The router would end the path at these characters, and take the user `a;b` for `a`.
      const url = `${path}?${query}`.replace(/[;#]/g, encodeURIComponent)
      const request = HttpServerRequest.fromClientRequest(
        HttpClientRequest.bodyText(HttpClientRequest.make(endpoint.method)("http://member/"), body, "application/json")
      ).modify({ url })
      return yield* (yield* router).pipe(
        Effect.provideService(HttpServerRequest.HttpServerRequest, request),
        Effect.provideService(Asking, { ...services, call, caller, key }),
        Effect.mapBoth({ onSuccess: replyOf, onFailure: () => noPath }),
        Effect.catchDefect(malformed)
      )
    })

    const onlyGet = (reply: Effect.Effect<Reply>) => ({ method }: RestCall) =>
      method === "GET" ? Effect.map(reply, inPieces) : Effect.succeed(wrongMethod("GET"))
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

const replyOf = ({ body, status }: HttpServerResponse.HttpServerResponse): Reply => ({
  status,
  type: body._tag === "Stream" || body._tag === "Uint8Array" ? body.contentType : "application/json",
  body: body._tag === "Stream" ? body.stream : body._tag === "Uint8Array" ? body.body : ""
})

/** These replies need no login. A client that does not read one holds only a piece of the memory for answers. */
const inPieces = ({ body, ...reply }: Reply): Reply => {
  const bytes = body as Uint8Array
  const size = Limits.restCallOverheadBytes
  const pieces = Array.from(
    { length: Math.ceil(bytes.length / size) },
    (_, at) => bytes.subarray(at * size, (at + 1) * size)
  )
  return { ...reply, body: Stream.fromArray(pieces) }
}

const places: Readonly<Record<string, string>> = { Params: "path", Query: "query", Payload: "body" }

/** Effect reports a request that does not fit its schema as a defect. */
const malformed = (defect: unknown): Effect.Effect<never, Status.Status> =>
  HttpApiError.HttpApiSchemaError.is(defect) && defect.kind in places
    ? Effect.fail(
      invalid(
        `the ${places[defect.kind]} is not valid (see /docs): ${
          defect.cause.message.slice(0, 500).replace(/\s+/g, " ")
        }`
      )
    )
    : Effect.die(defect)
