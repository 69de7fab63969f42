/**
 * Copies the rows of a database into a new one while it takes writes. No compaction proves that a deleted row is gone: its key
 * may stay in the `MANIFEST` and in the text log, and its value in a blob file. A new database has never had it.
 *
 * Each batch goes to both databases, and a page is copied between two batches. So the rows before the cursor are always equal.
 * A row after the cursor is equal or missing.
 */
import { Effect, type Semaphore } from "effect"
import * as FreeSpace from "../disk/FreeSpace.ts"
import * as Limits from "../Limits.ts"
import { reservedKey, StorageError, type Write } from "../ordered/Storage.ts"
import * as Handle from "./RocksDbHandle.ts"

/** Mutable, owned by the storage. */
export class RocksDbCopy {
  readonly #source: Handle.RocksDbHandle
  readonly #target: Handle.RocksDbHandle
  #failure: StorageError | undefined

  constructor(source: Handle.RocksDbHandle, target: Handle.RocksDbHandle) {
    this.#source = source
    this.#target = target
  }

  /** Fails if the copy lacks a batch, or if another database has replaced its source. */
  readonly check: Effect.Effect<void, StorageError> = Effect.suspend(() => {
    if (this.#failure !== undefined) return Effect.fail(this.#failure)
    return this.#source.retired
      ? Effect.fail(new StorageError({ reason: "Io", message: "the state was replaced while it was copied" }))
      : Effect.void
  })

  /** Repeats a batch that the source has taken. A failure ends only the copy. */
  follow(batch: ReadonlyArray<Write>): Effect.Effect<void> {
    return Effect.catch(Handle.write(this.#target, batch), (error) => Effect.sync(() => void (this.#failure ??= error)))
  }

  /** Copies all rows. `writes` is the lock that each batch takes. */
  run(writes: Semaphore.Semaphore): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      for (let from: Uint8Array | undefined = new Uint8Array(0); from !== undefined;) {
        yield* checkRoom(this.#target)
        from = yield* Effect.uninterruptible(writes.withPermit(Effect.andThen(this.check, this.#page(from))))
      }
    })
  }

  /** Returns where the next page begins. */
  #page(from: Uint8Array): Effect.Effect<Uint8Array | undefined, StorageError> {
    const source = this.#source
    const page = { from, to: reservedKey, limit: Limits.copyRowsMax, bytesMax: Limits.copyBytesMax }
    return Effect.flatMap(Handle.during(source, Handle.scanRows(source, source.db, page)), (rows) => {
      const last = rows.at(-1)
      return last === undefined
        ? Effect.undefined
        : Effect.as(Handle.writeRows(this.#target, rows), Uint8Array.from([...last.key, 0]))
    })
  }
}

/** A full disk would stop the member. */
const checkRoom = (handle: Handle.RocksDbHandle): Effect.Effect<void, StorageError> =>
  Effect.flatMap(
    Handle.duringPromise(handle, () => FreeSpace.bytesAt(handle.directory)),
    (freeBytes) =>
      freeBytes >= Limits.copyReserveBytes ? Effect.void : Effect.fail(
        new StorageError({
          reason: "Full",
          message: `a copy of the state would leave less than ${Limits.copyReserveBytes / 2 ** 20} MiB free: ` +
            "make room on the disk"
        })
      )
  )
