/**
 * Moves damaged parts of a data directory to `damaged/<member id>/`, where an operator can still examine them. The
 * parts of an earlier damage are deleted. After a crash this can be repeated: parts that were already moved stay there.
 */
import { IgnoredFiles } from "@dkv/base"
import { Effect } from "effect"
import { Disk, type DiskError } from "../disk/Disk.ts"

export const directoryName = "damaged"

/**
 * Durably moves the directories `names` in `directory` to `damaged/<owner>/`. They must not be open. Ignores names that
 * do not exist, and replaces those that an earlier damage of the same owner has left there.
 */
export const move = Effect.fnUntraced(function*(
  directory: string,
  owner: string,
  names: ReadonlyArray<string>
): Effect.fn.Return<void, DiskError, Disk> {
  const disk = yield* Disk
  const aside = `${directory}/${directoryName}`
  const target = `${aside}/${owner}`
  yield* disk.makeDirectory(target)
  for (const name of IgnoredFiles.without(yield* disk.list(aside))) {
    if (name !== owner) yield* disk.remove(`${aside}/${name}`)
  }
  const present = yield* disk.list(directory)
  const former = yield* disk.list(target)
  for (const name of names) {
    if (!present.includes(name)) continue
    if (former.includes(name)) {
      // After a crash, an attempt to open the part that was moved away may have left a directory with nothing but a lock.
      const isEmpty = IgnoredFiles.without(yield* disk.list(`${directory}/${name}`)).every((file) => file === "LOCK")
      yield* disk.remove(isEmpty ? `${directory}/${name}` : `${target}/${name}`)
      if (isEmpty) continue
    }
    yield* disk.rename(`${directory}/${name}`, `${target}/${name}`)
  }
  yield* Effect.forEach([target, aside, directory], disk.syncDirectory, { discard: true })
})

/** Durably deletes all that was moved to `damaged/` in `directory`. */
export const remove = (directory: string): Effect.Effect<void, DiskError, Disk> =>
  Disk.use((disk) => Effect.andThen(disk.remove(`${directory}/${directoryName}`), disk.syncDirectory(directory)))
