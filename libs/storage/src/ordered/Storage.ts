/**
 * An ordered map from bytes to bytes, in which a replicated state machine stores its data. Keys are compared as
 * unsigned bytes.
 *
 * After a crash, the storage contains the first batches since the last `flush`: each batch is complete or missing, and
 * if one is missing, all later ones are missing too. If a flushed one is missing, it opens as `Corrupt`. Batches that
 * are written at the same time may be applied in either order.
 *
 * Keys from `reservedKey` on are reserved for the layers.
 */
import { Context, Schema } from "effect"
import type { Effect, Option, Scope } from "effect"

/**
 * The storage cannot be used.
 *
 * - `Corrupt`: its data is damaged. Rebuild it from another member.
 * - `Full`: there is no disk space left.
 * - `Locked`: another process uses it.
 * - `Foreign`: the directory contains something else, or another version of dkv wrote it.
 * - `Closed`: it was used after its scope had closed.
 * - `Io`: any other error of the operating system.
 */
export class StorageError extends Schema.TaggedError<StorageError>()("StorageError", {
  reason: Schema.Literals(["Corrupt", "Full", "Locked", "Foreign", "Closed", "Io"]),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export const reservedKey: Uint8Array = new Uint8Array(8).fill(0xff)

/**
 * One change. `DeleteRange` removes the keys in `[from, to)`. The storage keeps the buffers: do not change them after
 * the call.
 */
export type Write =
  | { readonly _tag: "Put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly _tag: "Delete"; readonly key: Uint8Array }
  | { readonly _tag: "DeleteRange"; readonly from: Uint8Array; readonly to: Uint8Array }

export interface ScanOptions {
  /** First key, inclusive. */
  readonly from: Uint8Array
  /** End, exclusive. */
  readonly to: Uint8Array
  readonly reverse?: boolean
  /** Maximum number of rows, a positive integer. */
  readonly limit: number
  /** Stop when keys and values exceed this many bytes, but return at least one row. */
  readonly bytesMax?: number
  /**
   * The largest possible size of a row in this range, key and value together. If it is small, the storage can read more
   * rows at once. By default rows may have any size.
   */
  readonly rowBytesMax?: number
}

export interface Row {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Reads from the current content or from a snapshot. */
export interface Reader {
  readonly get: (key: Uint8Array) => Effect.Effect<Option.Option<Uint8Array>, StorageError>
  /** Returns one result per key, in the same order. */
  readonly getMany: (
    keys: ReadonlyArray<Uint8Array>
  ) => Effect.Effect<ReadonlyArray<Uint8Array | undefined>, StorageError>
  /** Returns rows in key order (or reverse). To continue, scan again from the last key. */
  readonly scan: (options: ScanOptions) => Effect.Effect<ReadonlyArray<Row>, StorageError>
}

/** A replacement for the whole content. The current content stays in use until `commit`. */
export interface Replacement {
  readonly put: (rows: ReadonlyArray<Row>) => Effect.Effect<void, StorageError>
  /** Replaces the whole content by the rows written so far, atomically and durably. Open snapshots do not change. */
  readonly commit: Effect.Effect<void, StorageError>
}

export class Storage extends Context.Service<Storage, Reader & {
  /**
   * Applies all changes in order, atomically. They are not synced. Reads that start after this has succeeded see them.
   */
  readonly write: (batch: ReadonlyArray<Write>) => Effect.Effect<void, StorageError>
  /** Makes every batch written so far durable. */
  readonly flush: Effect.Effect<void, StorageError>
  /** Optional: makes them durable too, and is cheap enough for each batch. Without it, use `flush`. */
  readonly sync?: Effect.Effect<void, StorageError>
  /** Returns a consistent view that later writes do not change. It is valid until the scope closes. */
  readonly snapshot: Effect.Effect<Reader, StorageError, Scope.Scope>
  /** Starts a replacement. Closing the scope without `commit` discards it. */
  readonly replace: Effect.Effect<Replacement, StorageError, Scope.Scope>
  /**
   * Optional: gives back the disk space of rows that were removed from `[from, to)`. Without it, the storage does so in
   * its own time. Some of the space may follow after the call. With `isThorough`, it frees all that it can at once, whatever that costs.
   */
  readonly reclaim?: (from: Uint8Array, to: Uint8Array, isThorough?: boolean) => Effect.Effect<void, StorageError>
  /**
   * Optional: returns when no file has a row that was removed or overwritten before the call. It waits for snapshots that are
   * open. Reads and writes continue meanwhile. A storage without files needs none.
   */
  readonly erase?: Effect.Effect<void, StorageError>
  /** Size on disk, or an estimate of the size in memory. */
  readonly sizeBytes: Effect.Effect<number, StorageError>
}>()("@dkv/storage/Storage") {}
