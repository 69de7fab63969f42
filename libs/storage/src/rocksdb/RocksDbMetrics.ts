/** The series `dkv_rocksdb_…`, from the properties of RocksDB (`include/rocksdb/db.h`). */
import { Sampling } from "@dkv/telemetry"
import { Effect } from "effect"
import type { Scope } from "effect"
import * as Limits from "../Limits.ts"
import * as Handle from "./RocksDbHandle.ts"

const series: ReadonlyArray<readonly [name: string, property: string, help: string]> = [
  ["memtable_bytes", "size-all-mem-tables", "The memory of the changes that are not yet in tables."],
  ["index_bytes", "estimate-table-readers-mem", "The memory of the indexes and filters of the open tables."],
  ["table_bytes", "total-sst-files-size", "The size of the table files."],
  ["blob_bytes", "total-blob-file-size", "The size of the files with large rows."],
  ["blob_garbage_bytes", "live-blob-file-garbage-size", "The deleted rows in those files."],
  ["pending_compaction_bytes", "estimate-pending-compaction-bytes", "What compactions still have to rewrite."],
  ["level0_files", "num-files-at-level0", "The tables at level 0. RocksDB slows writes down from 20."],
  ["write_stopped", "is-write-stopped", "1 while writes wait for a flush or a compaction."],
  ["snapshots", "num-snapshots", "The open snapshots, which keep old rows on the disk."]
]

/** Shows the database that `current` returns. A replacement counts once it is in use. */
export const publish = (current: () => Handle.RocksDbHandle): Effect.Effect<void, never, Scope.Scope> =>
  Sampling.every(Limits.propertiesSampleMillis, "the state of RocksDB", (set) => {
    const handle = current()
    const read = () => Promise.all(series.map(([, property]) => handle.db.getProperty(`rocksdb.${property}`)))
    return Effect.map(Handle.duringPromise(handle, read), (values) => {
      for (const [at, [name, , help]] of series.entries()) set(`dkv_rocksdb_${name}`, help, Number(values[at]))
    })
  })
