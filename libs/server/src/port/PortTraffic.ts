/** The connections of the client port and their bytes. Node counts the bytes of each socket, so they are only added up here. */
import { Metrics } from "@dkv/telemetry"
import { Effect } from "effect"
import type { Scope } from "effect"
import type * as Net from "node:net"

/** Returns the function that takes each new socket. */
export const publish = Effect.fnUntraced(function*(
  connectionsMax: number
): Effect.fn.Return<(raw: Net.Socket) => void, never, Scope.Scope> {
  const publish = yield* Metrics.publisher
  const open = new Set<Net.Socket>()
  const closed = { bytesRead: 0, bytesWritten: 0 }
  const sumOf = (field: keyof typeof closed) => (): number => {
    let sum = closed[field]
    for (const raw of open) sum += raw[field]
    return sum
  }
  publish.counter("etcd_network_client_grpc_received_bytes_total", "Bytes from clients.", sumOf("bytesRead"))
  publish.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes sent to clients.", sumOf("bytesWritten"))
  Metrics.usage(publish, "items", "client_connections", { used: () => open.size, limit: () => connectionsMax })
  return (raw) => {
    if (raw.destroyed) return
    open.add(raw)
    raw.once("close", () => {
      open.delete(raw)
      closed.bytesRead += raw.bytesRead
      closed.bytesWritten += raw.bytesWritten
    })
  }
})
