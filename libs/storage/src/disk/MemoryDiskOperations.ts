/** The `Disk` service of a `MemoryDisk`: its operations on paths, each with the faults that it may meet. */
import { Effect } from "effect"
import { Disk, parentOf } from "./Disk.ts"
import { type Content, emptyContent } from "./MemoryDiskContent.ts"
import { attempt, fault, type Faults, stopped } from "./MemoryDiskFaults.ts"
import * as MemoryDiskFile from "./MemoryDiskFile.ts"
import { isWithin, type Tree } from "./MemoryDiskTree.ts"

/** `locks` has the paths that are locked. */
export const make = (faults: Faults, tree: Tree, locks: Set<string>): Disk["Service"] =>
  Disk.of({
    open: (path, options) =>
      attempt(() => {
        const failure = faults.guard("open", path)
        if (failure) return failure
        const found = tree.entries.get(path)
        const create = options.create ?? "never"
        if (found && create === "new") return fault("Exists", path, "file exists")
        if (found) return MemoryDiskFile.make(faults, tree, path, found, options)
        if (create === "never") return fault("NotFound", path, "no such file")
        if (!tree.directories.has(parentOf(path))) return fault("NotFound", path, "no such directory")
        const content = emptyContent()
        tree.change({ directory: parentOf(path), apply: (map) => map.set(path, content) })
        return faults.step(path) ?? MemoryDiskFile.make(faults, tree, path, content, options)
      }),
    rename: (from, to) =>
      attempt(() => {
        const failure = faults.guard("rename", from)
        if (failure) return failure
        const content = tree.entries.get(from)
        if (!content && !tree.directories.has(from)) return fault("NotFound", from, "no such file")
        if (content) {
          tree.change({
            directory: parentOf(from),
            apply: (map) => void (map.delete(from), map.set(to, content))
          })
        } else if (tree.directories.has(to) || tree.entries.has(to)) return fault("Exists", to, "something is there")
        else tree.renameDirectory(from, to)
        return faults.step(from)
      }),
    remove: (path) =>
      attempt(() => {
        const failure = faults.guard("unlink", path)
        if (failure) return failure
        const removed = [...tree.entries].filter(([file]) => isWithin(file, path))
        // Compares the content, because a new file may have the same name.
        const forget = (map: Map<string, Content>, [file, content]: readonly [string, Content]) => {
          if (map.get(file) === content) map.delete(file)
        }
        for (const one of removed) {
          tree.change({ directory: parentOf(one[0]), apply: (map) => forget(map, one) })
          const crash = faults.step(path)
          if (crash) return crash
        }
        const gone = [...tree.directories].filter((directory) => isWithin(directory, path))
        if (gone.length === 0) return undefined
        for (const directory of gone) tree.directories.delete(directory)
        const undo = () => gone.forEach((directory) => tree.directories.add(directory))
        // Files whose removal was never synced go with their directory too.
        const all = [...removed, ...tree.durableWithin(path)]
        const apply = (map: Map<string, Content>) => all.forEach((one) => forget(map, one))
        tree.change({ directory: parentOf(path), apply, undo, moves: { from: path, to: undefined } })
        return faults.step(path)
      }),
    unlink: (path) =>
      attempt(() => {
        const failure = faults.guard("unlink", path)
        if (failure) return failure
        if (!tree.entries.has(path)) return fault("NotFound", path, "no such file")
        tree.change({ directory: parentOf(path), apply: (map) => map.delete(path) })
        return faults.step(path)
      }),
    list: (directory) =>
      attempt(() => {
        if (faults.isCrashed) return stopped(directory)
        if (!tree.directories.has(directory)) return fault("NotFound", directory, "no such directory")
        const names = new Set<string>()
        const prefix = directory === "/" ? "/" : `${directory}/`
        for (const path of [...tree.entries.keys(), ...tree.directories]) {
          if (path !== directory && path.startsWith(prefix)) names.add(path.slice(prefix.length).split("/")[0]!)
        }
        return [...names].sort()
      }),
    makeDirectory: (directory) =>
      attempt(() => {
        if (faults.isCrashed) return stopped(directory)
        for (let path = directory; !tree.directories.has(path); path = parentOf(path)) tree.directories.add(path)
      }),
    syncDirectory: (directory) =>
      attempt(() => {
        const failure = faults.guard("syncDirectory", directory)
        if (failure) return failure
        if (!tree.directories.has(directory)) return fault("NotFound", directory, "no such directory")
        tree.syncDirectory(directory)
        return faults.step(directory)
      }),
    lock: (path) =>
      Effect.asVoid(Effect.acquireRelease(
        attempt(() => {
          if (faults.isCrashed) return stopped(path)
          if (locks.has(path)) return fault("Locked", path, "in use by process 0")
          const content = emptyContent()
          if (!tree.entries.has(path)) {
            tree.change({ directory: parentOf(path), apply: (map) => map.set(path, content) })
          }
          locks.add(path)
          return faults.boot
        }),
        (takenAt) => Effect.sync(() => takenAt === faults.boot && locks.delete(path))
      ))
  })
