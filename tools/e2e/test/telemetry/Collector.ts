/** A collector for OTLP/HTTP with JSON. It refuses what the specification forbids (OTLP 1.x, "JSON Protobuf Encoding"). */
import { Effect, Schema } from "effect"
import * as Http from "node:http"
import type { AddressInfo } from "node:net"

const hex = (digits: number) => Schema.String.check(Schema.isPattern(new RegExp(`^(?!0+$)[0-9a-f]{${digits}}$`)))
const Nanos = Schema.String.check(Schema.isPattern(/^\d{19}$/))
const Attributes = Schema.Array(
  Schema.Struct({ key: Schema.NonEmptyString, value: Schema.Record(Schema.String, Schema.Unknown) })
)
const Resource = Schema.Struct({ attributes: Attributes })

const WireSpan = Schema.Struct({
  traceId: hex(32),
  spanId: hex(16),
  parentSpanId: Schema.optionalKey(hex(16)),
  name: Schema.NonEmptyString,
  kind: Schema.Literals([1, 2, 3, 4, 5]),
  startTimeUnixNano: Nanos,
  endTimeUnixNano: Nanos,
  attributes: Attributes,
  status: Schema.Struct({ code: Schema.Literals([0, 1, 2]) })
}).check(Schema.makeFilter((span) => span.startTimeUnixNano <= span.endTimeUnixNano || "a span ends before it starts"))

const Traces = Schema.Struct({
  resourceSpans: Schema.Array(
    Schema.Struct({ resource: Resource, scopeSpans: Schema.Array(Schema.Struct({ spans: Schema.Array(WireSpan) })) })
  )
})

const Metrics = Schema.Struct({
  resourceMetrics: Schema.Array(Schema.Struct({
    resource: Resource,
    scopeMetrics: Schema.Array(Schema.Struct({ metrics: Schema.Array(Schema.Struct({ name: Schema.NonEmptyString })) }))
  }))
})

export type Span = typeof WireSpan.Type & { readonly source: string }

export interface Collector {
  readonly url: string
  readonly spans: ReadonlyArray<Span>
  /** As `source name`. */
  readonly metrics: ReadonlySet<string>
  /** Each request that it has refused, and why. */
  readonly refusals: ReadonlyArray<string>
  /** All that it has received. */
  readonly text: () => string
}

export const valueOf = (attributes: typeof Attributes.Type, key: string): unknown =>
  attributes.find((attribute) => attribute.key === key)?.value["stringValue"]

const sourceOf = ({ attributes }: typeof Resource.Type): string =>
  String(valueOf(attributes, "service.instance.id") ?? valueOf(attributes, "service.name"))

/** Serves on a free port of loopback until the scope closes. */
export const listen = Effect.fnUntraced(function*(handle: Http.RequestListener) {
  const server = yield* Effect.acquireRelease(
    Effect.callback<Http.Server>((resume) => {
      const server = Http.createServer(handle).listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => server.close().closeAllConnections())
  )
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

export const make = Effect.gen(function*() {
  const spans: Array<Span> = []
  const metrics = new Set<string>()
  const refusals: Array<string> = []
  let text = ""
  const take = ({ headers, method, url }: Http.IncomingMessage, body: string): void => {
    if (method !== "POST" || headers["content-type"] !== "application/json") throw new Error("it is no POST of JSON")
    text += body
    if (url === "/v1/traces") {
      for (const { resource, scopeSpans } of Schema.decodeUnknownSync(Traces)(JSON.parse(body)).resourceSpans) {
        spans.push(
          ...scopeSpans.flatMap((scope) => scope.spans).map((span) => ({ ...span, source: sourceOf(resource) }))
        )
      }
    } else if (url === "/v1/metrics") {
      for (const { resource, scopeMetrics } of Schema.decodeUnknownSync(Metrics)(JSON.parse(body)).resourceMetrics) {
        for (const { name } of scopeMetrics.flatMap((scope) => scope.metrics)) {
          metrics.add(`${sourceOf(resource)} ${name}`)
        }
      }
    } else throw new Error("there is no such path")
  }
  const url = yield* listen((request, response) => {
    const chunks: Array<Buffer> = []
    request.on("data", (chunk) => chunks.push(chunk)).on("end", () => {
      try {
        take(request, Buffer.concat(chunks).toString())
        response.writeHead(200, { "content-type": "application/json" }).end("{}")
      } catch (error) {
        refusals.push(`${request.url}: ${error}`)
        response.writeHead(400).end()
      }
    })
  })
  const collector: Collector = { url, spans, metrics, refusals, text: () => text }
  return collector
})

/** The spans below one, as indented lines of source and name. */
export const treeOf = (spans: ReadonlyArray<Span>, parent: string, indent = ""): ReadonlyArray<string> =>
  spans.filter(({ parentSpanId }) => parentSpanId === parent)
    .flatMap(({ name, source, spanId }) => [`${indent}${source}: ${name}`, ...treeOf(spans, spanId, `${indent}  `)])
