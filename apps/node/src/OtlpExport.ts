/**
 * Sends traces and metrics to a collector, with the OTLP layers of Effect. They keep a bounded queue and send in the
 * background, so a collector that is slow or gone costs only spans.
 */
import { Metrics } from "@dkv/telemetry"
import { Cause, Clock, ConfigProvider, Effect, FiberHandle, Layer, Logger, Tracer } from "effect"
import type * as HttpClient from "effect/http/HttpClient"
import * as HttpClientError from "effect/http/HttpClientError"
import * as OtlpMetrics from "effect/observability/OtlpMetrics"
import * as OtlpSerialization from "effect/observability/OtlpSerialization"
import * as OtlpTracer from "effect/observability/OtlpTracer"
import * as Limits from "./Limits.ts"
import * as OtlpClient from "./OtlpClient.ts"
import { OtlpDrops } from "./OtlpDrops.ts"
import type { OtlpVariables } from "./OtlpVariables.ts"

type Signal = "traces" | "metrics"

/** A wrong variable turns its signal off with a warning. It may be meant for other programs, so the member still starts. */
export const layer = (variables: OtlpVariables): Layer.Layer<never> =>
  Layer.unwrap(Effect.map(Clock.Clock, (clock) => {
    const drops = new OtlpDrops(clock)
    return Layer.merge(
      exporting("traces", layerTracer(drops), variables, drops),
      exporting("metrics", OtlpMetrics.layerFromConfig(), variables)
    )
  }))

const layerTracer = (drops: OtlpDrops) =>
  Layer.effect(Tracer.Tracer)(Effect.gen(function*() {
    const { counter } = yield* Metrics.publisher
    counter("dkv_spans_dropped_total", "Spans that the collector refused, or did not take in time.", () => drops.count)
    return drops.counting(yield* Tracer.Tracer)
  })).pipe(Layer.provide(OtlpTracer.layerFromConfig({ onDrop: (count) => drops.overflowed(count) })))

const exporting = (
  signal: Signal,
  exporter: Layer.Layer<never, never, HttpClient.HttpClient | OtlpSerialization.OtlpSerialization>,
  variables: OtlpVariables,
  drops?: OtlpDrops
): Layer.Layer<never> => {
  const valueOf = (name: string) =>
    variables[`OTEL_EXPORTER_OTLP_${signal.toUpperCase()}_${name}`] ?? variables[`OTEL_EXPORTER_OTLP_${name}`]
  const off = (why: string) => Layer.effectDiscard(Effect.logWarning(`no ${signal} are sent: ${why}`))
  const endpoint = valueOf("ENDPOINT")
  const exporters = variables[`OTEL_${signal.toUpperCase()}_EXPORTER`]!.split(/\s*,\s*/)
  if (endpoint === undefined || !exporters.includes("otlp")) return Layer.empty
  const url = URL.parse(endpoint)
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password !== "") {
    return off("write the endpoint as http://HOST:4318, without a login")
  }
  const protocol = valueOf("PROTOCOL")
  if (protocol !== "http/protobuf" && protocol !== "http/json") {
    return off(`the protocol is ${protocol}, but dkv has only http/protobuf and http/json, usually on port 4318`)
  }
  const format = protocol === "http/json" ? OtlpSerialization.layerJson : OtlpSerialization.layerProtobuf
  const files = {
    trustedCaFile: valueOf("CERTIFICATE"),
    certFile: valueOf("CLIENT_CERTIFICATE"),
    keyFile: valueOf("CLIENT_KEY")
  }
  return exporter.pipe(
    Layer.provide([
      Layer.provide(layerRefusals(signal, url, drops), format),
      OtlpClient.layer(url.protocol === "https:" ? files : {}, () => drops?.delivered()),
      layerWarnings(signal, url, drops),
      ConfigProvider.layer(ConfigProvider.fromEnv({ env: variables }))
    ]),
    Layer.tap(() => Effect.logInfo(`${signal} are sent to ${placeOf(url)}`)),
    Layer.catchTag("TlsError", ({ message }) => off(message)),
    Layer.catchCause((cause) => off(wrongVariable(cause)))
  )
}

/** A collector may answer with success, and refuse a part of the request (OTLP, "Partial Success"). */
const layerRefusals = (signal: Signal, url: URL, drops?: OtlpDrops) =>
  Layer.effect(OtlpSerialization.OtlpSerialization)(Effect.gen(function*() {
    const format = yield* OtlpSerialization.OtlpSerialization
    const run = yield* FiberHandle.makeRuntime<never>()
    return {
      ...format,
      traces: (data) => {
        drops?.sent(data)
        return format.traces(data)
      },
      partialSuccess: (body) => {
        const answer = format.partialSuccess!(body)
        if (answer.rejected > 0) {
          drops?.refused(answer.rejected)
          const line = `${placeOf(url)} refuses a part of the ${signal}, with the reason ${
            JSON.stringify(answer.message)
          }: see its log`
          run(Effect.andThen(Effect.logWarning(line), Effect.sleep(Limits.otlpPauseMillis)), { onlyIfMissing: true })
        }
        return answer
      }
    }
  }))

/** The exporter logs a failure with its stack, and then pauses for a minute. This makes one plain line of it. */
const layerWarnings = (signal: Signal, url: URL, drops?: OtlpDrops): Layer.Layer<never> =>
  Layer.unwrap(Effect.map(Effect.context<never>(), (context) => {
    const hint = url.port === "4317" ? ". Port 4317 is usually for gRPC: use 4318" : ""
    return Logger.layer([Logger.make(({ cause }) => {
      if (cause.reasons.length === 0) return
      drops?.failed()
      const line = `${placeOf(url)} does not take ${signal}, so those of the next minute are dropped: ${
        reasonOf(cause)
      }${hint}`
      Effect.runForkWith(context)(Effect.logWarning(line))
    })])
  }))

/** Without the query, which may hold a secret. */
const placeOf = ({ origin, pathname }: URL): string => origin + pathname.replace(/\/$/, "")

/** The innermost error is the one that names the cause, such as a refused connection. */
const reasonOf = (cause: Cause.Cause<unknown>): string => {
  let error = Cause.squash(cause)
  if (HttpClientError.isHttpClientError(error) && error.response !== undefined) {
    return `it answers with the HTTP status ${error.response.status}`
  }
  while (error instanceof Error && error.cause instanceof Error && error.cause.message !== "") error = error.cause
  return error instanceof Error ? error.message : String(error)
}

/** The error of a `Config` may quote the value, which can be a secret. */
const wrongVariable = (cause: Cause.Cause<unknown>): string => {
  const name = /OTEL_[A-Z_]+/.exec(reasonOf(cause))?.[0] ?? "an OTEL_ variable"
  return `${name} is not valid: write it as the specification of OpenTelemetry says`
}
