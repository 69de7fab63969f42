/**
 * `LogStore` in segment files on a `Disk`. The files are append-only. Each entry and each change of term or vote is a
 * record with a checksum, and each batch is one durable write.
 *
 * Each batch starts with a sync mark: everything before it was synced. An idle log adds one soon after its last batch.
 * So `LogRecovery` can distinguish two kinds of damage. Before a mark, acknowledged data was damaged. After the last
 * mark, a crash interrupted a batch that was never acknowledged.
 *
 * Conflicting entries are not erased. The entries that replace them are appended (Raft paper §5.3).
 */
import { Monotonic } from "@dkv/base"
import { LogStore } from "@dkv/raft"
import { Clock, Effect, Layer, type Scope, Semaphore } from "effect"
import { Disk, type DiskError } from "../disk/Disk.ts"
import { IdleMarks } from "./IdleMarks.ts"
import * as Limits from "../Limits.ts"
import { recover, toLogError } from "./LogRecovery.ts"
import * as PendingSnapshotFile from "./PendingSnapshotFile.ts"
import type { Segment } from "./Segment.ts"
import { dropSegments, startBehind } from "./SegmentCompaction.ts"
import { checkInPlace } from "./SegmentFiles.ts"
import * as SegmentReader from "./SegmentReader.ts"
import { type Change, SegmentWriter } from "./SegmentWriter.ts"

export interface Options {
  /**
   * A directory that only the log uses. It is created if it is missing. A `LOCK` file in it excludes other processes.
   * While a snapshot is being installed, there is also the file `<directory>.pending-snapshot`.
   */
  readonly directory: string
  /** Maximum size of a segment. The default is `Limits.segmentBytes`. */
  readonly segmentBytes?: number
  /**
   * If true, an empty directory is `Corrupt`, because a member that has voted before must not start with an empty log.
   * The default is false.
   */
  readonly mustExist?: boolean
}

/** A write begins only if the files of the log were seen in their place within this time. */
const inPlaceMillis = 1000

/** Opens the log and recovers it. Closing the scope closes and unlocks it. */
export const make: (
  options: Options
) => Effect.Effect<LogStore.LogStore["Service"], LogStore.LogStoreError, Disk | Scope.Scope> = Effect.fnUntraced(
  function*(
    options: Options
  ) {
    const disk = yield* Disk
    const { directory, segmentBytes = Limits.segmentBytes } = options
    yield* Effect.mapError(disk.makeDirectory(directory), toLogError)
    yield* Effect.mapError(disk.lock(`${directory}/LOCK`), toLogError)

    const segments: Array<Segment> = []
    const oneAtATime = yield* Semaphore.make(1)
    yield* Effect.addFinalizer(() =>
      oneAtATime.withPermit(Effect.orDie(Effect.validate(segments, ({ file }) => file.close, { discard: true })))
    )
    const { configurations, shape, unmarked } = yield* recover(directory, segments)
    if (segments.length === 0 && options.mustExist === true) {
      return yield* new LogStore.LogStoreError({
        reason: "Corrupt",
        message: `${directory} contains no log, but this member had one: rebuild the member from the others`,
        file: directory,
        offset: 0
      })
    }

    const pendingSnapshot = yield* PendingSnapshotFile.open(directory)
    const writer = new SegmentWriter(disk, { directory, segmentBytes }, shape, segments)
    /**
     * The first failure. After it the log stays stopped, because the content of the disk is unknown and a second sync
     * would prove nothing.
     */
    let failure: LogStore.LogStoreError | undefined
    let durableLast = shape.lastIndex
    const idleMarks = new IdleMarks()

    const poison = (error: DiskError): Effect.Effect<never, LogStore.LogStoreError> => {
      failure = toLogError(error)
      const known = Effect.fail(failure)
      return error.reason === "Full" ? Effect.catch(writer.withdraw(), () => known).pipe(Effect.andThen(known)) : known
    }

    const refuse = (broken: string): Effect.Effect<never> => {
      const cause = new Error(`a write breaks a rule of the log: ${broken}`)
      failure = new LogStore.LogStoreError({ reason: "Io", message: cause.message, file: directory, cause })
      return Effect.die(cause)
    }

    const settle = (changes: ReadonlyArray<Change>, writtenBytes: number): void => {
      writer.settle(changes, writtenBytes)
      durableLast = shape.lastIndex
      idleMarks.countBatch()
    }

    const clock = yield* Clock.Clock
    let seenAt = Monotonic.millis(clock)
    const see = Effect.map(checkInPlace(segments), () => void (seenAt = Monotonic.millis(clock)))

    const commit = (changes: ReadonlyArray<Change>): Effect.Effect<void, LogStore.LogStoreError> =>
      Effect.suspend(() => {
        if (failure !== undefined) return Effect.fail(failure)
        const room = writer.makeRoom(changes)
        const write = Effect.suspend(() => {
          const encoded = writer.encode(changes)
          if (typeof encoded === "string") return refuse(encoded)
          return Effect.map(writer.write(encoded), () => settle(changes, encoded.length))
        })
        const withRoom = room === undefined ? write : Effect.andThen(room, write)
        const isSeen = Monotonic.millis(clock) - seenAt < inPlaceMillis
        return Effect.catch(isSeen ? withRoom : Effect.andThen(see, withRoom), poison)
      })
    const exclusive = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
      Effect.uninterruptible(oneAtATime.withPermit(effect))

    const dropCompacted = Effect.suspend(() => Effect.catch(dropSegments(disk, segments, shape), poison))

    if (segments.length > 0) yield* dropCompacted
    if (segments.length === 0 || unmarked) yield* exclusive(commit([]))
    // A failure is stored in `failure`, and the next call returns it.
    yield* Effect.forkScoped(Effect.ignore(idleMarks.run(exclusive, commit([]))))

    const whileSound = <A>(effect: () => Effect.Effect<A, DiskError>): Effect.Effect<A, LogStore.LogStoreError> =>
      exclusive(Effect.suspend(() => failure !== undefined ? Effect.fail(failure) : Effect.catch(effect(), poison)))

    const seal = whileSound(() => {
      const { number } = segments.at(-1)!
      // `compact` removes no segment that has only replaced entries, unless it removes a later one too.
      const isGone = whileSound(() =>
        Effect.flatMap(
          dropSegments(disk, segments, shape),
          () => segments[0]!.number <= number ? Effect.succeed(false) : Effect.as(disk.syncDirectory(directory), true)
        )
      )
      return Effect.as(Effect.andThen(see, writer.begin()), { index: shape.lastIndex, isGone })
    })

    const recovered: LogStore.Recovered = {
      hardState: shape.hardState,
      previousIndex: shape.previousIndex,
      previousTerm: shape.previousTerm,
      lastIndex: shape.lastIndex,
      termRuns: shape.runs.slice(),
      configurations
    }

    return LogStore.LogStore.of({
      recovered,
      write: (writes) =>
        exclusive(Effect.suspend(() => {
          if (writes.length === 0 && failure === undefined) return Effect.void
          idleMarks.want()
          const written = commit(writes)
          return writes.some((write) => write._tag === "Reset") ? Effect.andThen(written, dropCompacted) : written
        })),
      read: (from, to, bytesMax) =>
        Effect.suspend(() => {
          if (failure !== undefined) return Effect.fail(failure)
          const last = Math.min(to, durableLast)
          if (from <= shape.previousIndex || from > last) return Effect.succeed([])
          return SegmentReader.read(segments, from, last, bytesMax)
        }),
      compact: (index) =>
        exclusive(Effect.suspend(() => {
          if (failure !== undefined) return Effect.fail(failure)
          const position = () => ({ previousIndex: shape.previousIndex, previousTerm: shape.previousTerm })
          const start = startBehind(segments, Math.min(index, durableLast))
          if (start === undefined || start <= shape.previousIndex) return Effect.sync(position)
          return commit([{ _tag: "Start", index: start, term: shape.termAt(start) }]).pipe(
            Effect.andThen(dropCompacted),
            Effect.map(position)
          )
        })),
      sizeBytes: Effect.sync(() => segments.reduce((bytes, segment) => bytes + segment.bytes, 0)),
      seal,
      check: whileSound(() => Effect.andThen(see, writer.probe())),
      pendingSnapshot
    })
  }
)

export const layer = (options: Options): Layer.Layer<LogStore.LogStore, LogStore.LogStoreError, Disk> =>
  Layer.effect(LogStore.LogStore, make(options))
