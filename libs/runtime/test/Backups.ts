/** Backups in memory. */
import { Effect, FileSystem, Option } from "effect"

/** A file system that has only these bytes, for any path. */
export const fileOf = (bytes: Uint8Array) => {
  let at = 0
  const readAlloc = (size: number) => Effect.sync(() => Option.liftPredicate(bytes.subarray(at, at += size), isFilled))
  const stat = Effect.succeed({ size: bytes.length })
  return FileSystem.layerNoop({ open: () => Effect.succeed({ readAlloc, stat } as unknown as FileSystem.File) })
}
const isFilled = ({ length }: Uint8Array): boolean => length > 0
