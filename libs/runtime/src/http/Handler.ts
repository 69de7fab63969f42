/** The routes for external calls as a function from `Request` to `Response` (Fetch Standard §5), for the server of a program. */
// @effect-diagnostics asyncFunction:off
import { Context, Deferred, Effect, Exit, Scope, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as RequestLimit from "@dkv/shards/delivery/relay/RequestLimit"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import { Actors } from "../actors/ActorsService.ts"
import * as ServerShutdown from "./ServerShutdown.ts"
import * as CrossSite from "./CrossSite.ts"
import * as Disclosure from "./Disclosure.ts"
import * as RequestParsing from "./RequestParsing.ts"
import * as Routes from "./Routes.ts"
import { AsyncLocalStorage } from "node:async_hooks"
import * as OpenTelemetry from "@dkv/shards/base/OpenTelemetry"
import * as Spans from "@dkv/shards/base/Spans"
import * as Authorization from "./Authorization.ts"
import * as Options from "./HandlerOptions.ts"
import type { HandlerOptions } from "./HandlerOptions.ts"

export type { HandlerOptions }

type Given = HandlerOptions & { readonly parent: Spans.Parent }

export type Handler = (request: Request, options: HandlerOptions) => Promise<Response>

/** Serves what this process exposes. The option `authorize` decides who may call. Without it, the handler rejects. */
export const handler: Effect.Effect<Handler, never, Actors> = Effect.gen(function*() {
  const [{ exposed, inbox }, context] = [yield* Actors, yield* Effect.context()]
  const capacity = RequestLimit.make(inbox.mailboxes.budget.externalBytesMax)

  const serve = (
    request: Request,
    { allowHosts, allowOrigins = [], authorize, basePath: given = "", parent, requestBytesMax, stopSignal }: Given
  ): Effect.Effect<Routes.Response | Response, never, Scope.Scope> => {
    const [url, basePath] = [new URL(request.url), given.replace(/^\/?/, "/").replace(/\/$/, "")]
    const path = url.pathname.startsWith(`${basePath}/`) ? url.pathname.slice(basePath.length) : ""
    const refusal = RequestParsing.routeOf(path) === undefined
      ? RequestParsing.noRoute
      : CrossSite.hostRefusalOf(request, url, allowHosts) ?? CrossSite.refusalOf(request, url, allowOrigins)
    if (refusal !== undefined) return Effect.succeed(Routes.failure(refusal, path))
    if (request.method === "OPTIONS") return Effect.succeed({ status: 200, type: "text/plain", body: "" })
    const method = request.method === "HEAD" ? "GET" : request.method
    const idempotencyKey = request.headers.get("idempotency-key") ?? undefined
    const lastEventId = request.headers.get("last-event-id") ?? undefined
    const target = { ...exposed, isGuarded: authorize !== "public", stopped: stopSignal && stopped(stopSignal) }
    const bytesMax = RequestParsing.bytesMaxOf(path, requestBytesMax)
    return bodyOf(request, authorize !== "public", bytesMax).pipe(
      Effect.flatMap((body) => {
        const incoming = {
          method,
          basePath,
          path,
          query: url.searchParams,
          idempotencyKey,
          lastEventId,
          parent,
          body,
          bytesMax
        }
        const guard: Parameters<typeof Authorization.check>[2] = authorize === "public"
          ? authorize
          : (access) => authorize(access, unread(request, body))
        const served = RequestParsing.read(incoming).pipe(
          Effect.flatMap((asked) => Authorization.check(target, asked, guard)),
          Effect.flatMap((allowed): Effect.Effect<Routes.Response | Response, Problem.Problem, Scope.Scope> =>
            allowed instanceof Response ? Effect.succeed(allowed) : Routes.answer(target, allowed, basePath)
          )
        )
        return method === "GET" ? served : capacity(body.length, served)
      }),
      Effect.catch((problem) =>
        Effect.succeed(Routes.failure(Disclosure.problem(exposed, problem), path, request.headers.get("accept")))
      )
    )
  }

  const respond = Effect.fnUntraced(function*(request: Request, options: Given) {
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
        // A page would connect again on the same connection, and keep its server open.
        ...options.stopSignal?.aborted === true && { connection: "close" },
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
  return async (request, given) => {
    const options = Options.check(given)
    const active = Context.get(context, OpenTelemetry.Current)?.active()
    const parent = active === undefined
      ? {
        traceparent: request.headers.get("traceparent") ?? undefined,
        tracestate: request.headers.get("tracestate") ?? undefined
      }
      : Spans.parentOf(active)
    const stopSignal = options.stopSignal ?? ServerShutdown.signal()
    // A framework keeps the cookies of a request in its asynchronous context.
    const authorize = options.authorize === "public" ? options.authorize : AsyncLocalStorage.bind(options.authorize)
    return await run(
      Effect.raceFirst(
        Effect.map(aborted(request), () => new Response(null, { status: 499 })),
        respond(request, { ...options, authorize, parent, stopSignal })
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

/** `no-transform` keeps a middleware for compression from holding events back, and the last field nginx. */
const always = {
  "cache-control": "no-store, no-transform",
  "x-content-type-options": "nosniff",
  "x-accel-buffering": "no"
}

/** All requests share one listener. */
const stops = new WeakMap<AbortSignal, Deferred.Deferred<void>>()

const stopped = (signal: AbortSignal): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (signal.aborted) return Effect.void
    if (!stops.has(signal)) {
      const stop = Deferred.makeUnsafe<void>()
      stops.set(signal, stop)
      signal.addEventListener("abort", () => Deferred.doneUnsafe(stop, Effect.void))
    }
    return Deferred.await(stops.get(signal)!)
  }).pipe(Effect.andThen(Effect.sleep(Limits.requestsMillis)))

/** It holds the request, whose signal stops working when the request is collected. */
const aborted = (request: Request): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const listener = (): void => resume(Effect.void)
    if (request.signal.aborted) return listener()
    request.signal.addEventListener("abort", listener)
    return Effect.sync(() => request.signal.removeEventListener("abort", listener))
  })

/** The guard gets the object of the framework, which may have more than a `Request`. It gets a copy if it has read that body before. */
const unread = (request: Request, body: Uint8Array): Request => {
  if (!request.bodyUsed) return request
  const { headers, method, signal, url } = request
  return new Request(url, { method, headers, signal, body })
}

/** With `keepsBody`, the request can still be read, as for the signature of a webhook. */
const bodyOf = Effect.fnUntraced(
  function*(request: Request, keepsBody: boolean, bytesMax: number): Effect.fn.Return<Uint8Array, Problem.Problem> {
    if (request.body === null) return new Uint8Array()
    if (request.bodyUsed) {
      return yield* Effect.die(new Error("the body of the request was read before: read that of request.clone()"))
    }
    const reader: ReadableStreamDefaultReader<Uint8Array> = (keepsBody ? request.clone() : request).body!.getReader()
    const read = Effect.tryPromise({
      try: () => reader.read(),
      catch: (cause) => Problem.make("invalid_argument", `the body cannot be read: ${String(cause)}`)
    })
    const chunks: Array<Uint8Array> = []
    for (let bytes = 0; bytes <= bytesMax;) {
      const { done, value } = yield* read
      if (done) return Buffer.concat(chunks)
      chunks.push(value)
      bytes += value.length
    }
    return yield* Effect.fail(Problem.tooLarge(bytesMax))
  }
)
