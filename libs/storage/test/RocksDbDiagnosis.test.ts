import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Disk, DiskError } from "../src/Disk.ts"
import * as MemoryDisk from "../src/MemoryDisk.ts"
import { diagnose } from "../src/RocksDbDiagnosis.ts"
import { StorageError } from "../src/Storage.ts"

it.effect("a database in whose directory no file may be created is not taken for damaged", () =>
  Effect.gen(function*() {
    const { disk } = yield* MemoryDisk.make
    yield* disk.makeDirectory("/state/1")
    const readOnly = Disk.of({
      ...disk,
      open: (path, options) =>
        path.startsWith("/state/1/")
          ? Effect.fail(new DiskError({ reason: "Io", path, message: "permission denied", cause: { code: "EACCES" } }))
          : disk.open(path, options)
    })
    const reasonOn = (disk: Disk["Service"]) =>
      diagnose("/state/1")(new StorageError({ reason: "Io", message: "cannot open" })).pipe(
        Effect.provideService(Disk, disk),
        Effect.map(({ reason }) => reason)
      )
    assert.deepStrictEqual([yield* reasonOn(readOnly), yield* reasonOn(disk)], ["Io", "Corrupt"])
    assert.isEmpty(yield* disk.list("/state/1"))
  }))
