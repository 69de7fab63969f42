/** An open file of a `MemoryDisk`. */
import { Effect } from "effect"
import type { DiskError, File, OpenOptions } from "./Disk.ts"
import { type Content, overwrite, resized, syncContent } from "./MemoryDiskContent.ts"
import { attempt, fault, type Faults, stopped } from "./MemoryDiskFaults.ts"
import type { Tree } from "./MemoryDiskTree.ts"

export const make = (faults: Faults, tree: Tree, path: string, content: Content, options: OpenOptions): File => {
  const openedAt = faults.boot
  let closed = false
  const dead = (): DiskError | undefined =>
    faults.isCrashed || faults.boot !== openedAt ?
      stopped(path) :
      closed
      ? fault("Io", path, "the file is closed")
      : undefined

  const put = (position: number, chunks: ReadonlyArray<Uint8Array>): DiskError | undefined => {
    const failure = dead() ?? faults.guard("write", path)
    if (failure) return failure
    let at = position
    const elsewhere = faults.misdirection
    faults.misdirection = undefined
    for (const chunk of chunks) {
      const room = faults.capacityBytes - tree.usedBytes + Math.max(0, content.size - at)
      const part = chunk.length <= room ? chunk : chunk.subarray(0, Math.max(0, room))
      content.bytes = resized(content.bytes, at + part.length)
      if (elsewhere === undefined) content.bytes.set(part, at)
      else overwrite(elsewhere.content, elsewhere.offset + at - position, part)
      content.dirty.push([at, at + part.length])
      content.size = Math.max(content.size, at + part.length)
      at += part.length
      if (part.length === chunk.length) continue
      faults.report("full")
      return fault("Full", path, "no space left")
    }
    return faults.step(path)
  }

  const syncRange = (from: number, to: number): DiskError | undefined => {
    const failure = dead() ?? faults.guard("sync", path)
    if (failure) {
      if (!faults.isCrashed) content.dirty = []
      return failure
    }
    syncContent(content, from, to)
    return faults.step(path)
  }

  return {
    path,
    size: attempt(() => dead() ?? content.size),
    read: (position, length) =>
      faults.delayed(
        attempt(() =>
          dead() ?? faults.guard("read", path) ??
            content.bytes.slice(position, Math.max(position, Math.min(position + length, content.size)))
        )
      ),
    write: (position, chunks) =>
      Effect.uninterruptible(
        options.durableWrites === true
          ? Effect.andThen(
            attempt(() => put(position, chunks)),
            faults.delayed(
              attempt(() => syncRange(position, position + chunks.reduce((bytes, chunk) => bytes + chunk.length, 0)))
            )
          )
          : attempt(() => put(position, chunks))
      ),
    truncate: (length) =>
      attempt(() => {
        const failure = dead() ?? faults.guard("truncate", path)
        if (failure) return failure
        content.bytes = resized(content.bytes, length)
        if (length < content.size) {
          content.bytes.fill(0, length)
          content.dirty.push([length, content.size])
        }
        content.size = length
        return faults.step(path)
      }),
    sync: faults.delayed(attempt(() => syncRange(0, Infinity))),
    close: attempt(() => {
      const failure = closed ? dead() : undefined
      closed = true
      return failure
    })
  }
}
