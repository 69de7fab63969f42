/** The routes for calls from outside as a function from `Request` to `Response` (Fetch Standard §5), for the server of a program. */
import { Context, Effect, Exit, Predicate, Scope, Stream } from "effect"
import { warn } from "../base/Given.ts"
import * as Limits from "../base/Limits.ts"
import * as Capacity from "../delivery/relay/Capacity.ts"
import * as Problem from "../delivery/relay/Problem.ts"
import { Actors } from "../actors/Service.ts"
import * as CrossSite from "./CrossSite.ts"
import * as Requests from "./Requests.ts"
import * as Routes from "./Routes.ts"
import { AsyncLocalStorage } from "node:async_hooks"
import * as OpenTelemetry from "../base/OpenTelemetry.ts"
import * as Spans from "../base/Spans.ts"
import * as Authorizing from "./Authorizing.ts"

export interface HandlerOptions {
  /** The part of the path before the routes, such as `/api`. Default: none. */
  readonly basePath?: string | undefined
  /** Other sites whose pages may call, such as `https://shop.example`, or `*` for all. Default: none. */
  readonly allowOrigins?: ReadonlyArray<string> | undefined
  /** The names under which this server may be reached, such as `localhost`. Default: all. */
  readonly allowHosts?: ReadonlyArray<string> | undefined
  /** Decides on each request, and names its user. Default: all requests pass. */
  readonly authorize?: Authorizing.Authorize | undefined
}

type Given = HandlerOptions & { readonly traceparent: string | undefined }

export type Handler = (request: Request, options?: HandlerOptions) => Promise<Response>

/** Serves what this process exposes. It has no login: the option `authorize` decides who may call. */
export const handler: Effect.Effect<Handler, never, Actors> = Effect.gen(function*() {
  const [{ exposed, inbox }, context] = [yield* Actors, yield* Effect.context()]
  const capacity = Capacity.make(inbox.mailboxes.budget.outsideBytesMax)

  const serve = (
    request: Request,
    { allowHosts, allowOrigins = [], authorize, basePath: given = "", traceparent }: Given
  ): Effect.Effect<Routes.Response | Response, never, Scope.Scope> => {
    const [url, basePath] = [new URL(request.url), given.replace(/^\/?/, "/").replace(/\/$/, "")]
    const path = url.pathname.startsWith(`${basePath}/`) ? url.pathname.slice(basePath.length) : ""
    const refusal = Requests.routeOf(path) === undefined
      ? Requests.noRoute
      : CrossSite.hostRefusalOf(request, url, allowHosts) ?? CrossSite.refusalOf(request, url, allowOrigins)
    if (refusal !== undefined) return Effect.succeed(Routes.failure(refusal, path))
    if (request.method === "OPTIONS") return Effect.succeed({ status: 200, type: "text/plain", body: "" })
    const method = request.method === "HEAD" ? "GET" : request.method
    const idempotencyKey = request.headers.get("idempotency-key") ?? undefined
    const lastEventId = request.headers.get("last-event-id") ?? undefined
    return bodyOf(request).pipe(
      Effect.flatMap((body) => {
        const incoming = {
          method,
          basePath,
          path,
          query: url.searchParams,
          idempotencyKey,
          lastEventId,
          traceparent,
          body
        }
        const served = Effect.gen(function*() {
          const asked = yield* Requests.read(incoming)
          const allowed = authorize === undefined
            ? asked
            : yield* Authorizing.check(exposed, asked, (access) => authorize(access, request))
          return allowed instanceof Response ? allowed : yield* Routes.answer(exposed, allowed, basePath)
        })
        return method === "GET" ? served : capacity(body.length, served)
      }),
      Effect.catch((problem) =>
        Effect.succeed(Routes.failure(Routes.disclosed(exposed, problem), path, request.headers.get("accept")))
      )
    )
  }

  const respond = Effect.fnUntraced(function*(request: Request, options: Given) {
    const wrong = misspelt(options)
    if (wrong !== undefined) return yield* Effect.die(new Error(`${wrong} is no option: write authorize or allowHosts`))
    const scope = Scope.makeUnsafe()
    const close = Scope.close(scope, Exit.void)
    const served = yield* Effect.onError(
      Scope.provide(serve(request, options), scope),
      () => close
    )
    const crossSite = CrossSite.headersOf(request, options.allowOrigins ?? [])
    if (served instanceof Response) return yield* Effect.as(close, withHeaders(served, crossSite))
    const { body, headers, status, type } = served
    const init = {
      status,
      headers: {
        ...always,
        ...headers,
        ...crossSite,
        "content-type": type
      }
    }
    if (request.method === "HEAD" || status === 204) return yield* Effect.as(close, new Response(null, init))
    if (typeof body === "string") return yield* Effect.as(close, new Response(body, init))
    // A body that is never read would keep its watches.
    yield* Effect.forkIn(Effect.andThen(aborted(request), Effect.forkDetach(close)), scope)
    const events = body.pipe(Stream.interruptWhen(aborted(request)), Stream.ensuring(close))
    return new Response(Stream.toReadableStreamWith(events, context), init)
  })

  const run = Effect.runPromiseWith(context)
  return (request, options = {}) => {
    if (options.authorize === undefined) warnOfGuard(options)
    const active = Context.get(context, OpenTelemetry.Current)?.active()
    const traceparent = active === undefined ? request.headers.get("traceparent") ?? undefined : Spans.headerOf(active)
    // A framework keeps the cookies of a request in its asynchronous context.
    const authorize = options.authorize && AsyncLocalStorage.bind(options.authorize)
    return run(
      Effect.raceFirst(
        Effect.map(aborted(request), () => new Response(null, { status: 499 })),
        respond(request, { ...options, authorize, traceparent })
      )
    )
  }
})

/** A page of another site could not read the status without them. The headers of a response may be immutable. */
const withHeaders = (given: Response, headers: Readonly<Record<string, string>>): Response => {
  const missing = Object.entries(headers).filter(([name]) =>
    name === "vary" ? !/\borigin\b/i.test(given.headers.get(name) ?? "") : !given.headers.has(name)
  )
  if (missing.length === 0) return given
  const response = new Response(given.body, given)
  for (const [name, value] of missing) response.headers.append(name, value)
  return response
}

/** Frameworks pass their own objects as the second argument, so only a near miss is refused. It would let everyone in. */
const misspelt = (options: object): string | undefined =>
  Object.keys(options).find((name) =>
    /^(authori[sz]er?|allow(ed)?Hosts?)$/i.test(name) && name !== "authorize" && name !== "allowHosts"
  )

/** Each of these may also come from a framework, such as its function `next`. So they are not refused. */
const warnOfGuard = (options: object): void => {
  const ignored = (what: string): void =>
    warn(what, `the handler of HTTP ignores ${what}, and lets everyone in: give { authorize } as its second argument`)
  if (typeof options === "function") ignored("a function")
  if (Predicate.isPromise(options)) ignored("a promise")
  for (const name of Object.keys(options)) {
    if (/^(?:auth|autor)/i.test(name) && typeof Reflect.get(options, name) === "function") ignored(`the option ${name}`)
  }
}

/** `no-transform` keeps a middleware for compression from holding events back, and the last field nginx. */
const always = {
  "cache-control": "no-store, no-transform",
  "x-content-type-options": "nosniff",
  "x-accel-buffering": "no"
}

/** It holds the request, whose signal stops working when the request is collected. */
const aborted = (request: Request): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const listener = (): void => resume(Effect.void)
    if (request.signal.aborted) return listener()
    request.signal.addEventListener("abort", listener)
    return Effect.sync(() => request.signal.removeEventListener("abort", listener))
  })

const bodyOf = Effect.fnUntraced(function*({ body, bodyUsed }: Request): Effect.fn.Return<Uint8Array, Problem.Problem> {
  if (body === null) return new Uint8Array()
  if (bodyUsed) {
    return yield* Effect.die(new Error("the body of the request was read before: read that of request.clone()"))
  }
  const reader: ReadableStreamDefaultReader<Uint8Array> = body.getReader()
  const read = Effect.tryPromise({
    try: () => reader.read(),
    catch: (cause) => Problem.make("invalid_argument", `the body cannot be read: ${String(cause)}`)
  })
  const chunks: Array<Uint8Array> = []
  for (let bytes = 0; bytes <= Limits.outsidePayloadBytesMax;) {
    const { done, value } = yield* read
    if (done) return Buffer.concat(chunks)
    chunks.push(value)
    bytes += value.length
  }
  return yield* Effect.fail(Problem.tooLarge(Limits.outsidePayloadBytesMax))
})
