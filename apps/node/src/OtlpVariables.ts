/** The variables of OpenTelemetry, completed by `--otlp-endpoint` and by the defaults of dkv. */
import type { Environment } from "@dkv/cli"
import * as Limits from "./Limits.ts"

export type OtlpVariables = Readonly<Record<string, string>>

const defaults: OtlpVariables = {
  OTEL_TRACES_EXPORTER: "otlp",
  OTEL_METRICS_EXPORTER: "otlp",
  OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf",
  OTEL_METRIC_EXPORT_INTERVAL: "60000",
  OTEL_EXPORTER_OTLP_TIMEOUT: String(Limits.otlpStopMillis),
  OTEL_BSP_MAX_EXPORT_BATCH_SIZE: String(Limits.otlpBatchSpansMax),
  OTEL_BSP_MAX_QUEUE_SIZE: String(Limits.otlpQueueSpansMax)
}

/** Undefined if nothing names a collector. `endpoint` is that of the flag, which wins over the variables. */
export const of = (
  variables: ReadonlyMap<string, Environment.Variable>,
  { endpoint, name, version }: {
    readonly endpoint: string | undefined
    readonly name: string
    readonly version: string
  }
): OtlpVariables | undefined => {
  const { OTEL_SDK_DISABLED: disabled, ...given } = Object.fromEntries(
    [...variables]
      .filter(([key]) => key.startsWith("OTEL_") && !(endpoint !== undefined && isEndpoint(key)))
      .map(([key, { value }]) => [key, normal(key, value.trim())] as const)
      .filter(([, value]) => value !== "")
  )
  if (endpoint !== undefined) given["OTEL_EXPORTER_OTLP_ENDPOINT"] = endpoint
  if (!Object.keys(given).some(isEndpoint) || disabled === "true") return undefined
  const resource = `service.name=dkv,service.version=${version},service.instance.id=${encodeURIComponent(name)}`
  // A later attribute replaces an earlier one.
  const attributes = [resource, given["OTEL_RESOURCE_ATTRIBUTES"] ?? []].flat().join(",")
  return { ...defaults, ...given, OTEL_RESOURCE_ATTRIBUTES: attributes }
}

const isEndpoint = (key: string): boolean => /^OTEL_EXPORTER_OTLP_(TRACES_|METRICS_)?ENDPOINT$/.test(key)

/** The one spelling that Effect's exporters take. A choice may have any letter case, and a list may have blanks (W3C Baggage). */
const normal = (key: string, value: string): string => {
  if (isEndpoint(key)) return value === "" || value.includes("://") ? value : `http://${value}`
  if (/_(?:DISABLED|EXPORTER|PROTOCOL|COMPRESSION|SAMPLER|PREFERENCE)$/.test(key)) return value.toLowerCase()
  if (!/_(?:HEADERS|ATTRIBUTES)$/.test(key)) return value
  return value.split(",").map((pair) => pair.trim().replace(/\s*=\s*/, "=")).filter((pair) => pair !== "").join(",")
}
