/** `PeriodicBackup` on the disk of this machine. */
import type { Kv } from "@dkv/kv"
import { Disk } from "@dkv/storage"
import { FreeSpace } from "@dkv/storage/internal"
import { NodeDisk } from "@dkv/storage/node"
import { Metrics } from "@dkv/telemetry"
import { Context, Duration, Effect, Layer, Option } from "effect"
import { Dkv } from "../Dkv.ts"
import * as Limits from "../Limits.ts"
import type { MemberOptions } from "../config/MemberOptions.ts"
import { MemberRecordError } from "../identity/MemberRecord.ts"
import { defaultDirectory } from "../backup/BackupNames.ts"
import * as PeriodicBackup from "../backup/PeriodicBackup.ts"
import { version } from "../Version.ts"

export interface Options {
  /** How often the member saves its state. It keeps the last five copies. Default 0: never. */
  readonly backupInterval?: Duration.Input | undefined
  /** Default: `backups` in the data directory. */
  readonly backupDirectory?: string | undefined
}

/** Adds the backups to the layer of a member. Fails before the member starts if the interval is not valid. */
export const around = <A, E, R>(
  member: Layer.Layer<A | Kv.Kv | Dkv, E, R>,
  options: Options & Pick<MemberOptions, "name" | "version"> & { readonly dataDirectory: string }
): Layer.Layer<A | Kv.Kv | Dkv, E | MemberRecordError, R> => {
  // A directory without an interval would never get a backup.
  const { backupDirectory, backupInterval = backupDirectory === undefined ? 0 : NaN } = options
  const path = backupDirectory ?? defaultDirectory(options.dataDirectory)
  const intervalMillis = typeof backupInterval === "number"
    ? backupInterval
    : Option.match(Duration.fromInput(backupInterval), { onNone: () => NaN, onSome: Duration.toMillis })
  if (intervalMillis === 0) return member
  if (!Number.isFinite(intervalMillis) || intervalMillis < Limits.backupIntervalMillisMin) {
    const message =
      `backupInterval is missing or not valid: give at least ${Limits.backupIntervalMillisMin} ms, or 0 for no backups`
    return Layer.effectContext(Effect.fail(new MemberRecordError({ message })))
  }
  const directory = { path, member: options.name, freeBytes: freeBytesOf(path) }
  return Layer.tap(
    member,
    (services) =>
      PeriodicBackup.run({
        directory: { ...directory, clusterId: Context.get(services, Dkv).clusterId },
        intervalMillis,
        version: options.version ?? version
      }).pipe(
        Effect.provide(NodeDisk.layer),
        Effect.provideContext<Kv.Kv>(services),
        Effect.catchDefect((defect) => Effect.logError("backups have stopped: restart this member", defect)),
        Effect.forkScoped
      )
  ).pipe(Layer.provide(Metrics.layerOwn()))
}

const freeBytesOf = (path: string): Effect.Effect<number, Disk.DiskError> =>
  Effect.tryPromise({
    try: () => FreeSpace.bytesAt(path),
    catch: (cause) =>
      new Disk.DiskError({ reason: "Io", message: `its free space is not known: ${cause}`, path, cause })
  })
