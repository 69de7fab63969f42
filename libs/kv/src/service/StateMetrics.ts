/** The metrics of the state (`docs/reference/metrics.md`). */
import type { Entry } from "@dkv/raft"
import { Metrics, Sampling } from "@dkv/telemetry"
import { Effect } from "effect"
import type { Scope } from "effect"
import type { Store } from "../apply/Store.ts"
import * as CallerPrefix from "../command/CallerPrefix.ts"
import { tag } from "../command/Command.ts"
import * as Space from "../format/Space.ts"

const diskSampleMillis = 5000

export interface Counts {
  readonly applied: (commands: ReadonlyArray<Entry.Entry>) => void
  readonly read: (ranges: number) => void
}

export const publish = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Counts, never, Scope.Scope> {
  const { behind, leases, watches } = store
  const { counter, gauge, histogram } = yield* Metrics.publisher
  const byTag = new Float64Array(256)
  let ranges = 0
  const size = () => store.meta.space.isCounted ? Space.used(store.meta.space) : 0
  const lagging = () => [...watches.streams].reduce((sum, { behind }) => sum + behind.size, 0)
  counter("etcd_mvcc_put_total", "Puts.", () => byTag[tag.put]! + byTag[tag.compareAndSwap]!)
  counter("etcd_mvcc_delete_total", "Deletes.", () => byTag[tag.delete]! + byTag[tag.compareAndDelete]!)
  counter("etcd_mvcc_txn_total", "Transactions.", () => byTag[tag.transaction]!)
  counter("etcd_mvcc_range_total", "Reads of a key or a range.", () => ranges)
  yield* Sampling.every(diskSampleMillis, "the size of the state", () => Effect.asVoid(store.measure))
  gauge(
    "etcd_mvcc_db_total_size_in_bytes",
    "The size of the state on disk, but at least the size in use.",
    () => Math.max(store.diskBytes, size())
  )
  gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The size that counts against the limit of space.", size)
  gauge("etcd_server_quota_backend_bytes", "The limit of space.", () => store.meta.space.bytesMax || Infinity)
  histogram("etcd_disk_backend_commit_duration_seconds", "Writes of the state.", behind.durations)
  gauge("etcd_debugging_mvcc_current_revision", "The newest revision.", () => store.meta.revision)
  gauge("etcd_debugging_mvcc_compact_revision", "The oldest revision.", () => store.meta.compactedRevision)
  gauge("etcd_debugging_mvcc_watch_stream_total", "Streams of watches.", () => watches.streams.size)
  gauge("etcd_debugging_mvcc_watcher_total", "Watches.", () => watches.watches)
  gauge("etcd_debugging_mvcc_slow_watcher_total", "Watches that get their changes from the history.", lagging)
  counter("etcd_debugging_lease_granted_total", "Leases that began.", () => leases.granted)
  counter("etcd_debugging_lease_revoked_total", "Leases that were revoked or expired.", () => leases.ended)
  gauge("dkv_alarms", "Raised alarms.", () => Space.alarmsOf(store.meta.space).length)
  gauge("dkv_leases", "Leases, with those of logins.", () => leases.size - leases.timedSize)
  return {
    applied: (commands) => {
      for (const { data } of commands) {
        byTag[data[CallerPrefix.commandStart(data, 0)] ?? 0]!++
      }
    },
    read: (count) => void (ranges += count)
  }
})
