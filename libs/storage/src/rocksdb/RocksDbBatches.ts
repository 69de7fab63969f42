/**
 * Numbers all batches, to detect on start that a database has lost batches in the middle.
 *
 * RocksDB has one write-ahead log per memtable, and several while older memtables are being flushed. None of them is
 * synced. After a power failure the end of an older log may be missing while a newer log exists. RocksDB does not
 * detect this if the older log ends between two records. (Its option `track_and_verify_wals` would, but the binding
 * does not have it.)
 *
 * So each batch also writes its number into a ring of rows. After a loss in the middle, a number is missing. The ring
 * has more rows than there are batches in all logs together.
 *
 * Mutable, owned by the handle.
 */
import { Effect } from "effect"
import * as Limits from "../Limits.ts"
import type { Row, ScanOptions } from "../ordered/Storage.ts"
import { reservedKey, StorageError } from "../ordered/Storage.ts"

const slotBytes = 2
const numberBytes = 8

export class RocksDbBatches {
  /** Number of the last batch that was written, or 0 if there was none. */
  last: number
  private flushed: number

  constructor(last: number) {
    this.last = last
    this.flushed = last
  }

  /** Whether the ring is full, so that a flush must come before the next batch. */
  get isFull(): boolean {
    return this.last - this.flushed >= Limits.ringBatches - 1
  }

  /** The row with the number of the next batch, which is written together with that batch. */
  get next(): Row {
    return rowOf(this.last + 1)
  }

  written(): void {
    this.last++
  }

  /** Call this when all batches up to `last` have been flushed to the tables. */
  flushedTo(last: number): void {
    this.flushed = Math.max(this.flushed, last)
  }
}

const keyOf = (slot: number): Uint8Array => {
  const key = new Uint8Array(reservedKey.length + slotBytes)
  key.set(reservedKey)
  new DataView(key.buffer).setUint16(reservedKey.length, slot)
  return key
}

const rowOf = (number: number): Row => {
  const value = new Uint8Array(numberBytes)
  new DataView(value.buffer).setFloat64(0, number)
  return { key: keyOf(number % Limits.ringBatches), value }
}

/** Reads all numbers. */
export const scan: ScanOptions = {
  from: reservedKey,
  to: keyOf(Limits.ringBatches),
  limit: Limits.ringBatches,
  rowBytesMax: reservedKey.length + slotBytes + numberBytes
}

/** Checks the numbers in a database that was just opened. Fails with `Corrupt` if one is missing. */
export const recover = (directory: string, rows: ReadonlyArray<Row>): Effect.Effect<RocksDbBatches, StorageError> => {
  const numbers = rows.map(({ value }) => new DataView(value.buffer, value.byteOffset, value.byteLength).getFloat64(0))
  const last = numbers.reduce((largest, number) => Math.max(largest, number), 0)
  const first = Math.max(1, last - Limits.ringBatches + 1)
  const present = new Set(numbers)
  for (let number = first; number <= last; number++) {
    if (!present.has(number)) {
      return Effect.fail(
        new StorageError({
          reason: "Corrupt",
          message:
            `${directory}: batch ${number} is missing, but batch ${last} exists: a crash of the machine has lost data of RocksDB`
        })
      )
    }
  }
  return Effect.succeed(new RocksDbBatches(last))
}
