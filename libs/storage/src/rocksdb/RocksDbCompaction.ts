/** Merges the files of a range of rows, so that the disk space of deleted rows becomes free. */
import type { Effect } from "effect"
import { duringPromise, type RocksDbHandle } from "./RocksDbHandle.ts"
import type { StorageError } from "../ordered/Storage.ts"

/**
 * The binding takes the bounds only as text, which it encodes as UTF-8. So a bound ends before its first byte above 127,
 * and an upper one is then raised: the range may become larger, but not smaller.
 */
export const boundOf = (key: Uint8Array, isUpper: boolean): string => {
  const foreign = key.findIndex((byte) => byte > 0x7f)
  if (foreign < 0) return String.fromCharCode(...key)
  let end = foreign
  while (isUpper && end > 0 && key[end - 1] === 0x7f) end--
  const bound = key.slice(0, end)
  // Without any byte, the range has no upper bound.
  if (isUpper && end > 0) bound[end - 1]!++
  return String.fromCharCode(...bound)
}

export const compact = (handle: RocksDbHandle, from: Uint8Array, to: Uint8Array): Effect.Effect<void, StorageError> =>
  duringPromise(handle, () => handle.db.compactRange(boundOf(from, false), boundOf(to, true)))
