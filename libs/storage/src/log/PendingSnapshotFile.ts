/**
 * Raft's record that a snapshot is replacing the state (`LogStore.PendingSnapshot`), in a small file next to the log
 * directory. It is one line of text: `snapshot <index> <term> <CRC-32C of the text before it, in hex>`.
 */
import type { LogStore } from "@dkv/raft"
import { Effect, Option } from "effect"
import * as AtomicFile from "../disk/AtomicFile.ts"
import * as Checksum from "../disk/Checksum.ts"
import { Disk, parentOf } from "../disk/Disk.ts"
import * as Limits from "../Limits.ts"
import { toLogError } from "./LogRecovery.ts"

/** Returns the path of this file for the log in `directory`. */
export const pathOf = (directory: string): string => `${directory}.pending-snapshot`

const encode = ({ index, term }: LogStore.SnapshotEnd): Uint8Array => {
  const text = `snapshot ${index} ${term}`
  const sum = Checksum.crc32c(new TextEncoder().encode(text)).toString(16).padStart(8, "0")
  return new TextEncoder().encode(`${text} ${sum}\n`)
}

const decode = (bytes: Uint8Array): LogStore.SnapshotEnd | undefined => {
  const text = new TextDecoder().decode(bytes)
  const parts = /^snapshot (\d{1,16}) (\d{1,16}) /.exec(text)
  if (parts === null) return undefined
  const end = { index: Number(parts[1]), term: Number(parts[2]) }
  return new TextDecoder().decode(encode(end)) === text ? end : undefined
}

/** Reads the file for the log in `directory`. Only the owner of the log may use it. */
export const open = Effect.fnUntraced(function*(directory: string): Effect.fn.Return<
  LogStore.PendingSnapshot,
  LogStore.LogStoreError,
  Disk
> {
  const disk = yield* Disk
  const path = pathOf(directory)
  const found = yield* AtomicFile.read(path, Limits.pendingSnapshotBytesMax).pipe(
    Effect.asSome,
    Effect.catchIf((error) => error.reason === "NotFound", () => Effect.succeedNone),
    Effect.mapError(toLogError)
  )
  const recovered = Option.flatMap(found, (bytes) => Option.fromUndefinedOr(decode(bytes)))
  if (Option.isSome(found) && Option.isNone(recovered)) {
    yield* Effect.logWarning(`${path} is damaged and is ignored`)
  }
  let isThere = Option.isSome(found)
  return {
    recovered,
    begin: (end) =>
      Effect.suspend(() => {
        isThere = true
        return AtomicFile.write(path, encode(end))
      }).pipe(Effect.mapError(toLogError), Effect.provideService(Disk, disk)),
    end: Effect.suspend(() => {
      if (!isThere) return Effect.void
      return Effect.andThen(disk.remove(path), disk.syncDirectory(parentOf(path))).pipe(
        Effect.map(() => void (isThere = false)),
        Effect.mapError(toLogError)
      )
    })
  }
})
