import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Disk, DiskError } from "../../src/disk/Disk.ts"
import * as MemoryDisk from "../../src/disk/MemoryDisk.ts"
import { diagnose } from "../../src/rocksdb/RocksDbDiagnosis.ts"
import { StorageError } from "../../src/ordered/Storage.ts"

it.effect("a database in whose directory no file may be created is not taken for damaged", () =>
  Effect.gen(function*() {
    const { disk } = yield* MemoryDisk.make
    yield* disk.makeDirectory("/state/1/subfolder")
    const readOnly = Disk.of({
      ...disk,
      open: (path, options) =>
        path === "/state/1/trial.tmp"
          ? Effect.fail(new DiskError({ reason: "Io", path, message: "permission denied", cause: { code: "EACCES" } }))
          : disk.open(path, options)
    })
    const reasonOn = (disk: Disk["Service"]) =>
      diagnose("/state/1")(new StorageError({ reason: "Io", message: "cannot open" })).pipe(
        Effect.provideService(Disk, disk),
        Effect.map(({ reason }) => reason)
      )
    assert.deepStrictEqual([yield* reasonOn(readOnly), yield* reasonOn(disk)], ["Io", "Corrupt"])
    assert.deepStrictEqual(yield* disk.list("/state/1"), ["subfolder"])
  }))

it.effect("a database that lacks open files is not taken for damaged, although one file can be opened", () =>
  Effect.gen(function*() {
    const { disk } = yield* MemoryDisk.make
    yield* disk.makeDirectory("/state/1")
    const message = "IO error: While open a file for random read: 000009.sst: Too many open files"
    for (const reason of ["Io", "Corrupt"] as const) {
      const found = yield* Effect.provideService(
        diagnose("/state/1")(new StorageError({ reason, message })),
        Disk,
        disk
      )
      assert.strictEqual(found.reason, "Io")
    }
  }))
