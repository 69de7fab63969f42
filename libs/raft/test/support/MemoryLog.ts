/** A log in memory for tests of the library itself: whatever is written is durable at once, or when the test says so. */
import { Effect, Latch, Option } from "effect"
import type { LogStore } from "../../src/index.ts"
import type { LogStoreError } from "../../src/LogStore.ts"
import type { Entry } from "../../src/index.ts"
import { HardState } from "../../src/index.ts"

export class MemoryLog {
  hardState = HardState.initial
  previousIndex = 0
  previousTerm = 0
  entries: Array<Entry.Entry> = []
  /** Closed: writes hang, as on a stalled disk. */
  readonly disk = Latch.makeUnsafe(true)
  /** How fast the disk takes entries. */
  bytesPerSecond = Infinity
  writes = 0
  /** Sees each change of the log as it becomes durable. */
  watch: (write: LogStore.LogWrite) => void = () => {}
  /** The snapshot that is being installed. */
  pendingSnapshot: LogStore.SnapshotEnd | undefined
  /** False for a log store without this part. */
  notesSnapshots = true
  /** What was done, in order: `begin` and `end` of the installation of a snapshot, and `reset` of the log. */
  readonly installing: Array<string> = []
  /** What the next write fails with. */
  failure: LogStoreError | undefined

  get lastIndex(): number {
    return this.previousIndex + this.entries.length
  }

  recovered(): LogStore.Recovered {
    const termRuns: Array<{ index: number; term: number }> = []
    for (const entry of this.entries) {
      if (termRuns.at(-1)?.term !== entry.term) termRuns.push({ index: entry.index, term: entry.term })
    }
    return {
      hardState: this.hardState,
      previousIndex: this.previousIndex,
      previousTerm: this.previousTerm,
      lastIndex: this.lastIndex,
      termRuns,
      configurations: this.entries.filter((entry) => entry.kind === 2)
    }
  }

  /** What lies on the medium now. */
  copy(): MemoryLog {
    const { entries, hardState, pendingSnapshot, previousIndex, previousTerm } = this
    return Object.assign(new MemoryLog(), {
      entries: entries.slice(),
      hardState,
      pendingSnapshot,
      previousIndex,
      previousTerm
    })
  }

  service(): LogStore.LogStore["Service"] {
    const { pendingSnapshot, ...service } = this.whole()
    return this.notesSnapshots ? { ...service, pendingSnapshot } : service
  }

  private whole(): Required<Omit<LogStore.LogStore["Service"], "check" | "seal">> {
    return {
      recovered: this.recovered(),
      write: (writes) =>
        Effect.andThen(
          Effect.andThen(this.disk.await, this.transfer(writes)),
          Effect.suspend(() => {
            if (this.failure !== undefined) return Effect.fail(this.failure)
            this.writes++
            for (const write of writes) {
              this.apply(write)
              this.watch(write)
            }
            return Effect.void
          })
        ),
      read: (from, to, bytesMax) =>
        Effect.sync(() => {
          const found: Array<Entry.Entry> = []
          let bytes = 0
          for (let index = from; index <= Math.min(to, this.lastIndex); index++) {
            const entry = this.entries[index - this.previousIndex - 1]
            if (entry === undefined) break
            bytes += entry.bytes
            if (found.length > 0 && bytes > bytesMax) break
            found.push(entry)
          }
          return found
        }),
      compact: (index) =>
        Effect.sync(() => {
          const count = Math.min(index, this.lastIndex) - this.previousIndex
          if (count > 0) {
            const dropped = this.entries.splice(0, count)
            this.previousIndex = dropped.at(-1)!.index
            this.previousTerm = dropped.at(-1)!.term
          }
          return { previousIndex: this.previousIndex, previousTerm: this.previousTerm }
        }),
      sizeBytes: Effect.sync(() => this.entries.reduce((sum, entry) => sum + entry.bytes, 0)),
      pendingSnapshot: {
        recovered: Option.fromUndefinedOr(this.pendingSnapshot),
        begin: (end) =>
          Effect.sync(() => {
            this.pendingSnapshot = end
            this.installing.push("begin")
          }),
        end: Effect.sync(() => {
          if (this.pendingSnapshot !== undefined) this.installing.push("end")
          this.pendingSnapshot = undefined
        })
      }
    }
  }

  private transfer(writes: ReadonlyArray<LogStore.LogWrite>): Effect.Effect<void> {
    if (this.bytesPerSecond === Infinity) return Effect.void
    let bytes = 0
    for (const write of writes) if (write._tag === "Append") { for (const entry of write.entries) bytes += entry.bytes }
    return Effect.sleep(Math.ceil(bytes / this.bytesPerSecond * 1000))
  }

  private apply(write: LogStore.LogWrite): void {
    switch (write._tag) {
      case "HardState":
        this.hardState = write.hardState
        break
      case "Append": {
        const first = write.entries[0]!.index
        this.entries.length = Math.min(this.entries.length, first - this.previousIndex - 1)
        for (const entry of write.entries) this.entries.push(entry)
        break
      }
      case "Reset":
        this.entries = []
        this.installing.push("reset")
        this.previousIndex = write.index
        this.previousTerm = write.term
    }
  }
}
