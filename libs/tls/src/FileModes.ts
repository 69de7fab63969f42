/** Whether other users can read a secret, and what to do about it. */
import { Effect, type FileSystem, type PlatformError } from "effect"
import * as Path from "node:path"

/** Kubernetes writes the files of a Secret into a folder such as `..2030_01_04_01_00_00.123`, which only their pod can reach. */
const ofKubernetes = /\/\.\.\d{4}_[\d_.]+\//

/** The mode of a file that every user can read. Undefined if a directory above it keeps them out. Windows has no such modes. */
export const ifReadByAll = Effect.fnUntraced(function*(
  fileSystem: FileSystem.FileSystem,
  given: string
): Effect.fn.Return<number | undefined, PlatformError.PlatformError> {
  const { mode } = yield* fileSystem.stat(given)
  if ((mode & 0o004) === 0 || process.platform === "win32") return undefined
  const path = yield* fileSystem.realPath(given)
  for (let above = Path.dirname(path); above !== "/"; above = Path.dirname(above)) {
    if (((yield* fileSystem.stat(above)).mode & 0o001) === 0) return undefined
  }
  return ofKubernetes.test(path) ? undefined : mode
})

export const causeOf = (path: string, mode: number): string =>
  `its mode is 0${(mode & 0o777).toString(8)}: run chmod 600 ${path}. ` +
  "In Kubernetes, give its volume defaultMode: 0440, and the pod an fsGroup"
