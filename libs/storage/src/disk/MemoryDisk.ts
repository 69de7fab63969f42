/**
 * `Disk` in memory, for tests. It simulates crashes of the machine and other faults. With a seeded `Random` it is
 * deterministic.
 *
 * The model of a crash: each unsynced sector, and an unsynced file length, is either kept or lost. Of the unsynced
 * changes to a directory, the first ones are kept. After a failed sync, the pages are marked as clean although they
 * were never written (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020).
 */
import { Context, Effect, Layer } from "effect"
import { Disk } from "./Disk.ts"
import type { Content } from "./MemoryDiskContent.ts"
import { Faults, type Operation, type Struck } from "./MemoryDiskFaults.ts"
import * as MemoryDiskOperations from "./MemoryDiskOperations.ts"
import { Tree } from "./MemoryDiskTree.ts"

export type { Operation, Struck }

/**
 * Controls the simulated disk: injects faults, crashes and restarts. The content survives the `Disk` layer, as a real
 * disk survives a process.
 */
export class MemoryDisk extends Context.Service<MemoryDisk, {
  /** Makes the next `times` calls of an operation fail with `Io`. */
  readonly fail: (operation: Operation, times?: number) => void
  /** Sets the total space for all files, in bytes. A write that exceeds it is done in part and fails with `Full`. */
  readonly setCapacity: (bytes: number) => void
  /** Sets the time that each durable write, sync and read takes. */
  readonly setDelay: (millis: number) => void
  /** Inverts the bits of `mask` in one byte of a file, durably. */
  readonly rot: (path: string, offset: number, mask: number) => void
  /**
   * The next write goes to `offset` in the file at `path` instead, up to the end of that file. The intended place keeps
   * its old bytes.
   */
  readonly misdirect: (path: string, offset: number) => void
  /** Calls `listener` each time that a fault has an effect. */
  readonly onFault: (listener: (struck: Struck) => void) => void
  /** Number of steps so far. A step is an operation after which a crash would leave a different state. */
  readonly steps: () => number
  /** Stops the machine at this step. The operation is done in part, and all later ones fail until `restart`. */
  readonly crashAt: (step: number) => void
  /** Stops the machine now. */
  readonly crash: () => void
  /** Starts the machine again. Keeps or loses each unsynced change at random, and releases open files and locks. */
  readonly restart: Effect.Effect<void>
  /**
   * Simulates a restart of the process only: releases open files and locks, and keeps all written data, synced or not.
   */
  readonly restartProcess: Effect.Effect<void>
  /** Number of calls of each operation. */
  readonly counts: Readonly<Record<Operation, number>>
  /** Returns a copy of the current content of a file. */
  readonly content: (path: string) => Uint8Array
  /** Durably replaces the content of a file. */
  readonly put: (path: string, bytes: Uint8Array) => void
}>()("@dkv/storage/MemoryDisk") {}

/** Makes a new simulated disk: the `Disk` service and its controls. */
export const make = Effect.sync((): { readonly disk: Disk["Service"]; readonly memory: MemoryDisk["Service"] } => {
  const faults = new Faults()
  const tree = new Tree()
  const locks = new Set<string>()

  const runAgain = (): void => {
    locks.clear()
    faults.restart()
  }

  const contentOf = (path: string): Content => {
    const content = tree.entries.get(path)
    if (!content) throw new Error(`no such file: ${path}`)
    return content
  }

  const memory = MemoryDisk.of({
    fail: (operation, times = 1) => void faults.failures.set(operation, times),
    setCapacity: (bytes) => void (faults.capacityBytes = bytes),
    setDelay: (millis) => void (faults.delayMillis = millis),
    rot: (path, offset, mask) => {
      const content = contentOf(path)
      for (const bytes of [content.bytes, content.durableBytes]) bytes[offset] = bytes[offset]! ^ mask
    },
    misdirect: (path, offset) => void (faults.misdirection = { content: contentOf(path), offset }),
    onFault: (listener) => void (faults.report = listener),
    steps: () => faults.steps,
    crashAt: (at) => void (faults.crashStep = at),
    crash: () => void (faults.isCrashed = true),
    restart: Effect.map(tree.crash(() => faults.report("torn")), runAgain),
    restartProcess: Effect.sync(runAgain),
    counts: faults.counts,
    content: (path) => contentOf(path).bytes.slice(0, contentOf(path).size),
    put: (path, bytes) => {
      const content = {
        bytes: bytes.slice(),
        size: bytes.length,
        durableBytes: bytes.slice(),
        durableSize: bytes.length,
        dirty: []
      }
      tree.putDurably(path, content)
    }
  })
  return { disk: MemoryDiskOperations.make(faults, tree, locks), memory }
})

export const layer: Layer.Layer<Disk | MemoryDisk> = Layer.effectContext(
  Effect.map(make, ({ disk, memory }) => Context.make(Disk, disk).pipe(Context.add(MemoryDisk, memory)))
)
