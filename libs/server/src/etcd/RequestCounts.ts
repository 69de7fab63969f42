/** Counts the calls of the etcd API by the version that their client names, as etcd's `v3rpc/interceptor.go` does. */
import type { Metrics } from "@dkv/telemetry"

type Type = "unary" | "stream"

/** `version` is the metadata `client-api-version`. */
export type Count = (type: Type, version: string | undefined) => void

export const make = ({ counter }: Metrics.Publisher): Count => {
  const byVersion = new Map<string, Record<Type, number>>()
  const add = (version: string): Record<Type, number> => {
    const counts = { unary: 0, stream: 0 }
    byVersion.set(version, counts)
    for (const type of ["unary", "stream"] as const) {
      const labels = { type, client_api_version: version }
      counter("etcd_server_client_requests_total", "Calls of the etcd API.", () => counts[type], labels)
    }
    return counts
  }
  const unknown = add("unknown")
  return (type, version = "unknown") => {
    // A client can send any text. The pattern limits the number of series.
    const counts = byVersion.get(version) ?? (/^3\.1?\d$/.test(version) ? add(version) : unknown)
    counts[type]++
  }
}
