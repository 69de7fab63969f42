/**
 * Replaces a small file atomically: writes a temporary file, syncs it, renames it over the old one and syncs the
 * directory. After a crash the file has either its old or its new content.
 */
import { Effect } from "effect"
import { Disk, type DiskError, parentOf } from "./Disk.ts"

/**
 * Ending of the temporary file's name. A temporary file that is found on start is left over from a crash and may be
 * removed.
 */
export const temporarySuffix = ".tmp"

/**
 * Durably replaces the content of `path`. If it fails, the file still has its old content. Only if the last sync
 * failed, it has the new content, and a crash may restore the old one.
 */
export const write = Effect.fnUntraced(function*(path: string, bytes: Uint8Array) {
  const disk = yield* Disk
  const temporary = path + temporarySuffix
  yield* Effect.acquireUseRelease(
    disk.open(temporary, { access: "write", create: "missing" }),
    Effect.fnUntraced(function*(file) {
      yield* file.truncate(0)
      yield* file.write(0, [bytes])
      yield* file.sync
    }),
    (file) => file.close
  )
  yield* disk.rename(temporary, path)
  yield* disk.syncDirectory(parentOf(path))
})

/**
 * Reads the whole content of `path`, but at most `bytesMax + 1` bytes. So the caller can detect a file that is too
 * long.
 */
export const read = Effect.fnUntraced(function*(path: string, bytesMax: number): Effect.fn.Return<
  Uint8Array,
  DiskError,
  Disk
> {
  const disk = yield* Disk
  return yield* Effect.acquireUseRelease(
    disk.open(path, { access: "read" }),
    (file) => Effect.flatMap(file.size, (size) => file.read(0, Math.min(size, bytesMax + 1))),
    (file) => file.close
  )
})
