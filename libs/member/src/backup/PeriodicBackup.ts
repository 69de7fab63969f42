/** Saves the state of a running member at intervals, in files that `dkv restore` takes. */
import { Kv } from "@dkv/kv"
import type { Disk } from "@dkv/storage"
import { Metrics, Vitals } from "@dkv/telemetry"
import { Clock, Effect } from "effect"
import type { Scope } from "effect"
import { createHash } from "node:crypto"
import * as BackupDirectory from "./BackupDirectory.ts"
import * as Limits from "../Limits.ts"

export interface Options {
  readonly directory: BackupDirectory.BackupDirectory
  readonly intervalMillis: number
  readonly version: string
}

/** Runs until it is interrupted. A failed backup is logged and tried again. An unchanged state is not saved twice. */
export const run = Effect.fnUntraced(function*(
  { directory, intervalMillis, version }: Options
): Effect.fn.Return<void, never, Disk.Disk | Kv.Kv | Scope.Scope> {
  const kv = yield* Kv.Kv
  const { backup } = kv
  if (backup === undefined) return yield* Effect.logWarning("this member holds no data, so it saves no backups")
  const soonMillis = Math.min(intervalMillis, Limits.backupDelayMillis)
  const call = { timeoutMillis: Limits.backupBarrierMillis }
  let retryMillis = soonMillis
  let successAtMillis = 0
  let failures = 0
  yield* Vitals.report("backups", (now) => ({
    backups: {
      intervalMillis: Math.round(intervalMillis),
      failures,
      ...successAtMillis > 0 && { ageMillis: Math.max(0, Math.round(now - successAtMillis)) }
    }
  }))
  const { gauge } = yield* Metrics.publisher
  gauge("dkv_backup_interval_seconds", "The time between backups.", () => intervalMillis / 1000)
  gauge("dkv_backup_consecutive_failures", "Backups that have failed since the last success.", () => failures)
  gauge(
    "dkv_backup_last_success_timestamp_seconds",
    "When the state was last saved, or found unchanged; 0 if never.",
    () => successAtMillis / 1000
  )

  // Each of the following effects returns the time until the next attempt.
  const failed = ({ message }: { readonly message: string }): Effect.Effect<number> => {
    const millis = retryMillis
    failures++
    retryMillis = Math.min(intervalMillis, 2 * retryMillis)
    const warning = `the backup in ${directory.path} failed, and is tried again in ${millis / 1000} s: ${message}`
    return Effect.as(Effect.logWarning(warning), millis)
  }
  // A restart does not begin the interval anew. Otherwise a member that restarts often would never save.
  const resume = Effect.gen(function*() {
    const last = (yield* BackupDirectory.list(directory)).at(-1)?.savedAtMillis ?? -Infinity
    if (last > -Infinity) successAtMillis = Math.max(last, yield* BackupDirectory.unchangedAtMillis(directory))
    const ageMillis = Math.max(0, (yield* Clock.currentTimeMillis) - last)
    return Math.max(soonMillis, intervalMillis - ageMillis)
  })
  const save = Effect.gen(function*() {
    const fingerprint = yield* fingerprintOf(kv, call)
    if ((yield* BackupDirectory.list(directory)).at(-1)?.fingerprint !== fingerprint) {
      const content = backup({ member: directory.member, version }, call)
      const path = yield* BackupDirectory.add(directory, fingerprint, content)
      yield* Effect.logInfo(`the state was saved in ${path}`)
    } else {
      yield* Effect.catch(
        BackupDirectory.noteUnchanged(directory),
        ({ message }) => Effect.logWarning(`the last backup is still current, but this could not be noted: ${message}`)
      )
    }
    successAtMillis = yield* Clock.currentTimeMillis
    failures = 0
    retryMillis = soonMillis
    return intervalMillis
  })

  yield* Effect.sleep(yield* Effect.catch(resume, failed))
  while (true) yield* Effect.sleep(yield* Effect.catch(save, failed))
}, Effect.scoped)

/** Changes with keys, leases, users and the settings of the store. The log index would also change with each election. */
const fingerprintOf = Effect.fnUntraced(function*(kv: Kv.Kv["Service"], call: { readonly timeoutMillis: number }) {
  // Any key gives the revision. With a stale read, a member that is cut off would take its state for unchanged.
  const range = { key: Uint8Array.of(0), end: new Uint8Array(0), limit: 1, reverse: false }
  const [read] = yield* kv.read([range], { ...call, consistency: "linearizable" })
  if (read?._tag !== "Range") return yield* Effect.fail({ message: "the revision of the store could not be read" })
  const access = kv.accounts?.present()
  const state = [
    read.revision,
    access && [access.revision, access.isEnabled],
    kv.leases && (yield* kv.leases.list(call)),
    kv.history && (yield* Effect.map(kv.history, ({ millis, revisions }) => [millis, revisions])),
    kv.space && (yield* kv.space).bytesMax
  ]
  return createHash("sha256").update(JSON.stringify(state)).digest("hex").slice(0, 12)
})
