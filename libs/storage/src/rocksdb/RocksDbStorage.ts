/**
 * `Storage` in RocksDB, through `rocksdb-native`. Writes go to RocksDB's log and are not synced. `flush` writes and
 * syncs the tables. After a crash the storage has the first batches since the last flush (`RocksDbRecovery`).
 *
 * The directory contains numbered directories, each with a database, and the file `current` with the name of the one in
 * use. A replacement is written to the directory with the next number. It comes into use when `current` is replaced.
 *
 * On start, all other databases are removed, but only after the one in use has been opened, because another one could
 * be the only intact copy. If `current` is missing, nothing is removed. This is accepted only after an interrupted
 * first start; otherwise it is damage.
 */
import { IgnoredFiles, MemoryShare } from "@dkv/base"
import { Effect, Latch, Layer, Option, Schedule, type Scope, Semaphore } from "effect"
import * as AtomicFile from "../disk/AtomicFile.ts"
import { Disk } from "../disk/Disk.ts"
import * as Limits from "../Limits.ts"
import * as NodeDisk from "../disk/NodeDisk.ts"
import * as Binding from "./RocksDbBinding.ts"
import { compact } from "./RocksDbCompaction.ts"
import { RocksDbCopy } from "./RocksDbCopy.ts"
import { fromDisk } from "./RocksDbError.ts"
import { exclusive, ofFile } from "./RocksDbDiagnosis.ts"
import * as Garbage from "./RocksDbGarbage.ts"
import * as Guard from "./RocksDbGuard.ts"
import * as Handle from "./RocksDbHandle.ts"
import * as RocksDbMetrics from "./RocksDbMetrics.ts"
import * as RocksDbTextLog from "./RocksDbTextLog.ts"
import {
  type Reader,
  type Replacement,
  type Row,
  type ScanOptions,
  Storage,
  StorageError,
  type Write
} from "../ordered/Storage.ts"

export interface Options {
  /**
   * A directory that only the storage uses. It is created if it is missing. A `LOCK` file in it excludes other
   * processes.
   */
  readonly directory: string
  /**
   * Files that RocksDB keeps open. Set a lower value if the process may open only few files. Default and maximum:
   * `Limits.stateOpenFilesMax`.
   */
  readonly openFilesMax?: number
  /** Publishes the series `dkv_rocksdb_…`. Only one storage of a member can do that. Default false. */
  readonly hasMetrics?: boolean
  /** Called if another program has removed or replaced its files. From then on, writes fail with this error. */
  readonly onLoss?: ((error: StorageError) => void) | undefined
}

/** A scan of a few small rows holds a thread about as long as one `get`. So more of those run at a time than `Limits.scansMax`. */
const shortScansMax = 32
const isShort = ({ limit, rowBytesMax = Infinity }: ScanOptions): boolean => limit <= 32 && rowBytesMax <= 128 * 1024

/** The pause between two looks for databases that readers still use. */
const retiredCheckMillis = 100

const pointerName = "current"
const nameOf = (number: number): string => String(number).padStart(6, "0")
const isDatabaseName = (name: string): boolean => /^\d{6,}$/.test(name)
const isOurs = (name: string): boolean =>
  isDatabaseName(name) || name === "LOCK" || name === pointerName ||
  name === pointerName + AtomicFile.temporarySuffix

const point = (directory: string, number: number) =>
  Effect.mapError(
    exclusive(AtomicFile.write(`${directory}/${pointerName}`, new TextEncoder().encode(`${nameOf(number)}\n`))),
    fromDisk
  )

const readPointer = Effect.fnUntraced(function*(directory: string) {
  const content = yield* AtomicFile.read(`${directory}/${pointerName}`, 64).pipe(
    Effect.asSome,
    Effect.catchIf((error) => error.reason === "NotFound", () => Effect.succeedNone),
    Effect.mapError(ofFile)
  )
  if (Option.isNone(content)) return undefined
  const name = new TextDecoder().decode(content.value).trim()
  if (isDatabaseName(name)) return Number(name)
  return yield* new StorageError({ reason: "Corrupt", message: `${directory}/${pointerName} does not name a database` })
})

/**
 * Checks a directory without `current`. An interrupted first start leaves one database, complete or empty, because
 * RocksDB writes its own `CURRENT` before any row. In all other cases it is unknown which database was in use. Then
 * none may be removed or created again.
 */
const mustBeFirst = Effect.fnUntraced(function*(directory: string, databases: ReadonlyArray<string>) {
  if (databases.length === 0) return
  if (databases.length === 1 && databases[0] === nameOf(1)) {
    const disk = yield* Disk
    const files = IgnoredFiles.without(yield* Effect.mapError(disk.list(`${directory}/${nameOf(1)}`), ofFile))
    if (files.includes("CURRENT") || !files.some((name) => /\.(sst|blob|log)$/.test(name))) return
    return yield* new StorageError({
      reason: "Corrupt",
      message: `the files ${pointerName} and ${nameOf(1)}/CURRENT are missing in ${directory}: nothing was removed`
    })
  }
  return yield* new StorageError({
    reason: "Corrupt",
    message: `the file ${pointerName} is missing in ${directory}, so it is unknown which database was in use (${
      databases.join(", ")
    }): nothing was removed`
  })
})

/**
 * Opens the database in use, or creates the first one. Then removes the files that a crash or a replacement has left.
 */
const openCurrent = Effect.fnUntraced(function*(directory: string, openFilesMax: number) {
  const disk = yield* Disk
  const names = IgnoredFiles.without(yield* Effect.mapError(disk.list(directory), fromDisk))
  const foreign = names.find((name) => !isOurs(name))
  if (foreign !== undefined) {
    return yield* new StorageError({
      reason: "Foreign",
      message:
        `${directory} contains ${foreign}, which does not belong to dkv: move it away, or choose an empty directory`
    })
  }
  const databases = names.filter(isDatabaseName)
  const present = yield* readPointer(directory)
  const number = present ?? 1
  if (present === undefined) yield* mustBeFirst(directory, databases)
  const handle = yield* Handle.open(`${directory}/${nameOf(number)}`, present === undefined, openFilesMax)
  // A process may have ended between the rename of `current` and its sync.
  const sync = Effect.mapError(disk.syncDirectory(directory), fromDisk)
  const settle = present === undefined
    ? point(directory, number)
    : Effect.forEach(
      databases.filter((name) => Number(name) !== present),
      (name) => Effect.mapError(disk.remove(`${directory}/${name}`), fromDisk),
      { discard: true }
    )
  yield* Effect.onError(Effect.andThen(sync, settle), () => Effect.orDie(Handle.close(handle)))
  return { handle, number }
})

const closed = Effect.fail(
  new StorageError({ reason: "Closed", message: "the storage was used after its scope had closed" })
)

/** The source of a reader: a database or a snapshot of it. */
interface View {
  readonly handle: Handle.RocksDbHandle
  readonly db: Handle.RocksDbHandle["db"]
}

/** Opens the storage in this directory until the scope closes. */
export const make = Effect.fnUntraced(function*(options: Options): Effect.fn.Return<
  Storage["Service"],
  StorageError,
  Disk | Scope.Scope
> {
  yield* Binding.load
  const { directory } = options
  const openFilesMax = Math.min(Limits.stateOpenFilesMax, options.openFilesMax ?? Infinity)
  const disk = yield* Disk
  yield* Effect.mapError(disk.makeDirectory(directory), ofFile)
  yield* Effect.mapError(disk.lock(`${directory}/LOCK`), ofFile)
  const memoryShare = yield* MemoryShare.Current
  const scans = yield* Semaphore.make(Limits.scansMax)
  const shortScans = yield* Semaphore.make(shortScansMax)
  const writes = yield* Semaphore.make(1)
  let current!: Handle.RocksDbHandle
  let lastNumber!: number
  let isOpen = true
  const lock = yield* Effect.acquireRelease(
    Effect.mapError(disk.open(`${directory}/LOCK`, { access: "read" }), ofFile),
    (file) => Effect.orDie(file.close)
  )
  const guard = Guard.make(directory, lock, `${directory}/${pointerName}`, () => current)
  yield* Effect.acquireRelease(
    Effect.map(openCurrent(directory, openFilesMax), ({ handle, number }) => {
      current = handle
      lastNumber = number
    }),
    () =>
      Effect.suspend(() => {
        isOpen = false
        // This flush only makes the next start faster. If it fails, the data is still in RocksDB's log.
        const flush = Effect.catch(
          Handle.flush(current),
          (error) => Effect.logWarning("the storage could not be flushed before it was closed", error)
        )
        // Even a close writes a manifest if that at its path is another one. So a lost database stays open.
        return Effect.matchEffect(guard.ifInPlace, {
          onSuccess: () => Effect.andThen(flush, Effect.orDie(Handle.close(current))),
          onFailure: () => Effect.void
        })
      })
  )
  yield* Effect.forkScoped(Effect.catch(guard.run, (error) => Effect.sync(() => options.onLoss?.(error))))
  yield* Effect.forkScoped(RocksDbTextLog.keepSmall(() => current.directory))
  if (options.hasMetrics === true) yield* RocksDbMetrics.publish(() => current)

  const reader = (target: () => View | undefined): Reader => {
    const view = (use: (view: View) => Effect.Effect<ReadonlyArray<Row>, StorageError>) =>
      Effect.suspend(() => {
        const found = isOpen ? target() : undefined
        return found === undefined ? closed : Handle.during(found.handle, use(found))
      })
    const getMany = (keys: ReadonlyArray<Uint8Array>) =>
      Effect.suspend(() => {
        const found = isOpen ? target() : undefined
        return found === undefined ? closed : Handle.duringPromise(found.handle, () => Handle.readMany(found.db, keys))
      })
    return {
      get: (key) => Effect.map(getMany([key]), ([value]) => Option.fromNullishOr(value)),
      getMany,
      scan: (options) =>
        (isShort(options) ? shortScans : scans).withPermit(
          view(({ db, handle }) => Handle.scanRows(handle, db, options))
        )
    }
  }

  const snapshot = Effect.gen(function*() {
    if (!isOpen) return yield* closed
    const handle = current
    yield* Handle.enter(handle)
    let held = true
    const db = yield* Effect.acquireRelease(
      Effect.sync(() => handle.db.snapshot()),
      (db) =>
        Effect.promise(() => {
          held = false
          return db.close()
        })
    )
    return reader(() => (held ? { handle, db } : undefined))
  })

  /** A new database, which is removed when the scope closes without `commit`. */
  const openNext = Effect.gen(function*() {
    if (!isOpen) return yield* closed
    const number = ++lastNumber
    let state: "building" | "pointing" | "over" = "building"
    const handle = yield* Effect.acquireRelease(
      Handle.open(`${directory}/${nameOf(number)}`, true, openFilesMax).pipe(
        Effect.provideService(Disk, disk),
        Effect.provideService(MemoryShare.Current, memoryShare)
      ),
      (handle) =>
        Effect.suspend(() => {
          const was = state
          state = "over"
          // If replacing `current` fails, it may name either database, so neither may be removed.
          if (was === "pointing") return Effect.ignore(Handle.close(handle))
          if (was === "over") return Effect.void
          handle.retired = true
          return Effect.catch(
            Handle.dispose(handle),
            (error) => Effect.logWarning("a replacement could not be removed", error)
          )
        })
    )
    const whileBuilding = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E | StorageError> =>
      Effect.suspend((): Effect.Effect<A, E | StorageError> => (isOpen && state === "building" ? effect : closed))
    const commit = Effect.gen(function*() {
      yield* Handle.flush(handle)
      yield* Effect.mapError(disk.syncDirectory(directory), fromDisk)
      state = "pointing"
      yield* Effect.provideService(point(directory, number), Disk, disk)
      state = "over"
      const old = current
      current = handle
      old.retired = true
      // It may have been replaced because it is damaged, and then fail to close. The next start removes what stays.
      yield* Effect.catch(
        Handle.dispose(old),
        (error) => Effect.logWarning("a replaced database could not be removed", error)
      )
    })
    return {
      handle,
      put: (rows: ReadonlyArray<Row>) => whileBuilding(Effect.uninterruptible(Handle.writeRows(handle, rows))),
      commit: whileBuilding(Effect.uninterruptible(commit)),
      isInDoubt: () => state === "pointing"
    }
  })

  const replace = Effect.map(
    openNext,
    ({ commit, put }): Replacement => ({ put, commit: writes.withPermit(commit) })
  )

  let copy: RocksDbCopy | undefined
  const useCopy = (next: RocksDbCopy | undefined) => writes.withPermit(Effect.sync(() => void (copy = next)))
  const rewrites = yield* Semaphore.make(1)
  const rewrite = Effect.gen(function*() {
    const next = yield* openNext
    const source = current
    // So it is removed at the end of the scope, and not while writes wait for the commit.
    yield* Handle.enter(source)
    const mine = new RocksDbCopy(source, next.handle)
    yield* Effect.acquireRelease(useCopy(mine), () => useCopy(undefined))
    yield* mine.run(writes)
    // Writes wait for the flush of the commit, which is short after this one.
    yield* Effect.uninterruptible(Handle.flush(next.handle))
    const commit = Effect.andThen(Effect.all([guard.ifInPlace, mine.check]), () => {
      copy = undefined
      // The next start may open the copy, so no write may go only to the old database.
      return Effect.tapError(next.commit, (error) => Effect.sync(() => next.isInDoubt() && guard.fail(error)))
    })
    yield* Effect.uninterruptible(writes.withPermit(commit))
  }).pipe(Effect.scoped, rewrites.withPermit)

  /** A snapshot keeps its database after a replacement. */
  const onlyCurrent = Effect.repeat(Effect.map(disk.list(directory), (names) => names.filter(isDatabaseName)), {
    until: (names) => names.length === 1,
    schedule: Schedule.spaced(retiredCheckMillis)
  }).pipe(Effect.andThen(disk.syncDirectory(directory)), Effect.mapError(fromDisk))

  const whileOpen = <A>(effect: () => Effect.Effect<A, StorageError>): Effect.Effect<A, StorageError> =>
    Effect.suspend(() => (isOpen ? effect() : closed))
  /** For what makes new files. */
  const inPlace = <A>(effect: () => Effect.Effect<A, StorageError>): Effect.Effect<A, StorageError> =>
    Effect.andThen(guard.ifInPlace, whileOpen(effect))

  const collections = yield* Semaphore.make(1)
  const collect = (isThorough: boolean) =>
    collections.withPermit(inPlace(() => Handle.during(current, Garbage.collect(current, isThorough))))
  const compacted = Latch.makeUnsafe()
  yield* Effect.forkScoped(Garbage.regularly(collect(false), compacted))

  const write = (batch: ReadonlyArray<Write>) => {
    const follower = copy
    const written = Effect.andThen(guard.ifWhole, Handle.write(current, batch))
    return follower === undefined ? written : Effect.andThen(written, follower.follow(batch))
  }

  return Storage.of({
    ...reader(() => ({ handle: current, db: current.db })),
    write: (batch) => Effect.uninterruptible(writes.withPermit(whileOpen(() => write(batch)))),
    flush: inPlace(() => Effect.uninterruptible(Handle.flush(current))),
    sync: inPlace(() => Effect.uninterruptible(Handle.sync(current))),
    snapshot,
    replace,
    reclaim: (from, to, isThorough = false) =>
      Effect.andThen(inPlace(() => compact(current, from, to)), isThorough ? collect(true) : compacted.open),
    erase: Effect.andThen(inPlace(() => rewrite), onlyCurrent),
    sizeBytes: whileOpen(() => {
      const { db } = current
      return Handle.duringPromise(current, () => Handle.approximateBytes(db))
    })
  })
})

export const layer = (options: Options): Layer.Layer<Storage, StorageError> =>
  Layer.effect(Storage, make(options)).pipe(Layer.provide(NodeDisk.layer))
