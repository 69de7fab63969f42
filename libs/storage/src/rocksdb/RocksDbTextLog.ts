/**
 * Limits the disk space of RocksDB's text log, the file `LOG`. It grows by about 50 MB a day under load, and the binding has no
 * option for its size. RocksDB keeps the file open and writes on at its position. So a file that was emptied begins with a hole,
 * which takes no space.
 */
import { Effect } from "effect"
import * as Fs from "node:fs/promises"
import * as Limits from "../Limits.ts"
import { fromNative } from "./RocksDbError.ts"
import type { StorageError } from "../ordered/Storage.ts"

/** Empties the text log of the database in `directory` if it takes more than `bytesMax`. */
export const trim = (directory: string, bytesMax: number): Effect.Effect<void, StorageError> => {
  const path = `${directory}/LOG`
  return Effect.tryPromise({
    try: () => Fs.stat(path).then(({ blocks }) => 512 * blocks > bytesMax ? Fs.truncate(path) : undefined),
    catch: fromNative(directory)
  })
}

/** Does that regularly, until it is interrupted. */
export const keepSmall = (directory: () => string): Effect.Effect<never> =>
  Effect.suspend(() => trim(directory(), Limits.textLogBytesMax)).pipe(
    Effect.catch((error) => Effect.logWarning("the text log of RocksDB could not be shortened", error)),
    Effect.delay(Limits.textLogCheckMillis),
    Effect.forever
  )
