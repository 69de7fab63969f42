/** The faults of a `MemoryDisk`: failed operations, delays, a full disk, and crashes of the machine. Mutable. */
import { Effect } from "effect"
import { DiskError } from "./Disk.ts"
import type { Content } from "./MemoryDiskContent.ts"

/** Operations that a test can make fail. */
export type Operation = "open" | "read" | "write" | "sync" | "truncate" | "rename" | "unlink" | "syncDirectory"

/**
 * The effect of a fault: an operation failed, was delayed or ran out of space, or a crash kept only part of a write.
 */
export type Struck = Operation | "delay" | "full" | "torn"

export class Faults {
  /** How many more calls of each operation fail. */
  readonly failures = new Map<Operation, number>()
  readonly counts = { open: 0, read: 0, write: 0, sync: 0, truncate: 0, rename: 0, unlink: 0, syncDirectory: 0 }
  /** Called each time that a fault has an effect. */
  report: (struck: Struck) => void = () => {}
  /** Where the next write goes instead. */
  misdirection: { readonly content: Content; readonly offset: number } | undefined
  capacityBytes = Infinity
  delayMillis = 0
  steps = 0
  crashStep = Infinity
  isCrashed = false
  /** Number of restarts. Files that were opened before the last one cannot be used. */
  boot = 0

  /** Counts an operation. Returns an error if it has to fail. */
  guard(operation: Operation, path: string): DiskError | undefined {
    if (this.isCrashed) return stopped(path)
    this.counts[operation]++
    const left = this.failures.get(operation) ?? 0
    if (left === 0) return undefined
    this.failures.set(operation, left - 1)
    this.report(operation)
    return fault("Io", path, `simulated failure of ${operation}`)
  }

  /** Counts a step. Returns an error if the machine stops at it. */
  step(path: string): DiskError | undefined {
    if (++this.steps < this.crashStep) return undefined
    this.isCrashed = true
    return stopped(path)
  }

  delayed<A>(effect: Effect.Effect<A, DiskError>): Effect.Effect<A, DiskError> {
    return Effect.suspend(() => {
      if (this.delayMillis === 0) return effect
      this.report("delay")
      return Effect.andThen(Effect.sleep(this.delayMillis), effect)
    })
  }

  /** The capacity and the delay stay as they are. */
  restart(): void {
    this.failures.clear()
    this.boot++
    this.isCrashed = false
    this.misdirection = undefined
    this.crashStep = Infinity
    this.steps = 0
  }
}

export const fault = (reason: DiskError["reason"], path: string, message: string): DiskError =>
  new DiskError({ reason, path, message: `${message}: ${path}` })

export const stopped = (path: string): DiskError => fault("Io", path, "the machine has stopped")

/** Runs an operation that returns its result or its error. */
export const attempt = <A>(body: () => A | DiskError): Effect.Effect<A, DiskError> =>
  Effect.suspend(() => {
    const result = body()
    return result instanceof DiskError ? Effect.fail(result) : Effect.succeed(result)
  })
