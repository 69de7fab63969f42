/** The facts in the status of a member that come from its own metrics: its disk, its certificates and its backups. */
import type { Admin } from "@dkv/protocol"
import { Metrics } from "@dkv/telemetry"
import { Clock, DateTime, Effect } from "effect"
import type { Context } from "effect"

export type Vitals = Pick<Admin.StatusView, "slowestSyncMillis" | "diskFreeBytes" | "certificates" | "backups">

/** A fact is absent if the member does not publish its series. */
export const read: Effect.Effect<Vitals> = Effect.zipWith(
  Metrics.own,
  Clock.currentTimeMillis,
  (own, now) => vitalsOf(own, now)
)

const vitalsOf = (own: Context.Context<never>, now: number): Vitals => {
  const valueOf = (name: string, use?: string): number | undefined =>
    Metrics.samplesOf(own, name).find(({ labels, value }) => labels.use === use && Number.isFinite(value))?.value
  const syncSeconds = valueOf("dkv_disk_slowest_sync_seconds")
  const diskFreeBytes = valueOf("dkv_disk_free_bytes")
  const certificates = Metrics.samplesOf(own, "dkv_certificate_end_timestamp_seconds")
    .filter(({ value }) => Number.isFinite(value))
    .map(({ labels: { use = "" }, value }) => ({
      use,
      endsAt: DateTime.formatIso(DateTime.makeUnsafe(millisOf(value))),
      leftMillis: millisOf(value) - now,
      endsSoon: now >= millisOf(valueOf("dkv_certificate_warning_timestamp_seconds", use) ?? value)
    }))
  const intervalSeconds = valueOf("dkv_backup_interval_seconds")
  const successSeconds = valueOf("dkv_backup_last_success_timestamp_seconds") ?? 0
  return {
    ...syncSeconds !== undefined && { slowestSyncMillis: millisOf(syncSeconds) },
    ...diskFreeBytes !== undefined && { diskFreeBytes },
    ...certificates.length > 0 && { certificates },
    ...intervalSeconds !== undefined && {
      backups: {
        intervalMillis: millisOf(intervalSeconds),
        failures: valueOf("dkv_backup_consecutive_failures") ?? 0,
        ...successSeconds > 0 && { ageMillis: Math.max(0, now - millisOf(successSeconds)) }
      }
    }
  }
}

const millisOf = (seconds: number): number => Math.round(seconds * 1000)
