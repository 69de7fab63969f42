/**
 * Syncs the write-ahead logs of RocksDB, which the binding cannot do. RocksDB passes each batch to the operating system
 * before its write ends, and removes a log only after it has synced its content in a table.
 */
import { Effect } from "effect"
import { fromDisk } from "./RocksDbError.ts"
import type { RocksDbHandle } from "./RocksDbHandle.ts"
import type { StorageError } from "./Storage.ts"

export const syncLogs: (handle: RocksDbHandle) => Effect.Effect<void, StorageError> = Effect.fnUntraced(
  function*(handle) {
    const { directory, disk } = handle
    const logs = (yield* disk.list(directory)).filter((name) => /^\d+\.log$/.test(name))
    for (const name of logs) {
      yield* Effect.acquireUseRelease(
        disk.open(`${directory}/${name}`, { access: "write" }),
        (file) => file.sync,
        (file) => file.close
      ).pipe(Effect.catchIf(({ reason }) => reason === "NotFound", () => Effect.void))
    }
    if (handle.durableLogs === logs.join()) return
    yield* disk.syncDirectory(directory)
    handle.durableLogs = logs.join()
  },
  Effect.mapError(fromDisk)
)
