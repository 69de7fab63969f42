/**
 * Syncs the write-ahead logs of RocksDB, which the binding cannot do. RocksDB passes each batch to the operating system
 * before its write ends, and removes a log only after it has synced its content in a table.
 *
 * RocksDB takes damage in a log for the end of that log. So the file `SYNCED` has the number of a batch that must be
 * there. The file itself is not synced: an older number is still true.
 */
import { Effect } from "effect"
import type { DiskError, File, OpenOptions } from "../disk/Disk.ts"
import { fromDisk } from "./RocksDbError.ts"
import type { RocksDbHandle } from "./RocksDbHandle.ts"
import { StorageError } from "../ordered/Storage.ts"

type Step = (handle: RocksDbHandle) => Effect.Effect<void, StorageError>

const markName = "SYNCED"
const markDigits = 16

export const syncLogs: Step = Effect.fnUntraced(function*(handle) {
  const { batches, directory, disk } = handle
  const mark = Buffer.from(String(batches.last).padStart(markDigits, "0"))
  const logs = (yield* disk.list(directory)).filter((name) => /^\d+\.log$/.test(name))
  for (const name of logs) yield* withFile(handle, name, { access: "write" }, (file) => file.sync)
  if (handle.durableLogs !== logs.join()) yield* disk.syncDirectory(directory)
  handle.durableLogs = logs.join()
  yield* withFile(handle, markName, { access: "write", create: "missing" }, (file) => file.write(0, [mark]))
}, Effect.mapError(fromDisk))

/** Fails as `Corrupt` if a synced batch is missing. */
export const checkSynced: Step = Effect.fnUntraced(function*(handle) {
  const mark = yield* Effect.mapError(
    withFile(handle, markName, { access: "read" }, (file) => file.read(0, markDigits)),
    fromDisk
  )
  const path = `${handle.directory}/${markName}`
  const lost = Number(new TextDecoder().decode(mark)) - handle.batches.last
  // A power failure can leave such a file too.
  if (Number.isNaN(lost)) yield* Effect.logWarning(`${path} is damaged, so this start cannot notice lost batches`)
  if (lost > 0) {
    return yield* new StorageError({
      reason: "Corrupt",
      message: `the last ${lost} synced batches are missing; to go on without them, remove ${path}`
    })
  }
})

/** Undefined if the file is missing. */
const withFile = <A>(
  { directory, disk }: RocksDbHandle,
  name: string,
  options: OpenOptions,
  use: (file: File) => Effect.Effect<A, DiskError>
) =>
  Effect.acquireUseRelease(disk.open(`${directory}/${name}`, options), use, (file) => file.close).pipe(
    Effect.catchIf(({ reason }) => reason === "NotFound", () => Effect.undefined)
  )
