/** Connects a function from `Request` to `Response` to `node:http`, `node:http2`, Express and Fastify. */
import { Effect, Result } from "effect"
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http"
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2"
import { Readable } from "node:stream"
import * as ServerShutdown from "./ServerShutdown.ts"
import type { HandlerOptions } from "./HandlerOptions.ts"

/** Fastify wraps the objects of Node. */
type Incoming = (IncomingMessage | Http2ServerRequest | { readonly raw: IncomingMessage | Http2ServerRequest }) & {
  readonly body?: unknown
}
type Outgoing = ServerResponse | Http2ServerResponse | {
  readonly raw: ServerResponse | Http2ServerResponse
  hijack(): unknown
  getHeaders(): OutgoingHttpHeaders | Record<string, OutgoingHttpHeaders[string]>
}

type Listener = (incoming: Incoming, outgoing: Outgoing) => void

/** `fetch` is the handler of actors, or a function of the program that calls it. It gets the options with each request. */
export function nodeListener(fetch: (request: Request) => Response | Promise<Response>): Listener
export function nodeListener(
  fetch: (request: Request, options: HandlerOptions) => Response | Promise<Response>,
  options: HandlerOptions
): Listener
export function nodeListener(
  fetch: (request: Request, options: HandlerOptions) => Response | Promise<Response>,
  options?: HandlerOptions
): Listener {
  if (options !== undefined && fetch.length === 1) {
    throw new Error(
      "nodeListener has options, but its function takes only the request, and would ignore them: " +
        "give the options to app.fetch in that function"
    )
  }
  return (given, reply) => {
    // HTTP/2 has the same methods (Node's "Compatibility API").
    const incoming = (given instanceof Readable || !("raw" in given) ? given : given.raw) as IncomingMessage
    const outgoing = unwrapped(reply)
    const controller = new AbortController()
    const request = Result.try(() => requestOf(incoming, given.body, controller.signal))
    if (Result.isFailure(request)) {
      return void outgoing.writeHead(400).end("the method, the host or the path is not valid\n")
    }
    outgoing.once("close", () => outgoing.writableEnded || controller.abort())
    // The next request on this connection comes after the rest of a body that was refused.
    outgoing.once("finish", () => incoming.removeAllListeners("data").resume())
    const answer = () => fetch(request.success, options!)
    Effect.promise(() => Promise.resolve(ServerShutdown.within(incoming, outgoing, answer))).pipe(
      Effect.flatMap((response) => send(response, outgoing, controller.signal)),
      Effect.catchCause((cause) =>
        Effect.map(
          Effect.logError("could not answer a request of HTTP", cause),
          () => outgoing.headersSent ? outgoing.destroy() : outgoing.writeHead(500).end()
        )
      ),
      Effect.runFork
    )
  }
}

const unwrapped = (reply: Outgoing): ServerResponse => {
  if (!("hijack" in reply)) return reply as ServerResponse
  reply.hijack()
  for (const [name, value] of Object.entries(reply.getHeaders())) {
    if (value !== undefined) reply.raw.setHeader(name, value)
  }
  return reply.raw as ServerResponse
}

const requestOf = (incoming: IncomingMessage, body: unknown, signal: AbortSignal): Request => {
  const { headers, method = "GET", socket, url = "/" } = incoming
  const { origin } = new URL(
    `${"encrypted" in socket ? "https" : "http"}://${headers[":authority"] ?? headers.host ?? "localhost"}`
  )
  // `Request` resolves dot segments and backslashes, but a middleware may have checked the path as it was sent.
  if (/^[^/]|\\|\/(?:\.|%2e){1,2}(?:[/#]|$)/i.test(url.split("?", 1)[0]!)) throw new Error("the path is not plain")
  return new Request(origin + url, {
    method,
    headers: Object.entries(headers as Record<string, string>).filter(([name]) => !name.startsWith(":")),
    signal,
    body: method === "GET" || method === "HEAD" ? null : bodyOf(incoming, body),
    duplex: "half"
  })
}

/** A middleware such as `express.json()` may have read the body. */
const bodyOf = (incoming: IncomingMessage, body: unknown): Exclude<RequestInit["body"], undefined> => {
  const { headers } = incoming
  const isChunked = "transfer-encoding" in headers || incoming.httpVersionMajor === 2
  const length = Number(headers["content-length"] ?? (isChunked ? NaN : 0))
  const isJson = headers["content-type"]?.includes("json") === true
  if (length === 0) return null
  if (!incoming.readableEnded) return Readable.toWeb(incoming)
  if (body instanceof Uint8Array) return body
  // A parser has taken the quotes off a string. Without them, "5" would arrive as a number.
  if (
    typeof body === "string" &&
    (!isJson || Buffer.byteLength(body) === length || (!(length > 0) && /^\s*["[{]/.test(body)))
  ) return body
  if (body !== undefined && isJson) return JSON.stringify(body)
  // A parser of forms makes the JSON of `curl -d` the name of a field.
  const why = "a middleware has taken it: send it as application/json, or mount the handler before that middleware"
  return new ReadableStream({ start: (controller) => controller.error(why) })
}

const send = Effect.fnUntraced(
  function*({ body, headers, status }: Response, outgoing: ServerResponse, closed: AbortSignal) {
    for (const [name, value] of headers) {
      // RFC 9113 §8.2.2
      if (name === "connection" && "stream" in outgoing) continue
      outgoing.setHeader(name, name === "set-cookie" ? headers.getSetCookie() : value)
    }
    outgoing.statusCode = status
    const isOpen = (): boolean =>
      !outgoing.destroyed && !closed.aborted &&
      (outgoing as Partial<Pick<Http2ServerResponse, "stream">>).stream?.destroyed !== true
    if (body === null) return void outgoing.end()
    const reader: ReadableStreamDefaultReader<Uint8Array> = body.getReader()
    while (isOpen()) {
      const { done, value } = yield* Effect.promise(() => reader.read())
      if (done) return void outgoing.end()
      if (!outgoing.write(value) && isOpen()) yield* drained(outgoing)
    }
    yield* Effect.promise(() => reader.cancel())
  }
)

const drained = (outgoing: ServerResponse): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const go = (): void => {
      outgoing.off("drain", go).off("close", go)
      resume(Effect.void)
    }
    outgoing.on("drain", go).on("close", go)
  })
