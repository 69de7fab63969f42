/** What a member has done since its start, from its metrics. The difference between two readings gives rates and percentiles. */
import { Monotonic } from "@dkv/protocol"
import { Metrics } from "@dkv/telemetry"
import { Effect, Schema } from "effect"
import type { Metric } from "effect"

const Histogram = Schema.Struct({
  count: Schema.Int,
  buckets: Schema.Array(Schema.Struct({ micros: Schema.Int, count: Schema.Int })).annotate({
    description: "How many have taken at most this time"
  })
}).annotate({ identifier: "Histogram" })

export const Activity = Schema.Struct({
  clockMillis: Schema.Int.annotate({ description: "The monotonic clock of the member" }),
  /** Calls on keys. */
  calls: Histogram,
  /** Writes of the log, each with its sync. */
  syncs: Histogram
}).annotate({ identifier: "Activity" })

export type Activity = typeof Activity.Type

export const read: Effect.Effect<Activity> = Effect.zipWith(Metrics.own, Monotonic.now, (own, now) => ({
  clockMillis: Math.round(now),
  calls: sum(Metrics.histogramsOf(own, "dkv_call_duration_seconds")),
  syncs: sum(Metrics.histogramsOf(own, "etcd_disk_wal_fsync_duration_seconds"))
}))

/** All have the same bounds. */
const sum = (all: ReadonlyArray<Metric.HistogramState>): typeof Histogram.Type => ({
  count: all.reduce((total, { count }) => total + count, 0),
  buckets: (all[0]?.buckets ?? []).map(([seconds], at) => ({
    micros: Math.round(1e6 * seconds),
    count: all.reduce((total, { buckets }) => total + buckets[at]![1], 0)
  }))
})
