/**
 * Sends traces and metrics to a collector, with the OTLP layers of Effect. They keep a bounded queue and send in the
 * background, so a collector that is slow or gone costs only spans.
 */
import { Metrics } from "@dkv/telemetry"
import { Cause, ConfigProvider, Effect, Layer, Logger } from "effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as OtlpMetrics from "effect/observability/OtlpMetrics"
import * as OtlpSerialization from "effect/observability/OtlpSerialization"
import * as OtlpTracer from "effect/observability/OtlpTracer"
import * as Limits from "./Limits.ts"
import type { OtlpVariables } from "./OtlpVariables.ts"

type Signal = "traces" | "metrics"

/** A wrong variable turns its signal off with a warning. It may be meant for other programs, so the member still starts. */
export const layer = (variables: OtlpVariables): Layer.Layer<never> => {
  const traces = Layer.unwrap(Effect.map(Metrics.publisher, ({ counter }) => {
    let dropped = 0
    counter("dkv_spans_dropped_total", "Spans that the collector did not take in time.", () => dropped)
    return OtlpTracer.layerFromConfig({ onDrop: (count) => void (dropped += count) })
  }))
  return Layer.merge(
    exporting("traces", traces, variables),
    exporting("metrics", OtlpMetrics.layerFromConfig(), variables)
  )
}

const exporting = (
  signal: Signal,
  exporter: Layer.Layer<never, never, HttpClient.HttpClient | OtlpSerialization.OtlpSerialization>,
  variables: OtlpVariables
): Layer.Layer<never> => {
  const valueOf = (name: string) =>
    variables[`OTEL_EXPORTER_OTLP_${signal.toUpperCase()}_${name}`] ?? variables[`OTEL_EXPORTER_OTLP_${name}`]
  const off = (why: string) => Layer.effectDiscard(Effect.logWarning(`no ${signal} are sent: ${why}`))
  const endpoint = valueOf("ENDPOINT")
  const exporters = variables[`OTEL_${signal.toUpperCase()}_EXPORTER`]!.toLowerCase().split(/\s*,\s*/)
  if (endpoint === undefined || !exporters.includes("otlp")) return Layer.empty
  const url = URL.parse(endpoint)
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password !== "") {
    return off("write the endpoint as http://HOST:4318, without a login")
  }
  const protocol = valueOf("PROTOCOL")
  if (protocol !== "http/protobuf" && protocol !== "http/json") {
    return off(`the protocol is ${protocol}, but dkv has only http/protobuf and http/json, usually on port 4318`)
  }
  return exporter.pipe(
    Layer.provide([
      protocol === "http/json" ? OtlpSerialization.layerJson : OtlpSerialization.layerProtobuf,
      layerClient,
      layerWarnings(signal, url),
      ConfigProvider.layer(ConfigProvider.fromEnv({ env: variables }))
    ]),
    Layer.tap(() => Effect.logInfo(`${signal} are sent to ${url.origin}`)),
    Layer.catchCause((cause) => off(reasonOf(cause)))
  )
}

/** Effect's exporter would wait for a collector that hangs until the connection ends. */
const layerClient: Layer.Layer<HttpClient.HttpClient> = Layer.effect(
  HttpClient.HttpClient,
  Effect.map(
    HttpClient.HttpClient,
    HttpClient.transformResponse(Effect.timeoutOrElse({
      duration: Limits.otlpRequestMillis,
      orElse: () => Effect.die(new Error(`no answer within ${Limits.otlpRequestMillis / 1000} s`))
    }))
  )
).pipe(Layer.provide(FetchHttpClient.layer))

/** The exporter logs a failure with its stack, and then pauses for a minute. This makes one plain line of it. */
const layerWarnings = (signal: Signal, { origin, port }: URL): Layer.Layer<never> =>
  Layer.unwrap(Effect.map(Effect.context<never>(), (context) => {
    const hint = port === "4317" ? ". Port 4317 is usually for gRPC: use 4318" : ""
    return Logger.layer([Logger.make(({ cause }) => {
      if (cause.reasons.length === 0) return
      const line = `${origin} does not take ${signal}, so those of the next minute are dropped: ${
        reasonOf(cause)
      }${hint}`
      Effect.runForkWith(context)(Effect.logWarning(line))
    })])
  }))

/** The innermost error is the one that names the cause, such as a refused connection. */
const reasonOf = (cause: Cause.Cause<unknown>): string => {
  let error = Cause.squash(cause)
  while (error instanceof Error && error.cause instanceof Error && error.cause.message !== "") error = error.cause
  return error instanceof Error ? error.message : String(error)
}
