/** Counts the traffic between this member and one peer, under the names of etcd's `rafthttp/metrics.go`. */
import type { MemberId } from "@dkv/raft"
import { Durations, type Metrics } from "@dkv/telemetry"

/** Mutable; owned by the transport. */
export class PeerTraffic {
  sentBytes = 0
  receivedBytes = 0
  failures = 0
  isUp = false
  readonly roundTrips: Durations = new Durations()
  private readonly series: ReadonlyArray<Metrics.Remove>

  constructor({ counter, gauge, histogram }: Metrics.Publisher, self: MemberId, peer: MemberId) {
    const to = { To: peer }
    this.series = [
      counter("etcd_network_peer_sent_bytes_total", "Bytes sent to a member.", () => this.sentBytes, to),
      counter("etcd_network_peer_sent_failures_total", "Messages that were dropped.", () => this.failures, to),
      counter("etcd_network_peer_received_bytes_total", "Bytes from a member.", () => this.receivedBytes, {
        From: peer
      }),
      histogram("etcd_network_peer_round_trip_time_seconds", "Round trips to a member.", this.roundTrips, to),
      gauge("etcd_network_active_peers", "1 while a member is connected.", () => Number(this.isUp), {
        Local: self,
        Remote: peer
      })
    ]
  }

  sent(chunks: ReadonlyArray<Uint8Array>, isQueued: boolean): void {
    if (!isQueued) this.failures++
    else for (const chunk of chunks) this.sentBytes += chunk.length
  }

  /** Ends its series. */
  close(): void {
    for (const remove of this.series) remove()
  }
}
