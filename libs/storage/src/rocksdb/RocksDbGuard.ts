/**
 * Notices when another program removes or replaces files of an open database. RocksDB goes on with the files that it has
 * open, and makes new ones by their paths. So the next start would not find its data, and a directory that has taken the
 * place of this one would be damaged too.
 */
import { Effect } from "effect"
import * as AtomicFile from "../disk/AtomicFile.ts"
import { Disk, type DiskError, type File } from "../disk/Disk.ts"
import { StorageError } from "../ordered/Storage.ts"
import { duringPromise, type RocksDbHandle } from "./RocksDbHandle.ts"

const checkMillis = 1800
const againMillis = 200
const levels = 7

export interface Guard {
  /** Fails once a check has failed. */
  readonly ifWhole: Effect.Effect<void, StorageError>
  /** The same, but it first looks whether the directory is still in its place. */
  readonly ifInPlace: Effect.Effect<void, StorageError>
  /** Counts as a failed check. */
  readonly fail: (error: StorageError) => void
  /** Checks the files until one is lost. */
  readonly run: Effect.Effect<never, StorageError>
}

/** `lock` is an open file in `directory`, and `pointer` the path of the file that names the database. */
export const make = (directory: string, lock: File, pointer: string, current: () => RocksDbHandle): Guard => {
  let fault: StorageError | undefined
  const manifests = new WeakMap<RocksDbHandle, string>()
  const found = (what: string): void => {
    fault ??= new StorageError({
      reason: "Io",
      message: `${what} was removed, moved or replaced while the member was running, so new writes would be lost. ` +
        "Put it back if you still have it"
    })
  }
  const ifWhole = Effect.suspend(() => fault === undefined ? Effect.void : Effect.fail(fault))
  const checkPlace = Effect.map(lock.links ?? Effect.succeed(1), (links) => links > 0 || found(directory))

  const checkFiles = Effect.fnUntraced(
    function*(handle: RocksDbHandle): Effect.fn.Return<string | undefined, DiskError | StorageError, Disk> {
      const before = yield* countFiles(handle)
      const names = yield* handle.disk.list(handle.directory)
      const manifest = new TextDecoder().decode(yield* AtomicFile.read(`${handle.directory}/CURRENT`, 64)).trim()
      yield* AtomicFile.read(pointer, 64)
      // An older copy has an earlier manifest. RocksDB makes a table before it counts it, and removes it afterwards.
      const isOlder = numberOf(manifest) < numberOf(manifests.get(handle) ?? "")
      const tables = names.filter((name) => /\.(sst|blob)$/.test(name)).length
      if (!isOlder) manifests.set(handle, manifest)
      const isWhole = !isOlder && names.includes(manifest) &&
        (tables >= before || tables >= (yield* countFiles(handle)))
      return isWhole ? undefined : `a file in ${handle.directory}`
    },
    (effect, { disk }) => Effect.provideService(effect, Disk, disk)
  )

  /** A compaction or a replacement can make one check fail, and other errors say nothing about the files. */
  let isSuspect = false
  const check = Effect.andThen(checkPlace, Effect.suspend(() => checkFiles(current()))).pipe(
    Effect.catch((error) => Effect.succeed(error.reason === "NotFound" ? error.path : undefined)),
    Effect.map((missing) => {
      if (missing !== undefined && isSuspect) found(missing)
      isSuspect = missing !== undefined
    })
  )
  return {
    ifWhole,
    fail: (error) => void (fault ??= error),
    ifInPlace: Effect.andThen(Effect.orElseSucceed(checkPlace, () => true), ifWhole),
    run: Effect.forever(
      Effect.all([check, ifWhole, Effect.suspend(() => Effect.sleep(isSuspect ? againMillis : checkMillis))])
    )
  }
}

const properties = ["num-blob-files", ...Array.from({ length: levels }, (_, level) => `num-files-at-level${level}`)]

const countFiles = (handle: RocksDbHandle): Effect.Effect<number, StorageError> =>
  Effect.map(
    duringPromise(handle, () => Promise.all(properties.map((name) => handle.db.getProperty(`rocksdb.${name}`)))),
    (counts) => counts.reduce((sum, count) => sum + Number(count), 0)
  )

/** `MANIFEST-000012` has the number 12. */
const numberOf = (manifest: string): number => Number(/\d+$/.exec(manifest)?.[0] ?? 0)
