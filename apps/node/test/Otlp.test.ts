/** The export of spans, from the variables to a collector in this process. */
import { Metrics } from "@dkv/telemetry"
import { Certificate } from "@dkv/tls"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, it } from "@effect/vitest"
import { Effect, FileSystem, Layer, Logger, Queue } from "effect"
import { TestClock } from "effect/testing"
import { once } from "node:events"
import * as Http from "node:http"
import * as Https from "node:https"
import type { AddressInfo } from "node:net"
import * as OtlpExport from "../src/OtlpExport.ts"
import * as OtlpVariables from "../src/OtlpVariables.ts"

/** Exports batches of two spans to `server`. The names of the variables lack `OTEL_`. */
const exportTo = Effect.fnUntraced(function*(server: Http.Server, given: Record<string, string>) {
  const requests = yield* Queue.unbounded<Http.ServerResponse>()
  server.on("request", (request, response) => request.resume().on("end", () => Queue.offerUnsafe(requests, response)))
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  const endpoint = `${server instanceof Https.Server ? "https" : "http"}://127.0.0.1:${
    (server.address() as AddressInfo).port
  }`
  const all = Object.entries({ METRICS_EXPORTER: "none", BSP_MAX_EXPORT_BATCH_SIZE: "2", ...given })
  const variables = new Map(all.map(([name, value]) => [`OTEL_${name}`, { value, file: "" }]))
  const lines = yield* Queue.unbounded<string>()
  const context = yield* OtlpExport.layer(OtlpVariables.of(variables, { endpoint, name: "a", version: "1" })!).pipe(
    Layer.provide(Logger.layer([Logger.make(({ message }) => Queue.offerUnsafe(lines, String(message)))])),
    Layer.provideMerge(Metrics.layerOwn()),
    Layer.build
  )
  const metrics = yield* Effect.provideContext(Metrics.own, context)
  return {
    spans: (count: number) =>
      Effect.provideContext(Effect.replicateEffect(Effect.withSpan(Effect.void, "put"), count), context),
    answer: (status: number, body = {}) =>
      Effect.map(Queue.take(requests), (response) => response.writeHead(status).end(JSON.stringify(body)).req.headers),
    logs: (pattern: RegExp) => Effect.map(Queue.take(lines), (line) => assert.match(line, pattern)),
    dropped: () => Metrics.samplesOf(metrics, "dkv_spans_dropped_total")[0]!.value
  }
})

it.effect("variables may have blanks in lists, and choices in any letter case", () =>
  Effect.gen(function*() {
    const { answer, logs, spans } = yield* exportTo(Http.createServer(), {
      EXPORTER_OTLP_HEADERS: "a = One, authorization=Basic%20YQ== ,",
      EXPORTER_OTLP_PROTOCOL: "HTTP/JSON",
      EXPORTER_OTLP_TRACES_PROTOCOL: " ",
      EXPORTER_OTLP_COMPRESSION: "GZip",
      TRACES_SAMPLER: "Always_On",
      SDK_DISABLED: "False"
    })
    yield* logs(/^traces are sent/)
    yield* spans(2)
    assert.include(yield* answer(200), {
      a: "One",
      authorization: "Basic YQ==",
      "content-type": "application/json",
      "content-encoding": "gzip"
    })
  }))

it.effect("spans count as dropped if the collector refuses them, and during the pause after that", () =>
  Effect.gen(function*() {
    const { answer, dropped, logs, spans } = yield* exportTo(Http.createServer(), {
      EXPORTER_OTLP_PROTOCOL: "http/json"
    })
    yield* logs(/^traces are sent/)
    for (const before of [0, 8]) {
      yield* spans(2)
      yield* answer(200, { partialSuccess: { rejectedSpans: "1", errorMessage: "too old" } })
      yield* logs(/refuses a part of the traces.*too old/)
      assert.strictEqual(dropped(), before + 1)
      yield* spans(3)
      yield* answer(401)
      yield* logs(/does not take traces.*401/)
      yield* TestClock.adjust("59 seconds")
      yield* spans(4)
      assert.strictEqual(dropped(), before + 8)
      yield* TestClock.adjust("1 second")
    }
  }))

it.live("the variables name the CA of the collector, and the certificate that it asks for", () =>
  Effect.gen(function*() {
    const files = yield* FileSystem.FileSystem
    const save = (text: string) => Effect.tap(files.makeTempFileScoped(), (path) => files.writeFileString(path, text))
    const authority = yield* Certificate.makeAuthority({ name: "ca" })
    const { certificate: cert, key } = yield* Certificate.issue(authority, {
      name: "a",
      hosts: ["127.0.0.1"],
      use: "both"
    })
    const collector = () => Https.createServer({ ca: authority.certificate, cert, key, requestCert: true })
    const own = { EXPORTER_OTLP_CLIENT_CERTIFICATE: yield* save(cert), EXPORTER_OTLP_CLIENT_KEY: yield* save(key) }
    const { answer, spans } = yield* exportTo(collector(), {
      ...own,
      EXPORTER_OTLP_TRACES_CERTIFICATE: yield* save(authority.certificate)
    })
    yield* spans(2)
    yield* answer(200)
    const { logs } = yield* exportTo(collector(), { EXPORTER_OTLP_CERTIFICATE: "missing.pem" })
    yield* logs(/^no traces are sent: .*missing.pem/)
  }).pipe(Effect.provide(NodeFileSystem.layer)))
