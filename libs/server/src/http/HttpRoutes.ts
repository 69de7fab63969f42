/**
 * HTTP routes without a login, by the first segment of the path. A layer adds its routes while it is built, so new routes need
 * no change in the gateway.
 */
import { Context, Effect, Layer } from "effect"
import type { Scope } from "effect"
import type { IncomingMessage } from "node:http"

export interface Request {
  readonly method: string
  readonly url: URL
  /** The path segments after the first, as the client sent them. */
  readonly rest: ReadonlyArray<string>
  /** The same request as a Node object, for headers and body. A body that the handler does not read is discarded. */
  readonly incoming: IncomingMessage
}

export interface Answer {
  readonly status: number
  /** The gateway adds length and type. */
  readonly headers?: Readonly<Record<string, string>>
  readonly type: string
  readonly body: string | Uint8Array
}

/** Interrupted when the client disconnects. For HEAD requests the gateway leaves the body out. */
export type Handler = (request: Request) => Effect.Effect<Answer>

export class HttpRoutes extends Context.Service<HttpRoutes, {
  /**
   * Serves paths under `/segment` until the scope closes. Dies if the segment has a handler already, since that is a
   * mistake in the program. A handler with `isDefault` serves only while there is no other.
   */
  readonly add: (
    segment: string,
    handler: Handler,
    options?: { readonly isDefault: boolean }
  ) => Effect.Effect<void, never, Scope.Scope>
  readonly find: (segment: string) => Handler | undefined
  /** The served segments, sorted. */
  readonly segments: () => ReadonlyArray<string>
}>()("@dkv/server/HttpRoutes") {
  /** Provide it to the gateway and to all layers that add routes. Within one program they share it. */
  static readonly layer: Layer.Layer<HttpRoutes> = Layer.sync(HttpRoutes, () => {
    const chosen = new Map<string, Handler>()
    const defaults = new Map<string, Handler>()
    return HttpRoutes.of({
      add: (segment, handler, options) => {
        const handlers = options?.isDefault === true ? defaults : chosen
        return Effect.acquireRelease(
          Effect.suspend(() => {
            if (handlers.has(segment)) return Effect.die(new Error(`two handlers want to serve /${segment}`))
            handlers.set(segment, handler)
            return Effect.void
          }),
          () => Effect.sync(() => handlers.delete(segment))
        )
      },
      find: (segment) => chosen.get(segment) ?? defaults.get(segment),
      segments: () => [...new Set([...chosen.keys(), ...defaults.keys()])].sort()
    })
  })
}

export const text = (status: number, body: string, headers: Readonly<Record<string, string>> = {}): Answer => ({
  status,
  headers,
  type: "text/plain; charset=utf-8",
  body
})

/** `end` lets the prompt of a terminal begin on its own line. */
export const json = (status: number, body: unknown, end = "\n"): Answer => ({
  status,
  type: "application/json",
  body: JSON.stringify(body) + end
})

/** For `/v0` and `/key`, whose answers are those of the older servers, byte for byte. */
export const olderJson = (status: number, body: unknown): Answer => json(status, body, "")

export const notFound: Effect.Effect<Answer> = Effect.succeed(text(404, "not found\n"))

export const onlyGet = (handler: Handler): Handler => (request) =>
  request.method === "GET" || request.method === "HEAD"
    ? handler(request)
    : Effect.succeed(text(405, "use GET\n", { allow: "GET, HEAD" }))

/** For a route that has no paths below it. */
export const whole = (handler: Handler): Handler => (request) => request.rest.length > 0 ? notFound : handler(request)
