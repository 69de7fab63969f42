/**
 * The directories of a `MemoryDisk` and their entries: those that programs see, those that are durable, and the
 * unsynced changes between the two. Mutable.
 */
import { Effect, Random } from "effect"
import { parentOf } from "./Disk.ts"
import { type Content, crashContent } from "./MemoryDiskContent.ts"

export interface EntryChange {
  readonly directory: string
  readonly apply: (entries: Map<string, Content>) => void
  /** Reverts the change of the list of directories. */
  readonly undo?: () => void
  /** The directory at `from` is gone with this change, or is at `to` now. */
  readonly moves?: { readonly from: string; readonly to: string | undefined }
}

export class Tree {
  /** The files, by path. */
  entries = new Map<string, Content>()
  readonly directories = new Set<string>(["/", "."])
  private durableEntries = new Map<string, Content>()
  private pending: Array<EntryChange> = []

  get usedBytes(): number {
    let used = 0
    for (const content of this.entries.values()) used += content.size
    return used
  }

  /** Makes a change, which is not durable before its directory is synced. */
  change(entryChange: EntryChange): void {
    entryChange.apply(this.entries)
    this.pending.push(entryChange)
  }

  durableWithin(directory: string): ReadonlyArray<readonly [path: string, content: Content]> {
    return [...this.durableEntries].filter(([path]) => isWithin(path, directory))
  }

  putDurably(path: string, content: Content): void {
    this.entries.set(path, content)
    this.durableEntries.set(path, content)
  }

  renameDirectory(from: string, to: string): void {
    const moved = [...this.directories].filter((directory) => isWithin(directory, from))
    const exchange = (left: string, right: string) => {
      for (const directory of moved) this.directories.delete(left + directory.slice(from.length))
      for (const directory of moved) this.directories.add(right + directory.slice(from.length))
    }
    exchange(from, to)
    this.change({
      directory: parentOf(from),
      apply: (map) => {
        for (const [path, content] of [...map]) {
          if (!isWithin(path, from)) continue
          map.delete(path)
          map.set(to + path.slice(from.length), content)
        }
      },
      undo: () => exchange(to, from),
      moves: { from, to }
    })
  }

  syncDirectory(directory: string): void {
    let waiting: Array<EntryChange> = []
    for (const entryChange of this.pending) {
      if (entryChange.directory !== directory) {
        waiting.push(entryChange)
        continue
      }
      entryChange.apply(this.durableEntries)
      if (entryChange.moves !== undefined) waiting = followed(waiting, entryChange.moves)
    }
    this.pending = waiting
  }

  /**
   * Keeps or loses each unsynced change at random. Calls `onTorn` for each file that keeps only a part of its writes.
   */
  readonly crash = Effect.fnUntraced({ self: this }, function*(onTorn: () => void) {
    const kept = new Map<string, number>()
    for (const { directory } of this.pending) kept.set(directory, (kept.get(directory) ?? 0) + 1)
    for (const [directory, changes] of kept) kept.set(directory, yield* Random.nextIntBetween(0, changes))
    for (const entryChange of this.pending) {
      const left = kept.get(entryChange.directory) ?? 0
      if (left > 0) entryChange.apply(this.durableEntries)
      else entryChange.undo?.()
      kept.set(entryChange.directory, left - 1)
    }
    for (const content of new Set(this.durableEntries.values())) {
      if (yield* crashContent(content)) onTorn()
    }
    for (const path of this.durableEntries.keys()) {
      for (let directory = parentOf(path); !this.directories.has(directory); directory = parentOf(directory)) {
        this.directories.add(directory)
      }
    }
    this.entries = new Map(this.durableEntries)
    this.durableEntries = new Map(this.durableEntries)
    this.pending = []
  })
}

export const isWithin = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(`${directory}/`)

/**
 * Adapts changes within a directory that has been renamed or removed since. From now on they are carried out in the
 * directory that they were made in, and not in another one that has its former name.
 */
const followed = (
  changes: ReadonlyArray<EntryChange>,
  { from, to }: NonNullable<EntryChange["moves"]>
): Array<EntryChange> =>
  changes.flatMap((entryChange) => {
    if (!isWithin(entryChange.directory, from)) return [entryChange]
    if (to === undefined) return []
    const apply = (map: Map<string, Content>) => {
      const moved = new Map<string, Content>()
      for (const [path, content] of [...map]) {
        if (!isWithin(path, to)) continue
        map.delete(path)
        moved.set(from + path.slice(to.length), content)
      }
      entryChange.apply(moved)
      for (const [path, content] of moved) map.set(to + path.slice(from.length), content)
    }
    return [{ ...entryChange, directory: to + entryChange.directory.slice(from.length), apply }]
  })
