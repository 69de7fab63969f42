/**
 * The simulated disk of a member. Faults can lose unsynced data, tear writes, hang or fail operations, fill the disk,
 * flip bits, and send a write to the wrong place.
 *
 * A log can detect damage only before its last write: a later write shows that all data before it was synced. Damage to
 * the last write looks like a write that a crash interrupted. A member that stops with such damage must count as one
 * that lost its disk (`hidesDamage`).
 *
 * Source: TigerBeetle's `testing/storage.zig`, which places faults where they can be survived; Alagappan et al.,
 * "Protocol-Aware Recovery", FAST 2018.
 */
import { Disk, MemoryDisk } from "@dkv/storage"
import { Effect, Exit, Layer } from "effect"
import type { Prng } from "@dkv/world/Prng"

/** Called when a fault takes effect for the first time. */
type Hit = () => void

const ignore: Hit = () => {}

interface Place {
  readonly path: string
  readonly offset: number
}

interface Write {
  readonly path: string
  readonly from: number
  readonly to: number
  isDamaged: boolean
}

/** Operations that can fail, besides syncs. The user of the disk has to stop after such a failure. */
export const failures = ["open", "read", "write", "truncate", "rename", "unlink", "syncDirectory"] as const

const covers = ({ from, path, to }: Write, place: Place): boolean =>
  place.path === path && from <= place.offset && place.offset < to

export class SimDisk {
  readonly layer: Layer.Layer<Disk.Disk>
  private readonly disk: Disk.Disk["Service"]
  private readonly memory: MemoryDisk.MemoryDisk["Service"]
  readonly directory: string
  private readonly usualMillis: number
  /** The longest duration of the syncs that may be in progress. */
  private slowestMillis = 0
  /** The last time at which it became slow. */
  slowedAt = -Infinity
  /** The last durable write, and the write in progress. */
  private last: Write | undefined
  private underWay: Write | undefined
  /** The place to which the next write goes instead of its own. */
  private astray: Place & { readonly hit: Hit } | undefined
  private isHiding = false
  private isFull = false
  private isDamaged = false
  /** Reasons of the errors that were injected since the last start. */
  private readonly errors = new Set<string>()
  /** Injected faults that have not taken effect yet. */
  private readonly armed = new Map<MemoryDisk.Struck, Hit>()
  /** Crashes that left a partial write. */
  tornWrites = 0

  /** Damage strikes only files in `directory`. A sync takes `syncMillis`. */
  constructor(directory: string, syncMillis: number) {
    const { disk, memory } = Effect.runSync(MemoryDisk.make)
    this.disk = disk
    this.memory = memory
    this.directory = directory
    this.usualMillis = syncMillis
    memory.setDelay(syncMillis)
    memory.onFault((struck) => {
      if (struck === "torn") this.tornWrites++
      const hit = this.armed.get(struck)
      this.armed.delete(struck)
      hit?.()
    })
    this.layer = Layer.succeed(Disk.Disk, {
      ...disk,
      open: (path, options) =>
        path.startsWith(`${directory}/`)
          ? Effect.map(disk.open(path, options), (file) => this.observed(file, options.durableWrites === true))
          : disk.open(path, options)
    })
  }

  /**
   * Returns whether an injected fault explains an error with this reason: one since the last start, or damage, which
   * stays.
   */
  accountsFor(reason: string): boolean {
    return this.errors.has(reason) || (reason === "Full" && this.isFull) || (reason === "Corrupt" && this.isDamaged)
  }

  /** Whether the disk has damage that a restarted member cannot detect. */
  get hidesDamage(): boolean {
    return this.isHiding
  }

  /** The machine has crashed. Each unsynced write may be kept or lost. */
  get crash(): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.memory.crash()
      return Effect.andThen(this.memory.restart, this.settled)
    })
  }

  /** Only the process has ended. */
  get kill(): Effect.Effect<void> {
    return Effect.andThen(this.memory.restartProcess, this.settled)
  }

  /** Sets the duration of new syncs. Syncs in progress are not affected. */
  slow(millis: number, now: number, hit: Hit = ignore): void {
    this.slowedAt = now
    this.armed.set("delay", hit)
    this.takes(millis)
  }

  /** Whether a sync may take longer than usual. */
  get isSlow(): boolean {
    return this.slowestMillis > this.usualMillis
  }

  private takes(millis: number): void {
    this.slowestMillis = Math.max(this.slowestMillis, millis)
    this.memory.setDelay(millis)
  }

  /** Sets the usual duration again. Returns true if a sync in progress may hang. */
  speedUp(): boolean {
    const hangs = this.slowestMillis > 1000
    this.armed.delete("delay")
    this.slowestMillis = 0
    this.takes(this.usualMillis)
    return hangs
  }

  /** Makes the next such operation fail. */
  fail(operation: MemoryDisk.Operation, hit: Hit = ignore): void {
    this.errors.add("Io")
    this.armed.set(operation, hit)
    this.memory.fail(operation)
  }

  /** Leaves room for `roomBytes` more bytes. */
  fill(roomBytes: number, hit: Hit = ignore): void {
    this.armed.set("full", hit)
    const used = this.files("").reduce((sum, path) => sum + this.memory.content(path).length, 0)
    this.isFull = true
    this.memory.setCapacity(used + roomBytes)
  }

  /** All files in a directory and its subdirectories. */
  private files(directory: string): ReadonlyArray<string> {
    return Effect.runSync(this.disk.list(directory === "" ? "/" : directory)).flatMap((name) => {
      const path = `${directory}/${name}`
      const isDirectory = Exit.isSuccess(Effect.runSyncExit(this.disk.list(path)))
      return isDirectory ? this.files(path) : [path]
    })
  }

  free(): void {
    this.armed.delete("full")
    if (this.isFull) this.errors.add("Full")
    this.isFull = false
    this.memory.setCapacity(Infinity)
  }

  /** Removes all faults that have not taken effect. */
  heal(): void {
    for (const operation of ["sync", ...failures] as const) {
      this.armed.delete(operation)
      this.memory.fail(operation, 0)
    }
    this.free()
  }

  /** Flips a random bit. Returns false if there is no data. */
  rot(prng: Prng): boolean {
    const place = this.somewhere(prng)
    if (place === undefined) return false
    const { offset, path } = place
    this.memory.rot(path, offset, 1 << prng.below(8))
    this.isDamaged = true
    const { last, underWay } = this
    if (underWay !== undefined && covers(underWay, place)) underWay.isDamaged = true
    if (last !== undefined && covers(last, place)) this.isHiding = true
    return true
  }

  /**
   * Sends the next write in the directory to another place in it, and overwrites the data there. Returns false if there
   * is no such place.
   */
  misdirect(prng: Prng, hit: Hit = ignore): boolean {
    const place = this.somewhere(prng)
    if (place === undefined) return false
    this.astray = { ...place, hit }
    return true
  }

  /** The file of the last durable write, and the position where the write started. */
  get lastWrite(): { readonly path: string; readonly from: number } | undefined {
    return this.last
  }

  /** Truncates a file to `length`, synced data included. The file must not be open. */
  cutOff(path: string, length: number): void {
    this.memory.put(path, this.memory.content(path).slice(0, length))
    this.isDamaged = true
  }

  /** Whether there is a later segment than this one. */
  hasAfter(path: string): boolean {
    return this.paths.some((other) => other.endsWith(".log") && other > path)
  }

  /** A random position that has data. */
  private somewhere(prng: Prng): Place | undefined {
    for (const path of prng.shuffled(this.paths)) {
      const end = this.memory.content(path).findLastIndex((byte) => byte !== 0) + 1
      if (end > 0) return { path, offset: prng.below(end) }
    }
    return undefined
  }

  private get paths(): ReadonlyArray<string> {
    return Effect.runSync(this.disk.list(this.directory)).map((name) => `${this.directory}/${name}`)
  }

  private get settled(): Effect.Effect<void> {
    return Effect.sync(() => {
      this.astray = undefined
      this.errors.clear()
      for (const operation of ["sync", ...failures] as const) this.armed.delete(operation)
      this.speedUp()
    })
  }

  private observed(file: Disk.File, isDurable: boolean): Disk.File {
    return {
      ...file,
      write: (position, chunks) =>
        Effect.suspend(() => {
          const { astray } = this
          this.astray = undefined
          const strays = astray !== undefined && this.paths.includes(astray.path)
          if (strays) {
            this.memory.misdirect(astray.path, astray.offset)
            this.isDamaged = true
            this.isHiding = true
            astray.hit()
          }
          const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
          const write: Write = { path: file.path, from: position, to: position + bytes, isDamaged: strays }
          this.underWay = write
          return Effect.map(file.write(position, chunks), () => {
            if (!isDurable) return
            this.isHiding = write.isDamaged
            this.last = write
          })
        })
    }
  }
}
